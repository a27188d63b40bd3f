//! Bugs that the checks must find, which shows that they still can. The simulated disk and network make the ordinary program behave
//! as if it had them.

use super::{
    END, Fault, FaultKind, History, Incident, MINUTE, Node, NodeFault, NodeId, Replica, Role, Second,
    Service, Settings, Stop, Workload,
};
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum PlantedBug {
    /// Pushes are acknowledged without a sync of the WAL.
    SkippedWalSync,
    /// A restart forgets which notifications were sent.
    ForgottenNotificationLog,
    /// A notification counts as delivered although its receiver has answered 503.
    IgnoredDeliveryFailure,
}

impl PlantedBug {
    pub const ALL: [Self; 3] =
        [Self::SkippedWalSync, Self::ForgottenNotificationLog, Self::IgnoredDeliveryFailure];

    /// A history in which the bug does harm, whatever the order of the program's threads.
    pub fn history(self) -> History {
        let down = |start: Second, stop| Fault {
            time: start..start + 5,
            kind: FaultKind::Node(NodeId(0), NodeFault::Down(stop)),
        };
        let (workloads, faults) = match self {
            // Unsynced writes can survive a power cut, but hardly those of three WALs three times.
            Self::SkippedWalSync => (
                vec![Workload::Lines, Workload::Samples, Workload::Spans],
                [4, 8, 12].map(|minute| down(minute * MINUTE, Stop::PowerCut { after_syncs: 0 })).to_vec(),
            ),
            Self::ForgottenNotificationLog => {
                (Vec::new(), vec![down(8 * MINUTE, Stop::Kill { after_syncs: 0 })])
            }
            Self::IgnoredDeliveryFailure => {
                (Vec::new(), vec![Fault { time: MINUTE..5 * MINUTE, kind: FaultKind::ReceiversDown }])
            }
        };
        let incident =
            Incident { replica: Replica { service: Service::Web, number: 0 }, time: 2 * MINUTE..10 * END };
        History {
            workloads,
            incidents: vec![incident],
            faults,
            planted_bug: Some(self),
            ..History::of_idle_server()
        }
    }
}

impl History {
    /// A single server that is cheap to simulate, and keeps all rows in its WAL.
    pub fn of_idle_server() -> Self {
        let node = Node {
            roles: Role::ALL.to_vec(),
            has_rule_file: true,
            scrapes: true,
            clock_ahead_ms: 0,
            cores: 1,
            timer_slack_ms: 200,
        };
        let settings = Settings {
            has_object_store: false,
            has_cluster_secret: false,
            flush_bytes: 100_000_000,
            cache_bytes: 1_000_000_000,
            chunk_age_s: 120 * MINUTE,
            compaction_interval_s: 10 * MINUTE,
            streams_max: 5,
            evaluation_interval_s: MINUTE,
            for_s: 0,
            group_wait_s: 30,
            group_intervals_s: vec![MINUTE],
            groups_by_replica: true,
            shares_alert_name: false,
            reads_recorded: false,
            receiver_delay_s: 0,
        };
        Self {
            seed: 0,
            nodes: vec![node],
            settings,
            workloads: Vec::new(),
            incidents: Vec::new(),
            faults: Vec::new(),
            planted_bug: None,
        }
    }
}
