//! The network between the nodes: a bridge, and for each node a namespace with one address.

use std::process::Command;

const NETWORK: &str = "10.99.0";

/// Address of a node.
pub fn address(node: usize) -> String {
    format!("{NETWORK}.{}", node + 10)
}

/// Address at which nodes reach the servers of this process.
pub fn host_address() -> String {
    format!("{NETWORK}.1")
}

/// Name of the namespace of a node.
pub fn namespace(node: usize) -> String {
    format!("node{node}")
}

/// Connects `nodes` nodes with this process and each other.
pub fn create(nodes: usize) {
    run("mount", &["-t", "tmpfs", "tmpfs", "/run"]);
    ip(&["link", "set", "lo", "up"]);
    ip(&["link", "add", "nodes", "type", "bridge"]);
    ip(&["address", "add", &format!("{}/24", host_address()), "dev", "nodes"]);
    ip(&["link", "set", "nodes", "up"]);
    for node in 0..nodes {
        let name = namespace(node);
        let device = format!("link{node}");
        ip(&["netns", "add", &name]);
        ip(&["link", "add", &device, "type", "veth", "peer", "name", "eth0", "netns", &name]);
        ip(&["link", "set", &device, "master", "nodes", "up"]);
        ip(&["-netns", &name, "address", "add", &format!("{}/24", address(node)), "dev", "eth0"]);
        ip(&["-netns", &name, "link", "set", "lo", "up"]);
        ip(&["-netns", &name, "link", "set", "eth0", "up"]);
    }
}

/// Refuses the connections of `node`, or without one of all nodes, to `port` of [`host_address`]. With `hangs`, they are accepted, but
/// no request arrives.
pub fn block_host_port(node: Option<usize>, port: u16, hangs: bool) {
    // The packets of a handshake have at most 80 bytes.
    let action = if hangs { "ip length > 80 drop" } else { "reject with tcp reset" };
    let source = node.map_or("iifname nodes".to_owned(), |node| format!("ip saddr {}", address(node)));
    let rule = format!("{source} tcp dport {port} {action}");
    run(
        "nft",
        &[&format!("table inet chaos {{ chain in {{ type filter hook input priority 0; {rule}; }}; }}")],
    );
}

/// Undoes [`block_host_port`].
pub fn unblock_host() {
    run("nft", &["delete table inet chaos"]);
}

/// Takes the host of `node` off the network, so that connections to it get no answer at all, or connects it again.
pub fn plug(node: usize, is_connected: bool) {
    let state = if is_connected { "up" } else { "down" };
    ip(&["-netns", &namespace(node), "link", "set", "eth0", state]);
}

fn ip(args: &[&str]) {
    run("ip", args);
}

/// Runs a program that must succeed.
pub fn run(program: &str, args: &[&str]) {
    let status = Command::new(program).args(args).status().unwrap();
    assert!(status.success(), "{program} {args:?}: {status}");
}
