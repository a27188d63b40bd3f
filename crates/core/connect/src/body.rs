//! Bodies of answers, within a limit.

use crate::texts::reason;
use base::{Error, Result};
use reqwest::Response;

/// Reads a body of at most `bytes_max`.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] if the connection fails, [`base::ErrorKind::Limit`] for a larger body.
pub async fn read_body(mut response: Response, bytes_max: usize) -> Result<Vec<u8>> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| Error::unavailable(reason(error)))? {
        if body.len() + chunk.len() > bytes_max {
            return Err(Error::limit(format!("the answer is larger than {bytes_max} bytes")));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}
