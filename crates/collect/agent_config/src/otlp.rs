//! Receivers for OTLP: the section `otlp` and the entries of `receivers`.

use crate::SendTo;
use base::setting::settings;
use base::unit::{ByteSize, Period};

settings! {
    /// Receivers for OTLP, and for spans of Jaeger's and Zipkin's clients. Logs pass through the outbox as lines; metrics and traces
    /// are sent on as they are.
    pub struct OtlpReceiverConfig {
        /// Name in the status. Each of several receivers needs one.
        name: String = "otlp".to_owned(),
        /// Names of the clients and processors that get the data. By default all clients do.
        send_to: Option<SendTo> = None,
        /// Address to listen on. Empty: this machine only.
        listen_address: String = String::new(),
        /// Port for HTTP, usually 4318; 0 turns it off.
        http_port: u16 = 0,
        /// Port for gRPC, usually 4317; 0 turns it off.
        grpc_port: u16 = 0,
        /// Port for clients of Zipkin, usually 9411; 0 turns it off. Each of the ports for HTTP and gRPC takes all protocols.
        zipkin_port: u16 = 0,
        /// Port for Jaeger's Thrift over HTTP, usually 14268; 0 turns it off.
        jaeger_http_port: u16 = 0,
        /// Port for Jaeger's gRPC, usually 14250; 0 turns it off.
        jaeger_grpc_port: u16 = 0,
        /// UDP port for packets of Jaeger's older clients, usually 6831; 0 turns it off.
        jaeger_udp_port: u16 = 0,
        /// UDP port for packets in Thrift's binary encoding, usually 6832, which Jaeger's client for Node.js sends; 0 turns it off. Both
        /// UDP ports take both encodings.
        jaeger_binary_port: u16 = 0,
        /// Sites whose pages may send data from browsers (CORS), such as `https://shop.example`; `*` stands for any text.
        allowed_origins: Vec<String> = Vec::new(),
        /// Topics of Kafka that are read.
        kafka_consumer: Option<config::kafka::KafkaConsumerConfig> = None,
        /// Choice of traces. By default all are sent.
        sampling: TraceSamplingConfig,
    }
}

settings! {
    /// Choice of traces by all their spans. Those with errors are always sent.
    pub struct TraceSamplingConfig {
        /// Share of the other traces, in percent.
        percent: f64 = 100.0,
        /// Spans in a second that this agent sends: the share of the other traces sinks below `percent` as far as needed, and rises
        /// again. 0: no budget.
        spans_per_second: u64 = 0,
        /// Traces that take at least this long are always sent; 0 turns this off.
        slower_than: Period = Period(0),
        /// Addresses of all agents of a group, such as `agents.monitoring:4318`, with their `http_port`. Each decides on some of the traces
        /// and gets all their spans, to whichever agent programs send them. A name can stand for several agents.
        group: Vec<String> = Vec::new(),
        /// Time in which the spans of a trace must arrive.
        decision_wait: Period = Period::seconds(10),
        /// Maximum size of the spans that wait. Older ones are decided on earlier.
        memory: ByteSize = ByteSize(64 << 20),
    }
}

impl OtlpReceiverConfig {
    /// Whether any port is open.
    pub fn is_enabled(&self) -> bool {
        let ports = [
            self.http_port,
            self.grpc_port,
            self.zipkin_port,
            self.jaeger_http_port,
            self.jaeger_grpc_port,
            self.jaeger_udp_port,
            self.jaeger_binary_port,
        ];
        ports.iter().any(|port| *port != 0) || self.kafka_consumer.is_some()
    }
}
