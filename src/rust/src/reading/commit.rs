//! Decides when a consumer stores the records that are done.

use std::time::Duration;

use tokio::runtime::Handle;
use tokio::time::{Instant, sleep};

use super::progress::Ledger;
use super::task::Task;
use crate::error::Result;

/// When a [`Consumer`](super::Consumer) stores the records that are done.
///
/// All modes but `Manual` also store a partition when a read finds no record in it, before it moves, and when the
/// consumer is closed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Commit {
    /// As soon as all records of a batch are done.
    #[default]
    Batch,
    /// After each record. The next one is handed out only then, so a crash repeats at most one.
    Each,
    /// Only in [`Consumer::commit`](super::Consumer::commit).
    Manual,
    /// When the program asks for the first record of the next batch.
    Polling,
    /// After this many records, which must be at least one.
    Every(u32),
    /// This long after a record was done, together with all that were done meanwhile.
    Interval(Duration),
}

#[derive(Debug)]
pub(super) struct Committer {
    pub mode: Commit,
    ledger: Ledger,
    unstored: Option<Unstored>,
}

/// What was done since the consumer last waited for a store.
#[derive(Debug)]
struct Unstored {
    records: u64,
    since: Instant,
    /// Ends an interval while the program is busy.
    _timer: Option<Task<()>>,
}

impl Committer {
    pub fn new(mode: Commit, ledger: Ledger) -> Self {
        Self { mode, ledger, unstored: None }
    }

    /// Counts a record, and begins to store if that is due.
    pub fn note_done(&mut self, ends_batch: bool) {
        match &mut self.unstored {
            Some(unstored) => unstored.records += 1,
            None => self.unstored = Some(Unstored { records: 1, since: Instant::now(), _timer: self.start_timer() }),
        }
        if self.mode != Commit::Polling && self.is_due(ends_batch) {
            self.ledger.store_soon();
        }
    }

    /// Waits until all that is due is stored, so a failure in the background reaches the program. Cancel safe.
    pub async fn store_due(&mut self, is_between_batches: bool) -> Result<()> {
        if self.is_due(is_between_batches) {
            self.ledger.store().await?;
            self.unstored = None;
        }
        Ok(())
    }

    fn is_due(&self, is_between_batches: bool) -> bool {
        let unstored = self.unstored.as_ref();
        match self.mode {
            Commit::Batch | Commit::Polling | Commit::Manual => is_between_batches,
            Commit::Each => true,
            Commit::Every(records) => unstored.is_some_and(|unstored| unstored.records >= records.into()),
            Commit::Interval(interval) => unstored.is_some_and(|unstored| unstored.since.elapsed() >= interval),
        }
    }

    /// Outside a runtime, storing is left to the next `store_due`.
    fn start_timer(&self) -> Option<Task<()>> {
        let (Commit::Interval(interval), Ok(_)) = (self.mode, Handle::try_current()) else {
            return None;
        };
        let ledger = self.ledger.clone();
        Some(Task::spawn(async move {
            sleep(interval).await;
            ledger.store_soon();
            Ok(())
        }))
    }
}
