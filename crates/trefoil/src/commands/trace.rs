//! `trefoil trace`: draws a trace as a waterfall.

mod related;
mod tree;
mod waterfall;

use super::client::Client;
use crate::args::{TraceFormat, TraceOptions};
use crate::terminal::{Colors, width};
use anyhow::{Context as _, Result, ensure};
use model::trace::ScopeSpans;
use wire::otlp::traces::{JsonDialect, proto, put_resource_spans};
use wire::protobuf::FieldReader;

/// A trace as the server returns it.
#[derive(Default)]
struct TraceResponse {
    scopes: Vec<ScopeSpans>,
    /// Reason for which spans are missing.
    warning: String,
}

/// Runs `trefoil trace`.
pub async fn run(options: TraceOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let path = format!("/tempo/api/v2/traces/{}", options.id.trim());
    let response =
        decode(&client.get_protobuf(&path).await?).context("the server returned no valid trace")?;
    if !response.warning.is_empty() {
        client.warn(&response.warning);
    }
    ensure!(!response.scopes.is_empty(), "trace not found");
    match options.output {
        TraceFormat::Json => {
            let mut json = b"{\"resourceSpans\":".to_vec();
            put_resource_spans(&mut json, &response.scopes, JsonDialect::Otlp);
            println!("{}}}", String::from_utf8_lossy(&json));
            client.require_complete("the trace may lack spans")?;
        }
        TraceFormat::Waterfall => {
            let layout = waterfall::Layout {
                width: width(),
                spans_max: if options.limit == 0 { usize::MAX } else { options.limit },
                is_verbose: options.verbose,
                colors: Colors::stdout(),
            };
            waterfall::draw(&response.scopes, &layout).iter().for_each(|line| println!("{line}"));
            let related =
                if options.verbose { related::lines(&client, &response.scopes).await } else { Vec::new() };
            if !related.is_empty() {
                println!("\n{}", related.join("\n"));
            }
        }
    }
    Ok(())
}

/// Decodes a `TraceByIDResponse`.
fn decode(body: &[u8]) -> Result<TraceResponse, wire::WireError> {
    let mut response = TraceResponse::default();
    let mut fields = FieldReader::new(body, "TraceByIDResponse");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => response.scopes = proto::traces(value.bytes("Trace")?)?.scopes,
            4 => response.warning = String::from_utf8_lossy(value.bytes("Message")?).into_owned(),
            _ => {}
        }
    }
    Ok(response)
}
