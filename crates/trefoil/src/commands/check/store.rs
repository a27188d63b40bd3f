//! `trefoil check --bucket`: tests the configured storage, and reports whether a single server or a cluster
//! can use it.

use anyhow::{Result, bail};
use base::metrics::Registry;
use bucket::{Bucket, Trial, Writers};
use config::Config;

/// Prints what the storage of `config` can do. Fails unless a server with `config` can use it.
pub async fn check(config: &Config) -> Result<()> {
    let needed = Writers::of(config)?;
    let trial = Trial::run(config).await?;
    println!("Tested {}:\n", trial.address);
    for (ability, failure) in &trial.abilities {
        match failure {
            None => println!("  works  {ability}"),
            Some(reason) => println!("  fails  {ability}: {reason}"),
        }
    }
    println!();
    let advice = trial.advice.unwrap_or_default();
    let conclusion = match (trial.safe_for, needed) {
        (None, _) => bail!("the server cannot use this storage until all of these requests work"),
        (Some(Writers::Cluster), Writers::SingleWriter) => {
            "A single server or a cluster can use this storage. It does not need trefoil.single_writer."
        }
        (Some(Writers::Cluster), _) => "A single server or a cluster can use this storage.",
        (Some(Writers::SingleServer), Writers::SingleServer | Writers::SingleWriter) => {
            "A single server can use this storage, but a cluster cannot."
        }
        (Some(Writers::SingleWriter), Writers::SingleWriter) => {
            "A single server can use this storage, because trefoil.single_writer is set. A cluster cannot."
        }
        (Some(_), Writers::Cluster) => bail!("a cluster cannot use this storage; {advice}"),
        (Some(_), _) => bail!("the server does not start on this storage; {advice}"),
    };
    if trial.is_of_object_store {
        let mut config = config.clone();
        config.trefoil.cache_size.0 = 0;
        Bucket::open(&config, &Registry::default())?.check_moves().await?;
    }
    println!("{conclusion}");
    Ok(())
}
