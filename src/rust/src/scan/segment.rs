//! The records that a scan brings or names.

use std::fmt;
use std::time::SystemTime;

use serde_json::Value;

use crate::record::{HeaderValue, wire_header};
use crate::wire::{Body, base64_of, instant_of};

/// A part of a partition: a list of records, stored bytes, or a file in a store.
#[derive(Clone)]
#[must_use]
pub struct Segment {
    members: Body,
    aborted: Vec<Value>,
}

impl Segment {
    /// Takes the records themselves, in the order of their offsets. Any broker can use this form.
    pub fn records(records: impl IntoIterator<Item = SegmentRecord>) -> Self {
        Self::new("records", Vec::from_iter(records.into_iter().map(SegmentRecord::into_json)))
    }

    /// Takes records as a log stores them, such as the batches of Kafka's Fetch reply.
    pub fn bytes(stored: impl AsRef<[u8]>) -> Self {
        Self::new("bytes", base64_of(stored.as_ref()))
    }

    /// Names a file that the service reads itself. `path` is relative to the store, and separated by `/`.
    pub fn in_store(store: impl Into<String>, path: impl Into<String>) -> Self {
        Self::new("store", store.into()).with("path", path.into())
    }

    /// Says how the bytes or the file are laid out. By default their first bytes tell it.
    pub fn format(self, format: SegmentFormat) -> Self {
        self.with("format", format.as_str())
    }

    /// Sets the offset of the first line of [`SegmentFormat::Ndjson`].
    pub fn base_offset(self, offset: u64) -> Self {
        self.with("base_offset", offset)
    }

    /// Hides the records above this offset.
    pub fn last_offset(self, offset: u64) -> Self {
        self.with("last_offset", offset)
    }

    /// Names the log's first retained offset. A scan that starts below it gets `skipped_offsets`.
    pub fn log_start(self, offset: u64) -> Self {
        self.with("log_start", offset)
    }

    /// Pass false if the segment may end inside a record. That is the default in a store.
    pub fn sealed(self, is_sealed: bool) -> Self {
        self.with("sealed", is_sealed)
    }

    /// By default, every checksum other than 0 is verified. With true, a Kafka CRC of 0 is damage too.
    pub fn verify_checksums(self, verifies: bool) -> Self {
        self.with("verify_checksums", verifies)
    }

    /// Adds an aborted transaction of Kafka. Only a file needs `last_offset`, which is that of the marker.
    pub fn aborted(mut self, producer_id: u64, first_offset: u64, last_offset: Option<u64>) -> Self {
        let transaction = Body::new().with("producer_id", producer_id).with("first_offset", first_offset);
        self.aborted.push(transaction.with("last_offset", last_offset).into());
        self
    }

    fn new(name: &str, value: impl Into<Value>) -> Self {
        Self { members: Body::new().with(name, value), aborted: Vec::new() }
    }

    fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.members.set(name, value);
        self
    }

    pub(crate) fn into_json(self) -> Value {
        self.members.with("aborted", Some(self.aborted).filter(|aborted| !aborted.is_empty())).into()
    }
}

/// Shows no records, which may be megabytes.
impl fmt::Debug for Segment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Segment").finish_non_exhaustive()
    }
}

/// How the bytes of a [`Segment`] are laid out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum SegmentFormat {
    /// Kafka's record batches.
    Kafka,
    /// Iggy's stored messages.
    Iggy,
    /// Iggy's stored batches.
    IggyBatch,
    /// The body of Iggy's reply to a poll.
    IggyPolled,
    /// JSON lines. Their offsets are counted from the lines that aren't blank.
    Ndjson,
}

impl SegmentFormat {
    fn as_str(self) -> &'static str {
        match self {
            Self::Kafka => "kafka",
            Self::Iggy => "iggy",
            Self::IggyBatch => "iggy_batch",
            Self::IggyPolled => "iggy_polled",
            Self::Ndjson => "ndjson",
        }
    }
}

/// A record for [`Segment::records`].
#[derive(Debug, Clone)]
#[must_use]
pub struct SegmentRecord {
    members: Body,
    headers: Vec<Value>,
}

impl SegmentRecord {
    /// Takes any payload, also an empty one. Offsets must rise and stay below 2^53, and may have gaps.
    pub fn new(offset: u64, payload: impl AsRef<[u8]>) -> Self {
        let mut record = Self::tombstone(offset);
        record.members.set("payload", base64_of(payload.as_ref()));
        record
    }

    /// Makes a record without a payload.
    pub fn tombstone(offset: u64) -> Self {
        Self { members: Body::new().with("offset", offset).with_nullable("payload", Value::Null), headers: Vec::new() }
    }

    /// Sets the record's key.
    pub fn key(mut self, key: impl AsRef<[u8]>) -> Self {
        self.members.set("key", base64_of(key.as_ref()));
        self
    }

    /// Sets the record's time, to the microsecond.
    pub fn time(mut self, time: SystemTime) -> Self {
        self.members.set("timestamp", instant_of(time)["timestamp"].take());
        self
    }

    /// Adds a header. A key may repeat.
    pub fn header(mut self, key: impl AsRef<[u8]>, value: HeaderValue) -> Self {
        self.headers.push(wire_header(key.as_ref(), value));
        self
    }

    fn into_json(self) -> Value {
        self.members.with("headers", Some(self.headers).filter(|headers| !headers.is_empty())).into()
    }
}
