//! `container`: reads the log formats of Docker, CRI-O and containerd.

use crate::cri::CriLine;
use crate::json;
use crate::parser::Parser;
use crate::parser::time::rfc3339_ns;
use crate::record::LogRecord;
use crate::settings::choice;
use crate::value::{Attributes, Value, as_string, constant, merge, pair, remove, text};
use base::{Error, Result};
use config::keys::Keys;
use otel_processors::data::{attribute, set_attribute};
use std::sync::Arc;

/// The attribute with the path of the file.
pub const FILE_PATH: &str = "log.file.path";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Docker,
    Cri,
}

pub struct Container {
    parser: Parser,
    format: Option<Format>,
    adds_metadata: bool,
    last_file: Option<FileResource>,
}

/// Caches a file's resource before and after the metadata from its path was added. Consecutive lines usually come from the same file.
struct FileResource {
    path: Vec<u8>,
    before: Arc<Attributes>,
    after: Arc<Attributes>,
}

impl Container {
    pub fn new(keys: &Keys) -> Self {
        Self {
            parser: Parser::new(keys),
            format: choice(
                keys,
                "format",
                &[("docker", Format::Docker), ("crio", Format::Cri), ("containerd", Format::Cri)],
            ),
            adds_metadata: keys.flag("add_metadata_from_filepath").unwrap_or(true),
            last_file: None,
        }
    }

    /// Parses a line. For the formats that split long lines, returns whether this is the last part.
    pub fn parse(&mut self, record: &mut LogRecord) -> Result<Option<bool>> {
        let input = self.parser.input(record)?;
        let is_last = if self.format.map_or(input.starts_with(b"{"), |format| format == Format::Docker) {
            let parsed = json::parse_object(input, false)?;
            self.store(record, parsed)?;
            None
        } else {
            Some(self.parse_cri(record)?)
        };
        if self.adds_metadata {
            self.add_metadata(record)?;
        }
        Ok(is_last)
    }

    fn parse_cri(&mut self, record: &mut LogRecord) -> Result<bool> {
        let input = self.parser.input(record)?;
        let CriLine { time, stream, tag, log } = CriLine::split(input).ok_or_else(malformed)?;
        let is_last = tag == b"F";
        let stream = constant(stream);
        let tag = if is_last { constant("F") } else { text(tag) };
        let Some(time_ns) = rfc3339_ns(time).filter(|_| self.parser.is_plain()) else {
            let fields = vec![
                pair("time", text(time)),
                pair("stream", stream),
                pair("logtag", tag),
                pair("log", text(log)),
            ];
            return self.store(record, Value::Map(fields)).map(|()| is_last);
        };
        // The usual case cuts the header off in place.
        let header_bytes = input.len() - log.len();
        if let Value::String(body) = &mut record.body {
            body.to_mut().drain(..header_bytes);
        }
        record.time_ns = time_ns;
        set_attribute(&mut record.attributes, b"logtag".into(), tag);
        set_attribute(&mut record.attributes, b"log.iostream".into(), stream);
        Ok(is_last)
    }

    fn store(&mut self, record: &mut LogRecord, parsed: Value) -> Result<()> {
        self.parser.store(record, parsed)?;
        let attributes = &mut record.attributes;
        record.time_ns =
            attribute(attributes, b"time").and_then(|time| rfc3339_ns(&time.text())).ok_or_else(malformed)?;
        remove(attributes, b"time");
        record.body = remove(attributes, b"log").ok_or_else(malformed)?;
        let stream = remove(attributes, b"stream").ok_or_else(malformed)?;
        set_attribute(attributes, b"log.iostream".into(), stream);
        Ok(())
    }

    fn add_metadata(&mut self, record: &mut LogRecord) -> Result<()> {
        let path = as_string(attribute(&record.attributes, FILE_PATH.as_bytes()).ok_or_else(|| {
            Error::invalid("the record has no log.file.path; set include_file_path: true, or add_metadata_from_filepath: false")
        })?)?;
        if let Some(last) = &self.last_file
            && last.path == path
            && (Arc::ptr_eq(&last.before, &record.resource) || last.before == record.resource)
        {
            record.resource = last.after.clone();
            return Ok(());
        }
        let metadata = pod_metadata(path).ok_or_else(|| {
            Error::invalid("the path does not end in NAMESPACE_POD_UID/CONTAINER/NUMBER.log; set add_metadata_from_filepath: false")
        })?;
        let before = record.resource.clone();
        merge(Arc::make_mut(&mut record.resource), metadata);
        self.last_file = Some(FileResource { path: path.to_vec(), before, after: record.resource.clone() });
        Ok(())
    }
}

fn malformed() -> Error {
    Error::invalid("the line is not in the format of the container runtime")
}

/// Derives resource attributes from a path that ends in `NAMESPACE_POD_UID/CONTAINER/RESTARTS.log`.
fn pod_metadata(path: &[u8]) -> Option<Attributes> {
    let mut parts = str::from_utf8(path).ok()?.rsplit(['/', '\\']);
    let (restarts, _) = parts.next()?.split_once(".log")?;
    restarts.parse::<u64>().ok()?;
    let container = parts.next().filter(|name| !name.contains(['.', '_']))?;
    let (namespace, rest) = parts.next()?.split_once('_')?;
    let (pod, uid) = rest.split_once('_')?;
    uid.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f' | b'-')).then(|| {
        vec![
            pair("k8s.namespace.name", text(namespace)),
            pair("k8s.pod.name", text(pod)),
            pair("k8s.pod.uid", text(uid)),
            pair("k8s.container.name", text(container)),
            pair("k8s.container.restart_count", text(restarts)),
        ]
    })
}
