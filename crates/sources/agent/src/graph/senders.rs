//! Delays requests from senders whose pods are not known yet. An application can send its first spans before
//! the API server reports its address.

use otel_processors::steps::pods::PodTable;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::IpAddr;
use std::time::Duration;
use tokio::time::Instant;

/// How long after its first request an unknown sender is delayed. Client libraries time out after ten
/// seconds.
const WAIT: Duration = Duration::from_secs(5);
/// Interval at which the pod table is polled during a wait.
const LOOK_INTERVAL: Duration = Duration::from_millis(100);
/// Time after which an unknown address is forgotten, because it may then belong to a new pod.
const MEMORY: Duration = Duration::from_secs(600);
/// Maximum number of unknown senders that are tracked. Further senders are not delayed.
const SENDERS_MAX: usize = 1024;

/// Unknown senders, each with the time of its first request.
#[derive(Debug, Default)]
pub struct NewSenders(Mutex<HashMap<IpAddr, Instant>>);

impl super::Graph {
    /// Waits for the first list of pods, if a step has `wait_for_metadata`.
    pub(crate) async fn wait_for_metadata(&self) {
        let Some(needs) = self.needs_pods().filter(|needs| !needs.wait.is_zero()) else { return };
        let start = Instant::now();
        while !self.pods.is_listed() {
            if start.elapsed() >= needs.wait {
                tracing::error!(
                    "no list of pods arrived within wait_for_metadata_timeout; data is sent without pod \
                     metadata"
                );
                return;
            }
            tokio::time::sleep(LOOK_INTERVAL).await;
        }
    }
}

impl NewSenders {
    /// Waits briefly until `pods` has the pod at `address`. A sender that is not a pod is delayed only for
    /// its first seconds.
    pub async fn wait_for_pod(&self, pods: &PodTable, address: IpAddr) {
        if address.is_loopback() || pods.has_address(address) {
            return;
        }
        let Some(first) = self.first_request(address) else { return };
        while first.elapsed() < WAIT {
            tokio::time::sleep(LOOK_INTERVAL).await;
            if pods.has_address(address) {
                self.0.lock().remove(&address);
                return;
            }
        }
    }

    fn first_request(&self, address: IpAddr) -> Option<Instant> {
        let mut senders = self.0.lock();
        senders.retain(|_, first| first.elapsed() < MEMORY);
        let has_room = senders.len() < SENDERS_MAX || senders.contains_key(&address);
        has_room.then(|| *senders.entry(address).or_insert_with(Instant::now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::LabelsBuilder;

    #[tokio::test]
    async fn a_request_waits_until_its_pod_is_known() {
        let senders = NewSenders::default();
        let pods = PodTable::default();
        let address = [10, 1, 0, 5].into();
        let mut pod = LabelsBuilder::default();
        pod.set("__meta_kubernetes_pod_uid", "u").set("__meta_kubernetes_pod_ip", "10.1.0.5");
        let is_known_then = async {
            senders.wait_for_pod(&pods, address).await;
            pods.has_address(address)
        };
        let appear = async {
            tokio::time::sleep(LOOK_INTERVAL).await;
            pods.replace(vec![pod.build()]);
        };
        assert!(tokio::join!(is_known_then, appear).0);
    }
}
