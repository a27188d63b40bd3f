//! Messages of the Model Context Protocol, with the arguments of tools. Every query is answered with the message itself.
#![no_main]

use futures_util::FutureExt as _;
use mcp::protocol::Runner;
use mcp::{Api, ApiAnswer, Tool, ToolError};
use model::BoxFuture;
use serde_json::Value;

struct Echo(Value);

impl Api for Echo {
    fn get<'a>(&'a self, _: &'a str, _: &'a [(&str, String)]) -> BoxFuture<'a, Result<ApiAnswer, ToolError>> {
        Box::pin(async { Ok(ApiAnswer { json: self.0.clone(), missing: Vec::new() }) })
    }

    fn lookback(&self) -> base::unit::Period {
        base::unit::Period(base::unit::DAY_NS)
    }
}

impl Runner for Echo {
    fn run<'a>(
        &'a self,
        tool: &'static Tool,
        arguments: &'a Value,
    ) -> BoxFuture<'a, Result<Value, ToolError>> {
        Box::pin(tool.call(self, arguments, 1_800_000_000_000_000_000))
    }
}

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let server = Echo(serde_json::from_slice(input).unwrap_or_default());
    mcp::protocol::reply(input, None, &server).now_or_never();
});
