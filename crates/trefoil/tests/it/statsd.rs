//! StatsD from a sender through the agent to a server.

use crate::harness::{Agent, Client, Server, free_ports, http_client, wait_for_text};
use crate::influx::{run_senders, value};
use rustix::process::Signal;
use serde_json::{Value, json};
use std::io::Write as _;
use std::net::{TcpStream, UdpSocket};
use std::os::unix::net::UnixDatagram;

struct Setup {
    agent: Agent,
    server: Server,
    reader: Client,
    config: Value,
    port: u16,
}

impl Setup {
    async fn start(interval: &str) -> Self {
        let mut server = Server::new("");
        let [status, port] = free_ports();
        server.start().await;
        // A killed agent leaves such a file behind.
        UnixDatagram::bind(server.dir().join("socket")).unwrap();
        let address = format!("127.0.0.1:{port}");
        let folder = server.dir().join("agent");
        let config = json!({
            "server": {"http_listen_address": "127.0.0.1", "http_listen_port": status},
            "clients": [{"url": server.url(), "batchwait": "10ms"}],
            "statsd": {"listen_udp": address, "listen_tcp": address, "listen_unixgram": "../socket", "interval": interval},
        });
        std::fs::create_dir(&folder).unwrap();
        let mut agent = Agent::new(&config);
        let reader = Client::new(server.url(), "unused".to_owned());
        agent.command.current_dir(folder);
        agent.spawn();
        let setup = Self { agent, server, reader, config, port };
        setup.wait_for_metric("trefoil_agent_statsd_series{").await;
        setup
    }

    async fn wait_for_metric(&self, text: &str) {
        let url = format!("http://127.0.0.1:{}/metrics", self.config["server"]["http_listen_port"]);
        let metrics = async || match http_client().get(&url).send().await {
            Ok(response) => response.text().await.unwrap(),
            Err(_) => self.agent.log(),
        };
        wait_for_text(text, metrics).await;
    }

    async fn wait_for_value(&self, query: &str, expected: &str) {
        wait_for_text(&format!("<{expected}>"), async || {
            format!("{query} <{}>", value(&self.reader, query).await)
        })
        .await;
    }

    async fn wait_for_error_line(&self, line: &str) {
        let query = r#"{service_name="till"} | detected_level="error""#;
        wait_for_text(&format!("{line:?}"), async || format!("{:?}", self.reader.lines(query).await)).await;
    }
}

#[tokio::test]
async fn counters_and_connections_survive_a_reload_and_are_flushed_at_shutdown() {
    let mut setup = Setup::start("1h").await;
    let address = ("127.0.0.1", setup.port);
    let path = setup.server.dir().join("socket");
    let mut connection = TcpStream::connect(address).unwrap();
    let mut send = |text: &[u8]| {
        connection.write_all(text).unwrap();
        UdpSocket::bind("127.0.0.1:0").unwrap().send_to(text, address).unwrap();
        UnixDatagram::unbound().unwrap().send_to(text, &path).unwrap();
    };
    send(b"kept:1|c\nold:1|c\nbroken\n");
    setup.wait_for_metric("reason=\"malformed\"} 3").await;

    setup.config["statsd"]["mapping_config"] = json!({"mappings": [{"match": "old", "name": "new"}]});
    setup.agent.write_config(&setup.config);
    setup.agent.process().signal(Signal::HUP);
    setup.wait_for_value("max_over_time(old[1h]) unless old", "3").await;

    send(b"kept:10|c\nold:10|c\n_e{1,1}:a|b|t:error|#service:till\n");
    assert!(setup.agent.process_mut().terminate().await.success() && !path.exists());
    setup.wait_for_value("kept - min_over_time(kept[1h])", "33").await;
    setup.wait_for_value("new", "30").await;
    setup.wait_for_error_line("a: b").await;
}

#[tokio::test]
#[ignore = "needs the Python clients"]
async fn python_clients_of_both_dialects_send() {
    let setup = Setup::start("1s").await;
    run_senders("statsd", setup.port, setup.server.dir().join("socket").to_str().unwrap());
    for (name, sum) in
        [("shop_orders", "7"), ("shop_wait_sum", "1"), ("shop_balance", "-5"), ("shop_db", "2")]
    {
        setup.wait_for_value(&format!("sum({name})"), sum).await;
    }
    setup.wait_for_error_line("dé|ploy: a\nb").await;
    setup.wait_for_error_line("shop.db is CRITICAL: m: down").await;
}
