//! Reads a group one record at a time, and stores its progress by itself.
//!
//! Only [`Delivery::done`] finishes a record, and only finished records are stored. So nothing that happens to a
//! future or to the consumer can store a record that the application hasn't handled.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::vec;

use tokio::time::{Instant, sleep_until};

use super::commit::{Commit, Committer};
use super::member::Member;
use super::options::Callback;
use super::partition::IDLE_PAUSE;
use super::progress::Progress;
use super::rotation::{Rotation, Step};
use super::stuck::{StuckPartition, StuckPartitions};
use crate::address::GroupAddress;
use crate::connection::back_off;
use crate::error::{Error, ErrorCode, Result};
use crate::notices::warn;
use crate::record::Record;

/// A timeout may drop a handler a few times in a row. A record that comes this often has stopped the consumer.
const DELIVERIES_TO_WARN: u64 = 10;

/// Delivers each record of a group at least once, and in order within its partition.
///
/// A record counts as handled when you call [`Delivery::done`]. After a `?`, a panic or a dropped future, it comes
/// again: from this consumer, or from the next one that reads its partition.
///
/// This program stops at Ctrl-C, which needs tokio's feature `signal`. It closes the consumer even if the work fails.
///
/// ```no_run
/// use winnow_client::{Consumer, Source, Winnow};
///
/// #[tokio::main]
/// async fn main() -> Result<(), Box<dyn std::error::Error>> {
///     let orders = Winnow::new("http://127.0.0.1:7373")?.topic(Source::broker("kafka"), "kafka", "orders");
///     let mut consumer = orders.group("shipping").consumer().build()?;
///     let outcome = work(&mut consumer).await;
///     let closed = consumer.close().await;
///     outcome?;
///     Ok(closed?)
/// }
///
/// async fn work(consumer: &mut Consumer) -> Result<(), Box<dyn std::error::Error>> {
///     let mut stop = std::pin::pin!(tokio::signal::ctrl_c());
///     loop {
///         let delivery = tokio::select! {
///             delivery = consumer.next() => delivery?,
///             signal = &mut stop => return Ok(signal?),
///         };
///         println!("{}", delivery.json::<serde_json::Value>()?);
///         delivery.done();
///     }
/// }
/// ```
///
/// A consumer that is dropped stores what is done and leaves its group in the background, if the runtime lives long
/// enough. [`close`](Self::close) waits for that.
#[derive(Debug)]
pub struct Consumer {
    rotation: Rotation,
    committer: Committer,
    member: Member,
    stuck: StuckPartitions,
    batch: Option<Batch>,
    uncommitted: Uncommitted,
    /// Set by a failure, so that a loop that goes on after errors can't spin.
    rests_until: Option<Instant>,
}

/// The rest of the last page.
#[derive(Debug)]
struct Batch {
    progress: Arc<Progress>,
    current: Record,
    is_current_done: bool,
    /// How often `current` was handed out.
    deliveries: u64,
    later: vec::IntoIter<Record>,
}

impl Batch {
    fn new(progress: Arc<Progress>, mut records: vec::IntoIter<Record>) -> Option<Self> {
        records.next().map(|current| Self { progress, current, is_current_done: false, deliveries: 0, later: records })
    }

    fn count_delivery(&mut self, group: &GroupAddress) {
        self.deliveries += 1;
        if self.deliveries == DELIVERIES_TO_WARN {
            let Record { partition, offset, .. } = self.current;
            warn(format_args!(
                "Record {offset} of partition {partition} has come {DELIVERIES_TO_WARN} times in a row in group \
                 {group}, because done() wasn't called on it. The consumer gets no other record until you call \
                 delivery.done(), even for a record that you pass over."
            ));
        }
    }

    /// Returns the batch from its first record that isn't done, if that may still be handed out.
    fn rest(self) -> Option<Self> {
        let rest = if self.is_current_done { Self::new(self.progress, self.later) } else { Some(self) };
        rest.filter(|rest| rest.progress.is_held())
    }
}

/// With [`Commit::Manual`], the last record of each partition that is done and not committed.
type Uncommitted = BTreeMap<u32, (Arc<Progress>, u64)>;

impl Consumer {
    pub(super) fn new(
        rotation: Rotation,
        commit: Commit,
        member: Member,
        on_partition_error: Option<Callback<StuckPartition>>,
    ) -> Self {
        Self {
            committer: Committer::new(commit, rotation.ledger.clone()),
            rotation,
            member,
            stuck: StuckPartitions::new(on_partition_error),
            batch: None,
            uncommitted: BTreeMap::new(),
            rests_until: None,
        }
    }

    /// Waits for the next record that isn't done. The first call joins the group.
    ///
    /// # Errors
    ///
    /// It waits out temporary failures, such as a service that is away, and returns the others. The consumer stays
    /// usable: the next call tries again.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. Its requests go on in the background, and the next call takes their results. So a
    /// loop with a timeout makes progress, however short that is.
    pub async fn next(&mut self) -> Result<Delivery<'_>> {
        let _reading = self.member.clock.begin_reading();
        loop {
            match self.advance().await {
                Ok(Some(batch)) => {
                    let batch = self.batch.insert(batch);
                    batch.count_delivery(self.rotation.link.address());
                    return Ok(Delivery { batch, committer: &mut self.committer, uncommitted: &mut self.uncommitted });
                }
                Ok(None) => {}
                Err(error) if error.is_retryable() => self.rests_until = Some(Instant::now() + back_off(&error, 1)),
                Err(error) => {
                    self.rests_until = Some(Instant::now() + IDLE_PAUSE);
                    return Err(error);
                }
            }
        }
    }

    /// Stores all records that are done. Those from before a change of the group's filter are left out, and come
    /// again if they still match.
    ///
    /// # Errors
    ///
    /// [`Error::PartitionLost`] if a partition has moved since its records were done. Its next holder gets them again,
    /// and the other partitions are stored.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. Once it was polled, storing goes on in the background.
    pub async fn commit(&mut self) -> Result<()> {
        self.uncommitted.retain(|_, (progress, offset)| progress.stored() < Some(*offset));
        let mut lost = Ok(());
        for (progress, offset) in self.uncommitted.values() {
            lost = lost.and(progress.finish(|acks| acks.finish_through(*offset)));
        }
        self.rotation.ledger.store().await?;
        // The ledger passes over a partition that has moved, but this caller wants to know.
        for (progress, _) in self.uncommitted.values() {
            lost = lost.and(progress.store().await);
        }
        self.uncommitted.clear();
        lost
    }

    /// Goes on after [`Error::PolicyChanged`], from the stored offsets and with the group's current filter.
    pub fn rejoin(&mut self) {
        self.rotation.rejoin();
        self.uncommitted.clear();
    }

    /// Stores what is done, unless that waits for a [`commit`](Self::commit), and leaves the group.
    ///
    /// # Errors
    ///
    /// Fails if the progress can't be stored. Those records come again.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future drops the consumer, which does the same in the background.
    pub async fn close(mut self) -> Result<()> {
        self.member.close(&self.rotation).await
    }

    /// Returns the batch if its next record may be handed out. Otherwise it takes one step towards that.
    async fn advance(&mut self) -> Result<Option<Batch>> {
        if let Some(instant) = self.rests_until {
            sleep_until(instant).await;
            self.rests_until = None;
        }
        self.member.follow(&mut self.rotation).await?;
        self.batch = self.batch.take().and_then(Batch::rest);
        self.committer.store_due(self.batch.is_none()).await?;
        match &self.batch {
            None => self.read().await?,
            Some(batch) if !batch.progress.is_held() => {}
            Some(_) if self.member.has_time_for_record() => return Ok(self.batch.take()),
            Some(_) => self.rotation.link.wake.notified().await,
        }
        Ok(None)
    }

    async fn read(&mut self) -> Result<()> {
        // Only the application can commit, and it runs only when this call returns. So a pause could last for ever.
        if let Some(full) = self.rotation.partitions().find(|partition| partition.progress.is_full())
            && full.progress.is_held()
        {
            let detail = format!(
                "Partition {} has {} batches that aren't committed, which is the limit. A batch may be \
                 one record. Call commit() more often.",
                full.id(),
                self.rotation.link.open_pages_max
            );
            return Err(Error::refusal(ErrorCode::TooLarge, detail));
        }
        self.rotation.await_records();
        match self.rotation.step(|| true).await? {
            Step::Records(progress, records) => self.batch = Batch::new(progress, records.into_iter()),
            Step::Stuck(progress, error) => self.stuck.note(&progress, error, &self.rotation)?,
            Step::Setback { .. } | Step::Nothing => {}
        }
        Ok(())
    }
}

impl Drop for Consumer {
    fn drop(&mut self) {
        self.rotation.ledger.store_soon();
    }
}

/// The record that a [`Consumer`] has in hand. It dereferences to the [`Record`].
///
/// If it is dropped without [`done`](Self::done), the consumer delivers the same record again. It warns at
/// the tenth time in a row. The compiler warns of a delivery that isn't used at all:
///
/// ```compile_fail
/// #![deny(unused_must_use)]
/// async fn stall(mut consumer: winnow_client::Consumer) -> winnow_client::Result<()> {
///     loop {
///         consumer.next().await?;
///     }
/// }
/// ```
#[derive(Debug)]
#[must_use = "the record comes again unless you call done()"]
pub struct Delivery<'a> {
    batch: &'a mut Batch,
    committer: &'a mut Committer,
    uncommitted: &'a mut Uncommitted,
}

impl Delivery<'_> {
    /// Says that the record is handled. The consumer stores that as its [`Commit`] mode says.
    ///
    /// If the member has lost the partition meanwhile, nothing is stored, and the next holder gets the record again.
    pub fn done(self) {
        let Batch { progress, current, is_current_done, later, .. } = self.batch;
        *is_current_done = true;
        if self.committer.mode == Commit::Manual {
            self.uncommitted.insert(progress.partition, (progress.clone(), current.offset));
        } else if progress.finish(|acks| acks.finish(current.offset)).is_ok() {
            self.committer.note_done(later.len() == 0);
        }
    }
}

impl Deref for Delivery<'_> {
    type Target = Record;

    fn deref(&self) -> &Record {
        &self.batch.current
    }
}
