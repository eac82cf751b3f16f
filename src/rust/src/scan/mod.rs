//! Scans one partition in one request, with the caller's segments or with those of a broker or store.

mod outcome;
pub(crate) mod page;
mod pages;
mod segment;
mod sparse;

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use serde_json::{Value, json};

pub use self::outcome::{FilterEnd, ScanCounts, ScanFault, ScanIncomplete, ScanPosition, Stop};
pub use self::page::{ScanPage, ScanPolicy};
pub use self::pages::Pages;
pub use self::segment::{Segment, SegmentFormat, SegmentRecord};
pub use self::sparse::{FilterMatches, LeftOutRecord, SparseScanResult};
use crate::address::Isolation;
use crate::connection::Connection;
use crate::error::Result;
use crate::filter::Filter;
use crate::reading::Start;
use crate::wire::{Body, instant_of, path_of};

/// What a page has of each match.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReplyForm {
    /// The whole record.
    #[default]
    Records,
    /// All but its payload, which is then empty or a tombstone.
    Headers,
    /// Only its offset.
    Offsets,
    /// Nothing. The page only counts it.
    Count,
}

impl ReplyForm {
    fn as_str(self) -> &'static str {
        match self {
            Self::Records => "records",
            Self::Headers => "headers",
            Self::Offsets => "offsets",
            Self::Count => "count",
        }
    }
}

/// A filter of a [`Scan`] that has its own start, or that is saved. A `&Filter` converts into one.
#[derive(Debug, Clone)]
#[must_use]
pub struct ScanFilter(Body);

impl ScanFilter {
    /// Sends this filter with the scan.
    pub fn new(filter: &Filter) -> Self {
        Self(filter.members())
    }

    /// Uses the filter of this group of the topic. A group without one gets every record.
    pub fn group(name: impl Into<String>) -> Self {
        Self(Body::new().with("group", name.into()))
    }

    /// Uses a revision of a saved filter.
    pub fn revision(filter_id: u32, revision: u32) -> Self {
        Self(Body::new().with("revision", json!({ "filter_id": filter_id, "revision": revision })))
    }

    /// Begins here, in place of the scan's start.
    pub fn start(self, start: Start) -> Self {
        Self(self.0.with("start", start.to_json()))
    }

    /// Goes on after an earlier page of this filter.
    pub fn continuation(self, continuation: impl Into<String>) -> Self {
        Self(self.0.with("start", json!({ "continue": continuation.into() })))
    }
}

impl From<&Filter> for ScanFilter {
    fn from(filter: &Filter) -> Self {
        Self::new(filter)
    }
}

/// The options of a scan. Give it a [`filter`](Self::filter), and run it with [`pages`](Self::pages) or
/// [`sparse`](Self::sparse).
///
/// The budgets count for each filter, and the service lowers them to its caps.
#[derive(Clone)]
#[must_use = "a scan does nothing until it is run"]
pub struct Scan {
    connection: Arc<Connection>,
    stream: String,
    topic: String,
    partition: u32,
    generation: String,
    body: Body,
    filters: Vec<(String, ScanFilter)>,
    /// The default depends on how the scan is run.
    reply: Option<ReplyForm>,
    shard: Option<String>,
    is_partial: bool,
}

impl Scan {
    /// `place` says where the records are.
    pub(crate) fn new(connection: Arc<Connection>, stream: String, topic: String, partition: u32, place: Body) -> Self {
        let body = place.with("v", 1).with("pages", 0);
        let (generation, filters, reply, shard, is_partial) = Default::default();
        Self { connection, stream, topic, partition, generation, body, filters, reply, shard, is_partial }
    }

    /// Adds a filter, whose pages have this id. All filters run in one pass.
    pub fn filter(mut self, id: impl Into<String>, filter: impl Into<ScanFilter>) -> Self {
        self.filters.push((id.into(), filter.into()));
        self
    }

    /// Begins here, in place of the first record. [`Start::Next`] is only for groups.
    pub fn start(self, start: Start) -> Self {
        self.option("start", start.to_json())
    }

    /// Goes on after a page of an earlier scan. With several filters, use [`ScanFilter::continuation`].
    pub fn continuation(self, continuation: impl Into<String>) -> Self {
        self.option("start", json!({ "continue": continuation.into() }))
    }

    /// Stops before the first record of this time or later.
    pub fn until(self, time: SystemTime) -> Self {
        self.option("until", instant_of(time))
    }

    /// Chooses what a page has of each match.
    pub fn reply(mut self, reply: ReplyForm) -> Self {
        self.reply = Some(reply);
        self
    }

    /// Gives no error if a budget or a shutdown stops a filter. Read [`Pages::is_complete`] or [`Pages::ends`] then.
    pub fn partial(mut self) -> Self {
        self.is_partial = true;
        self
    }

    /// Counts this scan toward another shard than the client's.
    pub fn shard(mut self, shard: impl Into<String>) -> Self {
        self.shard = Some(shard.into());
        self
    }

    /// Names this life of the log. Change it after a purge, so that older continuations are refused.
    pub fn generation(mut self, generation: impl Into<String>) -> Self {
        self.generation = generation.into();
        self
    }

    /// Chooses which records of transactions are read.
    pub fn isolation(self, isolation: Isolation) -> Self {
        self.option("isolation", isolation.as_str())
    }

    /// Sets the most matches of a page. The default is 100.
    pub fn count(self, records: u32) -> Self {
        self.option("count", records)
    }

    /// Sets the most pages. The default is 0, which leaves it to the other budgets.
    pub fn max_pages(self, pages: u32) -> Self {
        self.option("pages", pages)
    }

    /// Sets the most stored bytes of a page. The default is 1 MiB.
    pub fn max_reply_bytes(self, bytes: u64) -> Self {
        self.option("max_reply_bytes", bytes)
    }

    /// Gives a record over `max_reply_bytes` a page to itself.
    pub fn large_records(self, large_records: bool) -> Self {
        self.option("large_records", large_records)
    }

    /// Sets the most records to examine. The default is 100,000.
    pub fn max_examined(self, records: u64) -> Self {
        self.option("max_examined", records)
    }

    /// Sets the most stored bytes to examine. The default is 64 MiB.
    pub fn max_examined_bytes(self, bytes: u64) -> Self {
        self.option("max_examined_bytes", bytes)
    }

    /// Sets how long the service works on the scan, from its arrival. The default is 10 s.
    pub fn deadline(self, time: Duration) -> Self {
        self.option("deadline_ms", millis_of(time).max(1))
    }

    /// Waits so long for a new record at the end of a store's or a broker's partition, up to 20 s.
    pub fn wait(self, time: Duration) -> Self {
        self.option("wait_ms", millis_of(time))
    }

    /// Sets another member of the request, such as `("diagnostic", true)`, `schemas` or `registry`.
    ///
    /// The service refuses a member that it doesn't know.
    pub fn option(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.body.set(name, value);
        self
    }

    /// Returns the pages of all filters. Nothing is sent until the first one is asked for.
    pub fn pages(self) -> Pages {
        Pages::new(self)
    }

    /// Runs many filters over the caller's segments, such as those of all subscribers, and returns one result.
    ///
    /// The reply grows with the matches and not with the filters. It has only [offsets](ReplyForm::Offsets), unless
    /// [`reply`](Self::reply) asks for another form. A filter that is refused or stops early is no error, so that the
    /// other filters still deliver. Temporary failures are retried.
    pub async fn sparse(mut self) -> Result<SparseScanResult> {
        self.reply.get_or_insert(ReplyForm::Offsets);
        sparse::run(&self).await
    }

    /// Logs a fact about a filter, at most once a minute for each reason and topic.
    fn tell(&self, id: &str, reason: &str, text: &str) {
        self.connection.notices.scan(&format!("{}/{}", self.stream, self.topic), self.partition, id, reason, text);
    }

    fn request(&self) -> Body {
        let entries = self.filters.iter().map(|(id, filter)| Value::from(filter.0.clone().with("id", id.as_str())));
        (Body::new().with("min_catalog_position", self.bound_at()).and(self.body.clone()))
            .with("source", json!({ "stream": self.stream, "topic": self.topic, "generation": self.generation }))
            .with("partition_id", self.partition)
            .with("filters", Vec::from_iter(entries))
            .with("reply", self.reply.unwrap_or_default().as_str())
    }

    /// Returns the catalog position at which this client last gave one of the scan's groups a filter.
    fn bound_at(&self) -> Option<u64> {
        let groups = self.filters.iter().filter_map(|(_, filter)| filter.0.get("group")?.as_str());
        let paths = groups.filter_map(|group| path_of(&["groups", &self.stream, &self.topic, group]).ok());
        paths.filter_map(|path| self.connection.bound_at().get(&path).copied()).max()
    }
}

/// Shows no records, which may be megabytes.
impl fmt::Debug for Scan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (f.debug_struct("Scan").field("stream", &self.stream).field("topic", &self.topic))
            .field("partition", &self.partition)
            .field("filters", &self.filters)
            .finish_non_exhaustive()
    }
}

fn millis_of(time: Duration) -> u64 {
    time.as_millis().try_into().unwrap_or(u64::MAX)
}
