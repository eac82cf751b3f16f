//! The builders of consumers and readers. They check their options, and do no I/O.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use super::commit::Commit;
use super::consumer::Consumer;
use super::cursor::Start;
use super::fence::{Fence, PolicyChange};
use super::link::Link;
use super::member::Member;
use super::membership::{HandOver, MemberOptions};
use super::reader::Reader;
use super::rotation::Rotation;
use super::stuck::StuckPartition;
use crate::error::{Error, Result};
use crate::group::Group;
use crate::wire::Body;

// The service's default and range.
const LEASE_DEFAULT: Duration = Duration::from_secs(10);
const LEASE_RANGE: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(300);
/// Enough for any work in parallel, yet one forgotten record can't take up ever more memory.
const UNACKED_PAGES_DEFAULT: usize = 1024;

impl Group {
    /// Prepares a [`Consumer`], which hands out one record at a time and stores its progress by itself.
    pub fn consumer(&self) -> ConsumerBuilder {
        ConsumerBuilder {
            reading: ReadingOptions::new(self, None),
            commit: Commit::default(),
            on_partition_error: None,
        }
    }

    /// Prepares a [`Reader`] of these partitions, whose records may be acknowledged in any order.
    ///
    /// To share the topic with other readers, write `reader([]).join()`.
    pub fn reader(&self, partitions: impl IntoIterator<Item = u32>) -> ReaderBuilder {
        ReaderBuilder { reading: ReadingOptions::new(self, Some(BTreeSet::from_iter(partitions))), joins: false }
    }
}

pub(super) struct Callback<T: ?Sized>(Arc<dyn Fn(&T) + Send + Sync>);

impl<T: ?Sized> Callback<T> {
    pub fn call(&self, argument: &T) {
        self.0(argument);
    }
}

impl<T: ?Sized> Clone for Callback<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<T: ?Sized> fmt::Debug for Callback<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Callback")
    }
}

#[derive(Debug, Clone)]
struct ReadingOptions {
    group: Group,
    partitions: Option<BTreeSet<u32>>,
    start: Start,
    auto_rejoin: Option<bool>,
    on_rejoin: Option<Callback<PolicyChange>>,
    requires_filter: bool,
    budgets: Body,
    max_unacked_pages: usize,
    lease: Option<Duration>,
    max_poll_interval: Option<Duration>,
    on_give_up: Option<Callback<[u32]>>,
}

impl ReadingOptions {
    fn new(group: &Group, partitions: Option<BTreeSet<u32>>) -> Self {
        Self {
            group: group.clone(),
            partitions,
            start: Start::Next,
            auto_rejoin: None,
            on_rejoin: None,
            requires_filter: false,
            budgets: Body::new().with("count", 100),
            max_unacked_pages: UNACKED_PAGES_DEFAULT,
            lease: None,
            max_poll_interval: None,
            on_give_up: None,
        }
    }

    fn member(&self, hand_over: HandOver) -> Result<Member> {
        let Self { max_poll_interval, .. } = *self;
        if self.partitions.is_some() {
            return match self.lease.or(max_poll_interval) {
                None => Ok(Member::new(None)),
                Some(_) => Err(Error::invalid(
                    "lease and max_poll_interval are for members: a consumer without partitions, or reader([]).join().",
                )),
            };
        }
        let lease = self.lease.unwrap_or(LEASE_DEFAULT);
        if !LEASE_RANGE.contains(&lease) {
            let (min, max) = LEASE_RANGE.into_inner();
            return Err(Error::invalid(format!("lease must be {min:?} to {max:?}, not {lease:?}.")));
        }
        if max_poll_interval == Some(Duration::ZERO) {
            return Err(Error::invalid("max_poll_interval must be above 0. Leave it out to have no limit."));
        }
        let on_give_up = self.on_give_up.clone();
        Ok(Member::new(Some(MemberOptions { hand_over, lease, max_poll_interval, on_give_up })))
    }

    fn into_rotation(self) -> Result<Rotation> {
        if self.partitions.as_ref().is_some_and(BTreeSet::is_empty) {
            return Err(Error::invalid(
                "partitions is empty. Name at least one, such as [0]. A reader can join() instead.",
            ));
        }
        if self.max_unacked_pages == 0 {
            return Err(Error::invalid("max_unacked_pages must be at least 1."));
        }
        let auto_rejoin = self.auto_rejoin.unwrap_or(self.start == Start::Next || self.on_rejoin.is_some());
        // A reader with its own position would ignore a reset, and then acknowledge past the records to repeat.
        if auto_rejoin && self.start != Start::Next {
            return Err(Error::invalid("auto_rejoin and on_rejoin need Start::Next. Leave out those, or start."));
        }
        if self.on_rejoin.is_some() && !auto_rejoin {
            return Err(Error::invalid("on_rejoin is never called with auto_rejoin(false). Leave out one of them."));
        }
        let fence = Fence::new(auto_rejoin, self.on_rejoin, self.requires_filter);
        let link = Link::new(self.group, self.budgets, self.max_unacked_pages)?;
        let mut rotation = Rotation::new(link, fence, self.start);
        self.partitions.into_iter().flatten().for_each(|id| rotation.open(id, None));
        Ok(rotation)
    }
}

/// The options that both builders have.
macro_rules! reading_options {
    () => {
        /// Chooses where each partition begins. Any start but [`Start::Next`] turns off `auto_rejoin`.
        ///
        /// A consumer needs `partitions` for it. For a reader that joins, it applies to the partitions that its first
        /// heartbeat gets. Later ones begin after the group's stored offset.
        pub fn start(mut self, start: Start) -> Self {
            self.reading.start = start;
            self
        }

        /// Sets how long a member may be silent before its partitions move: 1 to 300 s, and 10 s by default.
        pub fn lease(mut self, lease: Duration) -> Self {
            self.reading.lease = Some(lease);
            self
        }

        /// Makes a member give up its partitions when the program hasn't waited for a record for this long.
        ///
        /// What was finished until then is stored. A record in hand goes to its partition's next holder, and the next
        /// read joins again. By default there is no limit, so a program that hangs keeps its partitions.
        pub fn max_poll_interval(mut self, limit: Duration) -> Self {
            self.reading.max_poll_interval = Some(limit);
            self
        }

        /// Hears which partitions the member has given up, in place of a warning. It runs in a background task.
        pub fn on_give_up(mut self, callback: impl Fn(&[u32]) + Send + Sync + 'static) -> Self {
            self.reading.on_give_up = Some(Callback(Arc::new(callback)));
            self
        }

        /// Goes on after the stored offsets when the group's filter is changed or released, or the group is reset.
        /// That is the default. With `false`, reading fails with [`Error::PolicyChanged`] until you call `rejoin`.
        pub fn auto_rejoin(mut self, auto_rejoin: bool) -> Self {
            self.reading.auto_rejoin = Some(auto_rejoin);
            self
        }

        /// Hears of such a change before its first record, in place of a warning.
        pub fn on_rejoin(mut self, callback: impl Fn(&PolicyChange) + Send + Sync + 'static) -> Self {
            self.reading.on_rejoin = Some(Callback(Arc::new(callback)));
            self
        }

        /// Fails with [`Error::PolicyChanged`] instead of reading a group that has no filter.
        pub fn require_filter(mut self, require_filter: bool) -> Self {
            self.reading.requires_filter = require_filter;
            self
        }

        /// Sets the most records that one request returns. The default is 100.
        pub fn batch_length(mut self, records: u32) -> Self {
            self.reading.budgets.set("count", records);
            self
        }

        /// Sets the most records that the service examines for one request. Reading goes on with the next request.
        pub fn max_examined(mut self, records: u32) -> Self {
            self.reading.budgets.set("max_examined", records);
            self
        }

        /// Sets the most stored bytes that one request returns. If you set it, a larger record stops its partition.
        pub fn max_reply_bytes(mut self, bytes: u64) -> Self {
            self.reading.budgets.set("max_reply_bytes", bytes);
            self
        }

        /// Receives a larger record anyway, up to the service's payload limit.
        pub fn large_records(mut self, large_records: bool) -> Self {
            self.reading.budgets.set("large_records", large_records);
            self
        }
    };
}

/// The options of a [`Reader`]. [`Group::reader`] makes one.
#[derive(Debug, Clone)]
#[must_use]
pub struct ReaderBuilder {
    reading: ReadingOptions,
    joins: bool,
}

impl ReaderBuilder {
    /// Shares the topic with the group's other members, from the first read on. The reader must name no partitions.
    ///
    /// A partition that must move gives no more pages. It moves once its records are acknowledged, or else after one
    /// [`lease`](Self::lease). An acknowledgment then fails with [`Error::PartitionLost`].
    pub fn join(mut self) -> Self {
        self.joins = true;
        self
    }

    /// Pauses a partition at so many pages, counted from the oldest that isn't acknowledged. The default is 1,024.
    pub fn max_unacked_pages(mut self, pages: usize) -> Self {
        self.reading.max_unacked_pages = pages;
        self
    }

    reading_options!();

    /// Makes the reader. It sends nothing until it is asked for a page.
    ///
    /// # Errors
    ///
    /// [`Error::InvalidInput`] if it has neither partitions nor `join`, or an option is out of range or contradicts
    /// another.
    pub fn build(mut self) -> Result<Reader> {
        if self.joins && self.reading.partitions.take().is_some_and(|named| !named.is_empty()) {
            return Err(Error::invalid(
                "A reader that joins gets its partitions from the group. Use reader([]).join().",
            ));
        }
        let member = self.reading.member(HandOver::WhenDrained)?;
        Ok(Reader::new(self.reading.into_rotation()?, member))
    }
}

/// The options of a [`Consumer`]. [`Group::consumer`] makes one.
#[derive(Debug, Clone)]
#[must_use]
pub struct ConsumerBuilder {
    reading: ReadingOptions,
    commit: Commit,
    on_partition_error: Option<Callback<StuckPartition>>,
}

impl ConsumerBuilder {
    /// Reads these partitions. Without them, the consumer shares the topic with the group's other members.
    pub fn partitions(mut self, partitions: impl IntoIterator<Item = u32>) -> Self {
        self.reading.partitions = Some(BTreeSet::from_iter(partitions));
        self
    }

    /// Chooses when progress is stored.
    pub fn commit(mut self, commit: Commit) -> Self {
        self.commit = commit;
        self
    }

    /// Hears once of each error that stops a partition.
    ///
    /// Without it, a member warns. A consumer with [`partitions`](Self::partitions) returns the error once its other
    /// partitions are at their end, or after 30 s.
    pub fn on_partition_error(mut self, callback: impl Fn(&StuckPartition) + Send + Sync + 'static) -> Self {
        self.on_partition_error = Some(Callback(Arc::new(callback)));
        self
    }

    reading_options!();

    /// Makes the consumer. It sends nothing until it is asked for a record.
    ///
    /// # Errors
    ///
    /// [`Error::InvalidInput`] if an option is out of range, or the options contradict each other.
    pub fn build(self) -> Result<Consumer> {
        if matches!(self.commit, Commit::Every(0) | Commit::Interval(Duration::ZERO)) {
            return Err(Error::invalid(format!("Commit::{:?} must be above 0. Or use Commit::Each.", self.commit)));
        }
        if self.reading.start != Start::Next && self.reading.partitions.is_none() {
            return Err(Error::invalid("A consumer's start needs partitions. Name them, or reset the group instead."));
        }
        let member = self.reading.member(HandOver::BetweenRecords)?;
        Ok(Consumer::new(self.reading.into_rotation()?, self.commit, member, self.on_partition_error))
    }
}
