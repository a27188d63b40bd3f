//! Options of `trefoil cluster`.

use super::ConnectionOptions;
use clap::{Args as ClapArgs, Subcommand};

/// Commands of `trefoil cluster`.
#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Show the problems of the server or cluster; exits with 0 only if nothing needs attention
    Status(ClusterStatusOptions),
    /// Accept the loss of data that only this ingester held, so that queries stop warning about it
    ConfirmLoss(ConfirmLossOptions),
    /// Stop expecting a node that is gone for good, so that the cluster is healthy without it
    Forget(ForgetOptions),
    /// Raise the format version now instead of 24 hours after an upgrade; older releases cannot use the data afterwards
    RaiseFormat(ConnectionOptions),
    /// Confirm that the clock of this machine is right, so that nodes whose clocks agree with it delete old data by them
    ConfirmTime(ConnectionOptions),
    /// Create the Helm chart's cluster secret, tokens or password as Kubernetes Secrets, unless they exist; runs only in a pod
    CreateSecret(CreateSecretOptions),
}

/// Options of `trefoil cluster status`.
#[derive(Debug, ClapArgs)]
pub struct ClusterStatusOptions {
    /// Wait until the cluster can lose one more node
    #[arg(long)]
    pub wait: bool,
    /// Exit with 0 in spite of warnings that put no data at risk, as in a rollout that may fix them
    #[arg(long)]
    pub allow_warnings: bool,
    /// Maximum time to wait
    #[arg(long, value_name = "DURATION", default_value = "10m", requires = "wait")]
    pub timeout: String,
    #[command(flatten)]
    pub connection: ConnectionOptions,
}

/// Options of `trefoil cluster confirm-loss`.
#[derive(Debug, ClapArgs)]
pub struct ConfirmLossOptions {
    /// Name of the ingester
    #[arg(required_unless_present_any = ["all", "retention"])]
    pub node: Option<String>,
    /// Accept the data loss of all ingesters, and the loss of blocks that are missing from the bucket
    #[arg(long, conflicts_with = "node")]
    pub all: bool,
    /// Let servers with new disks delete by their own retention, although the bucket stores a longer one
    #[arg(long, conflicts_with_all = ["node", "all"])]
    pub retention: bool,
    #[command(flatten)]
    pub connection: ConnectionOptions,
}

/// Options of `trefoil cluster forget`.
#[derive(Debug, ClapArgs)]
pub struct ForgetOptions {
    /// Name of the node
    pub node: String,
    #[command(flatten)]
    pub connection: ConnectionOptions,
}

/// Options of `trefoil cluster create-secret`.
#[derive(Debug, ClapArgs)]
pub struct CreateSecretOptions {
    /// Name of the Secret in the namespace of the pod
    pub name: String,
    /// Create tokens instead of the cluster secret. JSON is a token file without hashes; it is stored with the hashes in the Secret NAME,
    /// and each token in a Secret with the token's name
    #[arg(long, value_name = "JSON")]
    pub tokens: Option<String>,
    /// Also store data sources for Grafana with one of these tokens. JSON has the `name` and the `labels` of their Secret, the name
    /// of the `token`, and the provisioning `file` with its `key`
    #[arg(long, value_name = "JSON", requires = "tokens")]
    pub data_sources: Option<String>,
    /// Create a password for the first administrator instead of the cluster secret
    #[arg(long, conflicts_with = "tokens")]
    pub admin_password: bool,
}
