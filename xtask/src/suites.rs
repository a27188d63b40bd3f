//! The second tier of checks: the suites and long campaigns, and the changes that select each.

use crate::inputs;
use crate::needs::Need;

/// A check that is too slow for every run.
#[derive(Debug, PartialEq)]
pub struct Suite {
    pub name: &'static str,
    pub content: Content,
    /// A changed file selects the suite if its path begins with one of these. They include each page of the manual that it reads.
    pub paths: &'static [&'static [&'static str]],
}

#[derive(Debug, PartialEq)]
pub enum Content {
    /// The step with the name of the suite.
    Step,
    /// The ignored Rust tests with these needs. They join the queue of the step `tests`.
    Ignored(&'static [&'static str]),
    /// The full length of the campaigns in these parts of `cargo x test`.
    Campaigns(&'static [&'static str]),
}

/// The code that writes, rewrites and removes stored data.
pub const STORAGE: &[&str] = &[
    "crates/core/base/src/file",
    "crates/core/base/src/platform",
    "crates/core/model/",
    "crates/core/wal/",
    "crates/storage/aggregation/",
    "crates/storage/bucket/",
    "crates/storage/cluster/src/confirmed_time",
    "crates/queries/deletion/",
    "crates/storage/index/",
    "crates/storage/page/",
    "crates/storage/store/",
    "crates/storage/tenant_state/",
    "crates/app/server/",
];
pub const CLUSTER: &[&str] = &["crates/storage/cluster/"];
/// The code that decides about pages.
pub const ALERTING: &[&str] =
    &["crates/alerting/", "crates/sources/scrape/", "crates/ingestion/stopped_sources/"];
/// The code that makes entries, series and groups of errors from the output of real programs.
pub const COLLECTION: &[&str] = &[
    "crates/analysis/error_groups/",
    "crates/analysis/exceptions/",
    "crates/sources/agent/",
    "crates/sources/logfile/",
    "crates/sources/stages/",
    "crates/core/logline/",
    "crates/core/wire/src/otlp",
    "crates/ingestion/push_admission/",
];
const QUERIES: &[&str] = &[
    "crates/core/template/",
    "crates/queries/logql",
    "crates/queries/promql",
    "crates/queries/query",
    "crates/queries/row_selector/",
    "crates/queries/traceql",
];
const SETTINGS: &[&str] = &["crates/core/config/", "crates/core/limits/", "crates/sources/agent_config/"];
const CHART: &[&str] = &["deploy/", "tests/harness/", ".ci/deploy"];

/// A changed Rust file also selects the suites of the ignored tests and of the campaigns in it.
pub const SUITES: &[Suite] = &[
    Suite {
        name: "storage-campaigns",
        content: Content::Campaigns(&["trefoil/crash", "trefoil/life_cycle", "trefoil/marker"]),
        paths: &[
            STORAGE,
            CLUSTER,
            &["crates/archive/", "crates/core/outbox/", "crates/sources/agent/src/outbox"],
        ],
    },
    Suite {
        name: "cluster-campaigns",
        content: Content::Campaigns(&["cluster/gossip_histories", "simulation"]),
        paths: &[CLUSTER, &["testkit/simulation/"]],
    },
    Suite {
        name: "query-campaigns",
        content: Content::Campaigns(&["query/laws"]),
        paths: &[
            QUERIES,
            &["crates/core/model/", "crates/storage/index/", "crates/storage/page/", "crates/storage/store/"],
        ],
    },
    Suite {
        name: "simulation",
        content: Content::Step,
        paths: &[
            STORAGE,
            CLUSTER,
            ALERTING,
            &["crates/core/base/src/clock", "crates/core/base/src/task", "testkit/simulation/"],
        ],
    },
    Suite {
        name: "outages",
        content: Content::Ignored(&["MinIO, nftables and user namespaces"]),
        paths: &[STORAGE, CLUSTER, ALERTING, &["crates/trefoil/tests/it/chaos"]],
    },
    Suite {
        name: "host",
        content: Content::Ignored(&[
            "root",
            "git",
            "a file system with creation times",
            "a user who cannot read every file",
        ]),
        paths: &[
            STORAGE,
            &[
                "crates/app/agent_loader/",
                "crates/sources/agent/",
                "crates/sources/probe/",
                "crates/core/base/",
                "xtask/",
            ],
        ],
    },
    Suite {
        name: "object-stores",
        content: Content::Ignored(&["an S3 server", "Azurite", "SeaweedFS"]),
        paths: &[
            SETTINGS,
            &[
                "crates/core/network/",
                "crates/storage/bucket/",
                "Cargo.lock",
                "Cargo.toml",
                ".ci/servers",
                ".ci/tests",
            ],
        ],
    },
    Suite {
        name: "directories",
        content: Content::Ignored(&["etcd", "slapd"]),
        paths: &[&["crates/access/", "crates/core/network/", "crates/storage/cluster/src/join"]],
    },
    Suite {
        name: "clients",
        content: Content::Ignored(&["Prometheus", "Alertmanager", "the Python clients", "the Node clients"]),
        paths: &[&[
            "crates/alerting/alertmanager/",
            "crates/app/importer/",
            "crates/archive/export/",
            "crates/sources/discovery/",
            "crates/sources/forward/",
            "crates/sources/scrape/",
            "crates/sources/statsd/",
            "crates/core/relabel/",
            "crates/core/wire/",
            "crates/queries/promql",
            "crates/ingestion/",
            "crates/serve/api_common/src/body.rs",
            "crates/serve/api_common/src/response.rs",
            "crates/serve/api_push/",
            "tests/clients/",
            "tests/harness/",
            ".ci/clients",
            ".ci/tools.sh",
        ]],
    },
    Suite {
        name: "corpora",
        content: Content::Ignored(&[
            "Loki's recorded answers",
            "Loghub's samples",
            "Loki's test scripts",
            "Prometheus' test scripts",
        ]),
        paths: &[
            QUERIES,
            &[
                "crates/core/logline/",
                "crates/core/wire/",
                "crates/storage/page/",
                "crates/storage/store/",
                "crates/ingestion/push_admission/",
                "crates/serve/api",
            ],
        ],
    },
    Suite {
        name: "company",
        content: Content::Ignored(&["Chromium and the packages of the UI"]),
        paths: &[&[
            "crates/analysis/",
            "crates/core/peer/",
            "crates/serve/api_query/",
            "crates/trefoil/tests/it/reference_company",
            "testkit/company/",
            "ui/",
        ]],
    },
    Suite {
        name: "kafka",
        content: Content::Ignored(&["kcat", "Apache Kafka"]),
        paths: &[&[
            "crates/sources/kafka/",
            "crates/ingestion/push_pipeline/",
            "crates/trefoil/tests/it/kafka",
            "tests/kafka/",
            ".ci/kafka",
        ]],
    },
    Suite {
        name: "kafka-trial",
        content: Content::Step,
        paths: &[&["crates/sources/kafka/", "tests/kafka/", ".ci/kafka"]],
    },
    Suite {
        name: "scenes",
        content: Content::Step,
        paths: &[&[
            "crates/analysis/",
            "crates/core/peer/",
            "crates/app/demo/",
            "crates/queries/hidden_fields/",
            "crates/queries/label_access/",
            "crates/serve/",
            "tests/shop/recording/",
            "ui/",
            ".ci/web",
        ]],
    },
    Suite {
        name: "guides",
        content: Content::Step,
        paths: &[
            SETTINGS,
            &["crates/app/demo/", "crates/app/migrate/", "crates/core/quota/", "crates/trefoil/src/"],
            &["README.md", "docs/guide/", "tests/guides/", "deploy/packages/trefoil.yaml", ".ci/guides"],
        ],
    },
    Suite {
        name: "deploy",
        content: Content::Step,
        paths: &[
            SETTINGS,
            CHART,
            &["crates/app/migrate/src/chart", "crates/sources/kubernetes/"],
            &["docs/guide/", "docs/reference/", "README.md", "CHANGELOG.md", "LICENSE"],
        ],
    },
    Suite {
        name: "pods",
        content: Content::Step,
        paths: &[CHART, &["crates/storage/cluster/src/join", "crates/storage/bucket/src/moving"]],
    },
    Suite {
        name: "keycloak",
        content: Content::Step,
        paths: &[&[
            "crates/access/",
            "crates/serve/api_admin/src/sign_in",
            "docs/guide/access/identity-providers.md",
            "tests/harness/",
            "tests/keycloak/",
            ".ci/keycloak",
        ]],
    },
    Suite {
        name: "collectors",
        content: Content::Step,
        paths: &[&[
            "crates/app/migrate/src/agent",
            "crates/sources/agent",
            "crates/sources/forward/",
            "crates/sources/logfile/",
            "crates/sources/otel_operators/",
            "crates/sources/otel_processors/",
            "crates/sources/otel_receivers/",
            "crates/sources/stages/",
            "crates/core/logline/",
            "crates/core/redact/",
            "docs/reference/collectors/",
            "tests/collectors/",
            ".ci/collectors",
        ]],
    },
    Suite {
        name: "one-process",
        content: Content::Step,
        paths: &[&[
            "crates/core/base/src/clock",
            "crates/trefoil/tests/it/harness",
            "crates/trefoil/tests/it/suite.rs",
        ]],
    },
];

impl Suite {
    /// Whether `file` is below one of its paths.
    pub fn has_path(&self, file: &str) -> bool {
        self.paths.iter().any(|paths| inputs::starts_with_any(file, paths))
    }

    /// Whether a change of `file`, which now has the text `code`, selects the suite.
    pub fn is_selected_by(&self, file: &str, code: &str) -> bool {
        self.has_path(file)
            || match self.content {
                Content::Step => false,
                Content::Ignored(needs) => {
                    needs.iter().any(|need| code.contains(&format!("ignore = \"needs {need}\"")))
                }
                Content::Campaigns(parts) => {
                    parts.iter().any(|part| file.contains(&format!("/{}", part.replace('/', "/tests/it/"))))
                }
            }
    }

    pub fn has_need(&self, need: Need) -> bool {
        matches!(self.content, Content::Ignored(needs) if needs.contains(&need.name()))
    }

    /// Whether it gives the full length to `test`, which is written as `PACKAGE/MODULE::TEST`.
    pub fn has_campaign(&self, test: &str) -> bool {
        let contains_test =
            |part: &&str| test.strip_prefix(part).is_some_and(|rest| rest.starts_with(['/', ':']));
        matches!(self.content, Content::Campaigns(parts) if parts.iter().any(contains_test))
    }
}

pub fn find(name: &str) -> Option<&'static Suite> {
    SUITES.iter().find(|suite| suite.name == name)
}

/// The suite of Rust tests with this name.
pub fn find_rust_tests(name: &str) -> Result<&'static Suite, String> {
    let mut suites = SUITES.iter().filter(|suite| suite.content != Content::Step);
    let names: Vec<&str> = suites.clone().map(|suite| suite.name).collect();
    let suite = suites.find(|suite| suite.name == name);
    suite.ok_or_else(|| format!("`{name}` is no suite of Rust tests; choose among {}", names.join(", ")))
}

#[cfg(test)]
mod tests;
