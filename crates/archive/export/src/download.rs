//! Streams an export as a response body: either the plain file, or frames that also carry the progress and any error.

use crate::{Export, Progress, Sink};
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::{self, BoxStream};
use model::BoxFuture;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::timeout;

pub const PARQUET_CONTENT_TYPE: &str = "application/vnd.apache.parquet";
pub const FRAMES_CONTENT_TYPE: &str = "application/vnd.trefoil.export";

/// Longest time between two frames.
const FRAME_INTERVAL: Duration = Duration::from_millis(250);

/// Maximum chunk size in bytes. Queued chunks are the only data that is not counted in the export's memory budget.
const CHUNK_BYTES: usize = 256 << 10;

/// The line of JSON that begins a frame.
#[derive(Default, Serialize, Deserialize)]
pub struct FrameHeader {
    /// How many bytes from the file follow this line.
    pub bytes: u64,
    pub rows: u64,
    pub permille: u64,
    /// Whether the file is complete.
    pub done: bool,
    pub error: Option<String>,
}

/// The next bytes, or `None` at the end of a complete file.
type Chunk = Result<Option<Bytes>>;

impl Sink for mpsc::Sender<Chunk> {
    fn write(&mut self, bytes: Bytes, _: bool) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            for chunk in bytes.chunks(CHUNK_BYTES) {
                let sent = self.send(Ok(Some(Bytes::copy_from_slice(chunk)))).await;
                sent.map_err(|_| Error::new(ErrorKind::Cancelled, "the client has left"))?;
            }
            Ok(())
        })
    }
}

/// The receiving end of an export. Dropping it ends the export.
pub struct Download {
    chunks: mpsc::Receiver<Chunk>,
    progress: Arc<Progress>,
}

impl Download {
    /// Returns the download and the future that produces its data. The future needs its own task, because it must release the store even
    /// when the client is not reading. It holds `guard` while it runs, and fails when `stop` completes.
    pub fn new(
        export: Export,
        guard: Box<dyn Send>,
        stop: BoxFuture<'static, Error>,
    ) -> (Self, BoxFuture<'static, ()>) {
        let (sender, chunks) = mpsc::channel(1);
        let download = Self { chunks, progress: export.progress.clone() };
        let writing = async move {
            let mut sink = sender.clone();
            let result = tokio::select! {
                biased;
                () = sender.closed() => return,
                error = stop => Err(error),
                result = export.write(&mut sink) => result,
            };
            if let Err(error) = &result {
                tracing::warn!(tenant = %export.scope.tenant, rows = export.progress.rows(), %error, "an export failed");
            }
            drop((export, guard));
            // Sending fails only if the client has left.
            let _ = sender.send(result.map(|()| None)).await;
        };
        (download, Box::pin(writing))
    }

    async fn next(&mut self) -> Chunk {
        self.chunks.recv().await.unwrap_or_else(|| Err(Error::bug("the export has ended with a panic")))
    }

    /// Waits at most `delay` for the first bytes, and returns the file. An error in the stream must abort the response.
    ///
    /// # Errors
    /// The export failed while this waited.
    pub fn file(mut self, delay: Duration) -> BoxFuture<'static, Result<BoxStream<'static, Result<Bytes>>>> {
        Box::pin(async move {
            // After a timeout the stream simply begins without a first chunk.
            let first = timeout(delay, self.next()).await.unwrap_or(Ok(None))?;
            let rest = stream::try_unfold(self, |mut download| async move {
                Ok(download.next().await?.map(|bytes| (bytes, download)))
            });
            Ok(stream::iter(first.map(Ok)).chain(rest).boxed())
        })
    }

    /// Returns the frames. The last one has `done` or an `error`.
    pub fn frames(self) -> BoxStream<'static, Result<Bytes>> {
        let next = |download: Option<Self>| async move {
            let Some(mut download) = download else { return Ok(None) };
            // After a timeout, send a frame without content, which only reports the progress.
            let chunk = timeout(FRAME_INTERVAL, download.next()).await.unwrap_or(Ok(Some(Bytes::new())));
            let done = matches!(chunk, Ok(None));
            let error = chunk.as_ref().err().map(Error::to_string);
            let rows = download.progress.rows();
            let permille = download.progress.permille();
            let rest = (!done && error.is_none()).then_some(download);
            let content = chunk.ok().flatten().unwrap_or_default();
            let header = FrameHeader { bytes: content.len() as u64, rows, permille, done, error };
            let line = serde_json::to_vec(&header)
                .map_err(|error| Error::bug("cannot encode a frame").with_source(error))?;
            Ok(Some((Bytes::from([&line[..], b"\n", &content].concat()), rest)))
        };
        stream::try_unfold(Some(self), next).boxed()
    }
}

/// Longest line of a frame.
const HEADER_BYTES_MAX: usize = 1 << 20;

/// Separates the bytes of a file from the headers of their frames.
#[derive(Default)]
pub struct FrameReader {
    /// The latest header. Its `bytes` are those that have not arrived yet.
    pub header: FrameHeader,
    line: Vec<u8>,
}

impl FrameReader {
    /// Reads the next bytes of the response, and returns those that belong to the file.
    ///
    /// # Errors
    /// The export has failed, or the response does not consist of frames.
    pub fn read(&mut self, mut input: &[u8]) -> Result<Vec<u8>> {
        let mut file = Vec::new();
        loop {
            let (content, rest) = input.split_at(self.header.bytes.min(input.len() as u64) as usize);
            file.extend_from_slice(content);
            self.header.bytes -= content.len() as u64;
            let Some(line) = rest.split_inclusive(|byte| *byte == b'\n').next() else { return Ok(file) };
            self.line.extend_from_slice(line);
            input = &rest[line.len()..];
            if line.ends_with(b"\n") || self.line.len() > HEADER_BYTES_MAX {
                let header = serde_json::from_slice(&std::mem::take(&mut self.line));
                self.header =
                    header.map_err(|_| Error::corrupt("the response is not an export of Trefoil"))?;
                if let Some(error) = self.header.error.take() {
                    return Err(Error::unavailable(error));
                }
            }
        }
    }
}
