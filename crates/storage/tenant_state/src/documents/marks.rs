//! Marks are empty objects that the owner of a `Bulky` kind writes to notify other nodes of a change immediately. A mark is not a document,
//! so it is in neither backups nor the local copy.

use super::Documents;
use base::Result;
use bytes::Bytes;
use futures_util::future::BoxFuture;

impl Documents {
    /// The names of the marks in `folder`. There are none during an outage.
    ///
    /// # Errors
    /// Errors of the bucket.
    pub fn marks<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<Vec<String>>> {
        Box::pin(async move {
            match self.bucket.unless_away(self.bucket.list(folder)).await {
                Err(_) if self.check_current().is_err() => Ok(Vec::new()),
                marks => Ok(marks?.into_iter().map(|mark| mark.name).collect()),
            }
        })
    }

    /// Adds a mark with the random `id` to `folder`, and then deletes the earlier marks. Returns the names of
    /// the deleted marks and of the new mark.
    ///
    /// # Errors
    /// Errors of the bucket.
    pub fn replace_marks<'a>(
        &'a self,
        folder: &'a str,
        id: u128,
    ) -> BoxFuture<'a, Result<(Vec<String>, String)>> {
        Box::pin(async move {
            let before = self.marks(folder).await?;
            let mark = format!("{folder}/mark-{id:032x}");
            self.bucket.put(&mark, Bytes::new()).await?;
            for old in &before {
                self.bucket.delete(old).await?;
            }
            Ok((before, mark))
        })
    }
}
