//! Ports that belong to one process until it ends.
//!
//! A process reserves a block of ports by binding a UDP socket to the first of them. Unlike a lock file, such a reservation holds for
//! all users and exactly as far as the network namespace reaches. A block takes one file descriptor, so a process with a thousand
//! ports stays far below the limit of open files.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

/// These lie below the ports that the system gives to connections, and apart from those of the suites in other languages.
const PORTS: Range<u16> = 10_000..22_000;
const PORTS_PER_BLOCK: u16 = 25;
const BLOCKS: u16 = (PORTS.end - PORTS.start) / PORTS_PER_BLOCK;

static RESERVATIONS: Mutex<Reservations> = Mutex::new(Reservations::new());

/// Returns ports of 127.0.0.1 that are free for TCP and UDP. No other call returns them while this process runs, in any process.
pub fn free_ports<const COUNT: usize>() -> io::Result<[u16; COUNT]> {
    let mut reservations = RESERVATIONS.lock().unwrap_or_else(PoisonError::into_inner);
    let mut ports = [0; COUNT];
    for port in &mut ports {
        *port = reservations.next_port()?;
    }
    Ok(ports)
}

struct Reservations {
    /// One socket for each reserved block.
    locks: Vec<UdpSocket>,
    /// Ports of the newest block that have not been handed out.
    unused: Range<u16>,
}

impl Reservations {
    const fn new() -> Self {
        Self { locks: Vec::new(), unused: 0..0 }
    }

    fn next_port(&mut self) -> io::Result<u16> {
        loop {
            match self.unused.next() {
                Some(port) if is_free(port)? => return Ok(port),
                Some(_) => {}
                None => self.reserve_block()?,
            }
        }
    }

    fn reserve_block(&mut self) -> io::Result<()> {
        // Each process begins elsewhere, so that it rarely gets the ports of one that has just ended.
        let first_block = (std::process::id() % u32::from(BLOCKS)) as u16;
        for block in (first_block..BLOCKS).chain(0..first_block) {
            let lock_port = PORTS.start + block * PORTS_PER_BLOCK;
            if let Some(lock) = unless_in_use(UdpSocket::bind((Ipv4Addr::LOCALHOST, lock_port)))? {
                self.locks.push(lock);
                self.unused = lock_port + 1..lock_port + PORTS_PER_BLOCK;
                return Ok(());
            }
        }
        Err(io::Error::new(ErrorKind::AddrInUse, format!("all ports in {PORTS:?} are reserved")))
    }
}

/// Whether `port` can be bound. Other programs know nothing of reservations.
fn is_free(port: u16) -> io::Result<bool> {
    let address = (Ipv4Addr::LOCALHOST, port);
    Ok(unless_in_use(TcpListener::bind(address))?.is_some()
        && unless_in_use(UdpSocket::bind(address))?.is_some())
}

fn unless_in_use<T>(bound: io::Result<T>) -> io::Result<Option<T>> {
    match bound {
        Err(error) if error.kind() == ErrorKind::AddrInUse => Ok(None),
        other => other.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    /// The two owners share nothing but the system's sockets, as two processes do.
    #[test]
    fn two_owners_get_different_ports_with_few_open_files() {
        let mut owners = [Reservations::new(), Reservations::new()];
        let mut ports = BTreeSet::new();
        for turn in 0..400 {
            let port = owners[turn % 2].next_port().unwrap();
            assert!(PORTS.contains(&port) && ports.insert(port), "{port}");
        }
        assert!(owners.iter().all(|owner| owner.locks.len() < 20));
    }

    #[test]
    fn ports_of_other_programs_are_skipped() {
        let mut owner = Reservations::new();
        let [tcp_port, udp_port] = [(); 2].map(|()| owner.next_port().unwrap());
        let _tcp = TcpListener::bind((Ipv4Addr::LOCALHOST, tcp_port)).unwrap();
        let _udp = UdpSocket::bind((Ipv4Addr::LOCALHOST, udp_port)).unwrap();
        owner.unused.start = tcp_port;
        assert!(![tcp_port, udp_port].contains(&owner.next_port().unwrap()));
    }
}
