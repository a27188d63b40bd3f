//! Brings all spans of a trace to one agent of a group, which decides on the whole trace.
//!
//! Every agent derives the same owner from a trace's id (rendezvous hashing), so the group needs no leader
//! and no shared state. While an agent is down, its traces go to the others.

use crate::outbox::SignalRequest;
use crate::spans::{Span, filter, spans};
use bytes::Bytes;
use config::client::ClientOptions;
use futures_util::future::join_all;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::time::{Duration, Instant};
use wire::WireError;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Marks requests that come from another agent of the group. They are not passed on again.
pub const GROUP_HEADER: &str = "x-trefoil-agent-group";
/// Interval between DNS lookups of the group's names.
pub const RESOLVE_INTERVAL: Duration = Duration::from_secs(10);
/// An agent that has failed to accept a request is skipped for this long.
const AWAY_TIME: Duration = Duration::from_secs(10);
/// Timeout for forwarding to one agent. Senders wait 10 seconds for a response, which leaves time to try two
/// agents.
const TIMEOUT: Duration = Duration::from_secs(4);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// The agents that decide together.
pub struct AgentGroup {
    names: Vec<String>,
    own_port: u16,
    http: reqwest::Client,
    members: Mutex<Vec<Member>>,
}

/// An agent of the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Member {
    address: SocketAddr,
    is_self: bool,
    /// Time until which this agent is skipped after a failure.
    away_until: Option<Instant>,
}

impl AgentGroup {
    /// A group of the agents at `names`, each a host with a port. This agent listens on `own_port`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a name without a port.
    pub fn new(names: &[String], own_port: u16) -> base::Result<Self> {
        if let Some(name) = names.iter().find(|name| !has_port(name)) {
            return Err(base::Error::invalid(format!(
                "otlp.sampling.group: {name:?} has no port; write the address as agent:4318"
            )));
        }
        let http = network::client_builder(&ClientOptions::default())?;
        let http = http.connect_timeout(CONNECT_TIMEOUT).timeout(TIMEOUT);
        let http = http.build().map_err(|error| base::Error::bug("no HTTP client").with_source(error))?;
        Ok(Self { names: names.to_vec(), own_port, http, members: Mutex::default() })
    }

    /// Looks up the addresses of all agents. A name can stand for several.
    pub async fn resolve(&self) {
        let mut found = BTreeSet::new();
        for name in &self.names {
            match tokio::net::lookup_host(name).await {
                Ok(addresses) => found.extend(addresses),
                Err(error) => {
                    tracing::warn!(%name, %error, "cannot find agents of the group; the known ones stay");
                    return;
                }
            }
        }
        let mut members = self.members.lock();
        let known = std::mem::take(&mut *members);
        *members = found
            .into_iter()
            .map(|address| {
                let known = known.iter().find(|member| member.address == address).copied();
                let is_self = || address.port() == self.own_port && is_own_address(address.ip());
                known.unwrap_or_else(|| Member { address, is_self: is_self(), away_until: None })
            })
            .collect();
    }

    /// Forwards the spans of `request` to the agents that own their traces, and returns the spans that this
    /// agent owns.
    ///
    /// # Errors
    /// [`WireError`] for a body that is not protobuf.
    pub async fn distribute(&self, request: SignalRequest) -> Result<Vec<SignalRequest>, WireError> {
        let mut own = Vec::new();
        let mut open = vec![request];
        // Several timeouts outlast `AWAY_TIME`, so without this set the request could go round the same agents for ever.
        let mut failed = BTreeSet::new();
        while let Some(request) = open.pop() {
            let mut members = self.available();
            members.retain(|member| !failed.contains(&member.address));
            if members.iter().all(|member| member.is_self) {
                own.push(request);
                continue;
            }
            let parts = divide(&request.body, &members)?;
            let sent = parts.into_iter().map(|(member, body)| {
                let part = SignalRequest { body, ..request.clone() };
                async move { (member, self.pass_on(member, &part).await, part) }
            });
            for (member, is_sent, part) in join_all(sent).await {
                if member.is_self {
                    own.push(part);
                } else if !is_sent {
                    // The failed agent is skipped for a while, so the retry divides its spans among the
                    // others.
                    self.note_away(member);
                    failed.insert(member.address);
                    open.push(part);
                }
            }
        }
        Ok(own)
    }

    fn available(&self) -> Vec<Member> {
        let now = Instant::now();
        let members = self.members.lock();
        members.iter().filter(|member| member.away_until.is_none_or(|until| until <= now)).copied().collect()
    }

    fn note_away(&self, away: Member) {
        let mut members = self.members.lock();
        if let Some(member) = members.iter_mut().find(|member| member.address == away.address) {
            member.away_until = Some(Instant::now() + AWAY_TIME);
        }
    }

    /// Forwards spans to another agent. Returns whether that agent accepted them.
    async fn pass_on(&self, member: Member, request: &SignalRequest) -> bool {
        if member.is_self {
            return true;
        }
        let url = format!("http://{}/v1/traces", member.address);
        let post =
            self.http.post(url).header("content-type", "application/x-protobuf").header(GROUP_HEADER, "1");
        let post = match &request.tenant {
            Some(tenant) => post.header("x-scope-orgid", tenant.as_str()),
            None => post,
        };
        let reason = match post.body(request.body.clone()).send().await {
            Ok(response) if response.status().is_success() => return true,
            Ok(response) => format!("status {}", response.status()),
            Err(error) => error.to_string(),
        };
        tracing::warn!(
            agent = %member.address, %reason,
            "an agent of the group does not accept traces; they go to the other agents"
        );
        false
    }
}

/// Splits an export request by the agent that owns each span's trace.
fn divide(body: &Bytes, members: &[Member]) -> Result<Vec<(Member, Bytes)>, WireError> {
    let mut owners = Vec::new();
    spans(body, &mut |span: &Span<'_>| owners.push(owner(span.trace_id, members)))?;
    let used: BTreeSet<usize> = owners.iter().copied().collect();
    let part = |owner: usize| {
        if used.len() == 1 {
            return Ok((members[owner], body.clone()));
        }
        let mut at = 0;
        let part = filter(body, &mut |_| {
            at += 1;
            owners[at - 1] == owner
        })?;
        Ok((members[owner], Bytes::from(part)))
    };
    used.iter().map(|owner| part(*owner)).collect()
}

/// Returns the index of the agent that owns a trace. When an agent joins or leaves, only its own traces
/// change their owner.
fn owner(trace_id: &[u8], members: &[Member]) -> usize {
    let rank = |member: &Member| {
        let seed = xxh3_64_with_seed(member.address.to_string().as_bytes(), 0);
        (xxh3_64_with_seed(trace_id, seed), member.address)
    };
    let highest = members.iter().enumerate().max_by_key(|(_, member)| rank(member));
    highest.map_or(0, |(at, _)| at)
}

fn has_port(name: &str) -> bool {
    name.rsplit_once(':').is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok())
}

/// Whether `ip` is an address of this host, which is tested by binding a socket to it.
fn is_own_address(ip: IpAddr) -> bool {
    UdpSocket::bind((ip, 0)).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(count: u8) -> Vec<Member> {
        let member = |n: u8| Member {
            address: SocketAddr::from(([10, 0, 0, n], 4318)),
            is_self: n == 0,
            away_until: None,
        };
        (0..count).map(member).collect()
    }

    #[test]
    fn traces_are_spread_and_stay_when_an_agent_goes() {
        let all = members(4);
        let fewer = members(3);
        let ids: Vec<[u8; 16]> = (0..1000u64).map(|n| (u128::from(n) << 64 | 7).to_be_bytes()).collect();
        let mut counts = [0; 4];
        for id in &ids {
            let owner_of_all = owner(id, &all);
            counts[owner_of_all] += 1;
            assert!(owner_of_all == 3 || owner(id, &fewer) == owner_of_all);
        }
        assert!(counts.iter().all(|count| (180..320).contains(count)), "{counts:?}");
    }

    #[tokio::test]
    async fn a_request_tries_each_agent_once() {
        let group = std::sync::Arc::new(AgentGroup::new(&[], 1).unwrap());
        for _ in 0..2 {
            let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap();
            group.members.lock().push(Member { address, is_self: false, away_until: None });
            let group = group.clone();
            // The agent fails, and the pauses of the others end meanwhile.
            tokio::spawn(async move {
                while let Ok(_connection) = listener.accept().await {
                    group.members.lock().iter_mut().for_each(|member| member.away_until = None);
                }
            });
        }
        // One resource, one scope and one span, which has only a trace id.
        let body = Bytes::from([&[0x0a, 22, 0x12, 20, 0x12, 18, 0x0a, 16][..], &[7; 16]].concat());
        let request =
            SignalRequest { protocol: crate::outbox::Protocol::OtlpTraces, tenant: None, body: body.clone() };
        let own = tokio::time::timeout(AWAY_TIME * 3, group.distribute(request)).await.unwrap().unwrap();
        assert_eq!(own.iter().map(|part| &part.body).collect::<Vec<_>>(), [&body]);
    }

    #[test]
    fn addresses_need_a_port() {
        for (name, is_valid) in [("a:4318", true), ("[::1]:4318", true), ("a", false), (":1", false)] {
            assert_eq!(AgentGroup::new(&[name.to_owned()], 1).is_ok(), is_valid, "{name}");
        }
        assert!(is_own_address([127, 0, 0, 1].into()));
    }
}
