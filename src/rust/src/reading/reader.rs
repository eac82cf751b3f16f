//! Reads a group's records in pages, and leaves acknowledging them to the application.

use std::ops::Deref;
use std::sync::Arc;
use std::{slice, vec};

use super::member::Member;
use super::membership::Membership;
use super::progress::Progress;
use super::rotation::{Rotation, Step};
use crate::error::Result;
use crate::notices::warn;
use crate::record::Record;

/// The waits between so many attempts add up to about six seconds, as for any other call.
const FAILURES_TO_RETURN: u32 = 6;

/// Reads the partitions that it was given, or its share if it has [joined](super::ReaderBuilder::join) its group. Their
/// records may be acknowledged in any order, and from any task.
///
/// The stored offset never moves past a record that wasn't acknowledged. Such a record comes again after a
/// [`rejoin`](Self::rejoin), or in the next reader.
///
/// ```no_run
/// # async fn ship(_: &winnow_client::Record) -> winnow_client::Result<()> { Ok(()) }
/// # async fn example(group: winnow_client::Group) -> winnow_client::Result<()> {
/// let mut reader = group.reader([0, 1]).build()?;
/// while let Some(page) = reader.next_page_or_end().await? {
///     for record in &page {
///         ship(record).await?;
///     }
///     page.ack().await?;
/// }
/// reader.close().await
/// # }
/// ```
#[derive(Debug)]
pub struct Reader {
    rotation: Rotation,
    member: Member,
    /// True from a call of `next_page_or_end` until a call returns, so that a dropped call leaves its work behind.
    is_seeking_end: bool,
    has_warned_of_pause: bool,
}

impl Reader {
    pub(super) fn new(rotation: Rotation, member: Member) -> Self {
        Self { rotation, member, is_seeking_end: false, has_warned_of_pause: false }
    }

    /// Waits for the next records of one partition.
    ///
    /// # Errors
    ///
    /// It waits out temporary failures, such as a service that is away, and returns the others. A stuck partition fails
    /// after its earlier records, and the next call goes on with the other partitions.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. Its requests go on in the background, and the next call takes their results. So a
    /// loop with a timeout makes progress, however short that is.
    pub async fn next_page(&mut self) -> Result<Page> {
        let _reading = self.member.clock.begin_reading();
        self.is_seeking_end = false;
        loop {
            self.follow_group().await?;
            match self.step().await? {
                Step::Records(progress, records) => return Ok(Page::new(progress, records)),
                Step::Stuck(_, error) => return Err(error),
                Step::Setback { .. } | Step::Nothing => {}
            }
        }
    }

    /// Like [`next_page`](Self::next_page), but returns `None` once this call has found every partition at its end.
    ///
    /// For a member, those are the partitions that it holds now. While it has none, it waits.
    ///
    /// # Errors
    ///
    /// It also returns a temporary failure that has lasted for some seconds. A partition that can't be read never
    /// counts as being at its end.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. The next call goes on where a dropped one was.
    pub async fn next_page_or_end(&mut self) -> Result<Option<Page>> {
        let _reading = self.member.clock.begin_reading();
        if !self.is_seeking_end {
            self.rotation.forget_ends();
            self.is_seeking_end = true;
        }
        let outcome = self.seek_end().await;
        self.is_seeking_end = false;
        outcome
    }

    /// Goes on after the stored offsets with the group's current filter. Earlier records can't be acknowledged.
    ///
    /// A partition that began at a [`start`](super::ReaderBuilder::start) goes on at its first unacknowledged record.
    pub fn rejoin(&mut self) {
        self.rotation.rejoin();
    }

    /// Ends reading, and waits until all that was acknowledged is stored.
    ///
    /// A member then leaves its group. Any other reader's records can still be acknowledged.
    ///
    /// # Errors
    ///
    /// Fails if the progress can't be stored. Those records come again.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. Once it was polled, storing goes on in the background.
    pub async fn close(mut self) -> Result<()> {
        self.member.close(&self.rotation).await
    }

    async fn seek_end(&mut self) -> Result<Option<Page>> {
        loop {
            self.follow_group().await?;
            if self.rotation.is_at_end() && self.member.membership.as_ref().is_none_or(Membership::is_followed) {
                return Ok(None);
            }
            match self.step().await? {
                Step::Records(progress, records) => return Ok(Some(Page::new(progress, records))),
                Step::Stuck(_, error) | Step::Setback { error, failures: FAILURES_TO_RETURN.. } => return Err(error),
                Step::Setback { .. } | Step::Nothing => {}
            }
        }
    }

    /// If an earlier stay couldn't store its progress for the moment, those records come again.
    async fn follow_group(&mut self) -> Result<()> {
        loop {
            match self.member.follow(&mut self.rotation).await {
                Err(error) if error.is_retryable() => {}
                outcome => return outcome,
            }
        }
    }

    async fn step(&mut self) -> Result<Step> {
        self.warn_of_pause();
        match &self.member.membership {
            Some(membership) if !membership.has_time_for_record() => Ok(membership.await_heartbeat().await),
            _ => self.rotation.step(|| self.member.has_time_for_record()).await,
        }
    }

    fn warn_of_pause(&mut self) {
        if !self.has_warned_of_pause
            && let Some(full) = self.rotation.partitions().find(|partition| partition.progress.is_full())
        {
            self.has_warned_of_pause = true;
            warn(format_args!(
                "Partition {} of {} pauses until its oldest page is acknowledged, because max_unacked_pages is {}.",
                full.id(),
                self.rotation.link.address(),
                self.rotation.link.open_pages_max
            ));
        }
    }
}

/// At least one record of one partition, in order. It dereferences to a slice.
#[derive(Debug)]
#[must_use = "its records hold back the stored offset until they are acknowledged"]
pub struct Page {
    records: Vec<PendingRecord>,
    progress: Arc<Progress>,
}

impl Page {
    fn new(progress: Arc<Progress>, records: Vec<Record>) -> Self {
        let records = records.into_iter().map(|record| PendingRecord { record, progress: progress.clone() });
        Self { records: records.collect(), progress }
    }

    /// Returns the id of the records' partition.
    pub fn partition(&self) -> u32 {
        self.progress.partition
    }

    /// Acknowledges all records of this page with one request.
    ///
    /// # Errors
    ///
    /// The same as [`PendingRecord::ack`]. Like that, it is cancel safe.
    pub async fn ack(&self) -> Result<()> {
        self.progress.finish(|acks| self.records.iter().for_each(|record| acks.finish(record.offset)))?;
        self.progress.store().await
    }
}

impl Deref for Page {
    type Target = [PendingRecord];

    fn deref(&self) -> &[PendingRecord] {
        &self.records
    }
}

impl IntoIterator for Page {
    type Item = PendingRecord;
    type IntoIter = vec::IntoIter<PendingRecord>;

    fn into_iter(self) -> Self::IntoIter {
        self.records.into_iter()
    }
}

impl<'a> IntoIterator for &'a Page {
    type Item = &'a PendingRecord;
    type IntoIter = slice::Iter<'a, PendingRecord>;

    fn into_iter(self) -> Self::IntoIter {
        self.records.iter()
    }
}

/// A record of a [`Reader`] that waits for its acknowledgment. It dereferences to the [`Record`].
///
/// It doesn't borrow its reader, so it can move to another task.
#[derive(Debug)]
#[must_use = "it holds back the stored offset until you call ack()"]
pub struct PendingRecord {
    record: Record,
    progress: Arc<Progress>,
}

impl PendingRecord {
    /// Marks the record as handled, and stores the offset up to which all records of its partition are.
    ///
    /// Acknowledgments that overlap share their requests. If the reader has gone on with a newer policy, nothing is
    /// stored, and the record comes again if it still matches.
    ///
    /// # Errors
    ///
    /// [`Error::StaleRecord`](crate::Error::StaleRecord) after [`Reader::rejoin`], and
    /// [`Error::PartitionLost`](crate::Error::PartitionLost) once a member has given up the partition. If the offset
    /// can't be stored, the record stays marked, and the next acknowledgment tries again.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. Once it was polled, the record is marked, and storing goes on in the background.
    pub async fn ack(&self) -> Result<()> {
        self.progress.finish(|acks| acks.finish(self.record.offset))?;
        self.progress.store().await
    }

    /// Acknowledges this record and every earlier one of its partition.
    ///
    /// # Errors
    ///
    /// The same as [`ack`](Self::ack). Like that, it is cancel safe.
    pub async fn ack_through(&self) -> Result<()> {
        self.progress.finish(|acks| acks.finish_through(self.record.offset))?;
        self.progress.store().await
    }
}

impl Deref for PendingRecord {
    type Target = Record;

    fn deref(&self) -> &Record {
        &self.record
    }
}
