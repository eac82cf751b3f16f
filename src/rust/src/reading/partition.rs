//! Reads one partition for a group, page by page.
//!
//! Its requests run as tasks, and only [`Partition::take`] applies their results. That is synchronous, so a page is
//! either taken whole or not at all. A blocked partition fails only after its earlier records.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::cursor::{Cursor, Fetched, Start};
use super::fence::{Fence, Term};
use super::group_page::GroupPage;
use super::link::{Link, refused_field};
use super::progress::Progress;
use super::task::Task;
use crate::connection::back_off;
use crate::error::{Error, ErrorCode, Result};
use crate::notices::{LeftOutRecords, SkippedOffsets};
use crate::record::Record;

/// A partition at its end is asked at most four times a second.
pub(super) const IDLE_PAUSE: Duration = Duration::from_millis(250);

/// How the last read has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Position {
    Behind,
    AtEnd,
    /// The read found nothing new.
    Idle {
        log_end: u64,
    },
    /// An error stops this partition, but not the others.
    Stuck,
}

/// What a request of a partition brings.
#[derive(Debug)]
pub(super) enum Answer {
    Fetched(Fetched),
    Stored,
}

/// What follows from an answer.
#[derive(Debug)]
pub(super) enum Outcome {
    Records(Vec<Record>),
    /// The page had no records, and this request stores its range.
    Storing(Task<Answer>),
    Nothing,
}

#[derive(Debug)]
pub(super) struct Partition {
    pub progress: Arc<Progress>,
    pub position: Position,
    pub rests_until: Instant,
    /// The temporary failures in a row.
    pub failures: u32,
    cursor: Cursor,
    /// What stops the partition after the records that were returned last.
    blocked_by: Option<Error>,
}

impl Partition {
    pub fn new(progress: Arc<Progress>, start: Start) -> Self {
        Self {
            cursor: Cursor::new(progress.partition, start),
            progress,
            position: Position::Behind,
            rests_until: Instant::now(),
            failures: 0,
            blocked_by: None,
        }
    }

    pub fn id(&self) -> u32 {
        self.progress.partition
    }

    /// Returns where to go on after a rejoin. The stored offset may be far from a start that the program has chosen.
    pub fn restart(&self) -> Start {
        match self.cursor.start {
            Start::Next => Start::Next,
            chosen => self.progress.first_not_done().or(self.cursor.next_offset).map_or(chosen, Start::Offset),
        }
    }

    pub fn is_at_end(&self) -> bool {
        matches!(self.position, Position::AtEnd | Position::Idle { .. })
    }

    pub fn is_readable(&self) -> bool {
        self.progress.is_held() && !self.progress.is_full()
    }

    pub fn rest(&mut self, pause: Duration) {
        self.rests_until = Instant::now() + pause;
    }

    pub fn request(&mut self, link: &Arc<Link>, term: &Arc<Term>) -> Task<Answer> {
        if self.is_at_end() {
            self.position = Position::Behind;
        }
        if let Some(error) = self.blocked_by.take() {
            return self.store_before(Some(error));
        }
        let (cursor, link, term, stored) = (self.cursor.clone(), link.clone(), term.clone(), self.progress.stored());
        Task::spawn(async move { cursor.fetch(&link, &term, stored).await.map(Answer::Fetched) })
    }

    pub fn take(&mut self, answer: Result<Answer>, link: &Link, fence: &mut Fence) -> Result<Outcome> {
        let outcome = answer.and_then(|answer| match answer {
            Answer::Stored => {
                self.failures = 0;
                Ok(Outcome::Nothing)
            }
            Answer::Fetched(Fetched::Page(page)) => {
                fence.admit(&page.policy, link.address())?;
                Ok(self.take_page(*page, link))
            }
            Answer::Fetched(Fetched::Cut { offset, policy }) => {
                // A reset is the way on, and it shows as a new policy.
                fence.admit(&policy, link.address())?;
                let detail = format!(
                    "Partition {} was cut or replaced: it no longer has the record that was read at offset {offset}. \
                     Reset the group to where it should go on.",
                    self.id()
                );
                Err(Error::refusal(ErrorCode::SourceChanged, detail))
            }
        });
        outcome.inspect_err(|error| self.note_failure(error, link))
    }

    fn take_page(&mut self, page: GroupPage, link: &Link) -> Outcome {
        // The callbacks come first. If one panics, the page is read again.
        self.report_missing(&page, link);
        self.cursor.move_past(&page);
        self.position = match (page.is_at_end, page.examined) {
            (false, _) => Position::Behind,
            (true, 0) => Position::Idle { log_end: page.log_end },
            (true, _) => Position::AtEnd,
        };
        if page.is_at_end || page.examined == 0 {
            self.rest(IDLE_PAUSE);
        }
        if let Some(end) = page.end {
            self.progress.add_page(&page.records, end, page.policy);
        }
        if !page.records.is_empty() {
            self.failures = 0;
            self.blocked_by = page.blocked_by;
            return Outcome::Records(page.records);
        }
        Outcome::Storing(self.store_before(page.blocked_by))
    }

    /// A record can be skipped only after everything before it is stored, so that comes before its error.
    fn store_before(&self, blocked_by: Option<Error>) -> Task<Answer> {
        let progress = self.progress.clone();
        Task::spawn(async move {
            progress.store().await?;
            blocked_by.map_or(Ok(Answer::Stored), Err)
        })
    }

    fn report_missing(&self, page: &GroupPage, link: &Link) {
        let (group, partition) = (|| link.address().to_string(), self.id());
        if page.skipped_offsets > 0 {
            link.notices().skipped(&SkippedOffsets { group: group(), partition, count: page.skipped_offsets });
        }
        if !page.left_out.is_empty() {
            link.notices().left_out(&LeftOutRecords { group: group(), partition, counts: page.left_out.clone() });
        }
        if !page.hints.is_empty() {
            link.notices().hint(&group(), &page.hints.join(" "));
        }
    }

    fn note_failure(&mut self, error: &Error, link: &Link) {
        if error.is_retryable() {
            if self.position != Position::Stuck {
                self.position = Position::Behind;
            }
            self.failures = self.failures.saturating_add(1);
            self.rest(back_off(error, self.failures));
            link.notices().retry(error, self.failures);
        } else {
            self.position = if concerns_one_partition(error) { Position::Stuck } else { Position::Behind };
            self.rest(IDLE_PAUSE);
        }
    }
}

fn concerns_one_partition(error: &Error) -> bool {
    let field = refused_field(error);
    match error.code() {
        ErrorCode::SourceCorrupt | ErrorCode::SourceChanged | ErrorCode::TooLarge => true,
        // The next records are in tiered storage, or in a batch of an unknown version or compression.
        ErrorCode::Unsupported if field.starts_with("/start") || field.starts_with("/segments/") => true,
        _ => matches!(error, Error::BlockedRecord { .. }) || matches!(field, "/store" | "/partition_id"),
    }
}
