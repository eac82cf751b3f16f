//! The records that a scan brings or names.

use std::fmt;
use std::time::SystemTime;

use serde::Serialize;
use serde_json::Value;

use crate::msgpack::{begin_array, pack};
use crate::record::{GivenHeader, HeaderValue};
use crate::wire::{Binary, Body, instant_of};

/// A part of a partition: a list of records, stored bytes, or a file in a store.
#[derive(Clone)]
#[must_use]
pub struct Segment {
    members: Body,
    aborted: Vec<Value>,
    records: Option<Vec<ListedRecord>>,
    bytes: Option<Binary>,
}

impl Segment {
    /// Takes the records themselves, in the order of their offsets. Any broker can use this form.
    pub fn records(records: impl IntoIterator<Item = SegmentRecord>) -> Self {
        Self { records: Some(Vec::from_iter(records.into_iter().map(|record| record.0))), ..Self::new() }
    }

    /// Takes records as a log stores them, such as the batches of Kafka's Fetch reply.
    pub fn bytes(stored: impl AsRef<[u8]>) -> Self {
        Self { bytes: Some(Binary(stored.as_ref().to_vec())), ..Self::new() }
    }

    /// Names a file that the service reads itself. `path` is relative to the store, and separated by `/`.
    pub fn in_store(store: impl Into<String>, path: impl Into<String>) -> Self {
        Self::new().with("store", store.into()).with("path", path.into())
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

    fn new() -> Self {
        Self { members: Body::new(), aborted: Vec::new(), records: None, bytes: None }
    }

    fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.members.set(name, value);
        self
    }

    pub(crate) fn pack_all(segments: Vec<Self>) -> Vec<u8> {
        let mut packed = Vec::new();
        begin_array(&mut packed, segments.len());
        for Self { members, aborted, records, bytes } in segments {
            let members = members.with("aborted", Some(aborted).filter(|aborted| !aborted.is_empty()));
            if let Some(records) = records {
                members.pack(&mut packed, Some("records"));
                pack(&mut packed, &records);
            } else if let Some(bytes) = bytes {
                members.pack(&mut packed, Some("bytes"));
                pack(&mut packed, &bytes);
            } else {
                members.pack(&mut packed, None);
            }
        }
        packed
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
pub struct SegmentRecord(ListedRecord);

#[derive(Debug, Clone, Default, Serialize)]
struct ListedRecord {
    offset: u64,
    payload: Option<Binary>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<Binary>,
    #[serde(skip_serializing_if = "Option::is_none")]
    timestamp: Option<u64>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    headers: Vec<GivenHeader>,
}

impl SegmentRecord {
    /// Takes any payload, also an empty one. Offsets must rise and stay below 2^53, and may have gaps.
    pub fn new(offset: u64, payload: impl AsRef<[u8]>) -> Self {
        Self(ListedRecord { offset, payload: Some(Binary(payload.as_ref().to_vec())), ..Default::default() })
    }

    /// Makes a record without a payload.
    pub fn tombstone(offset: u64) -> Self {
        Self(ListedRecord { offset, ..Default::default() })
    }

    /// Sets the record's key.
    pub fn key(mut self, key: impl AsRef<[u8]>) -> Self {
        self.0.key = Some(Binary(key.as_ref().to_vec()));
        self
    }

    /// Sets the record's time, to the microsecond.
    pub fn time(mut self, time: SystemTime) -> Self {
        self.0.timestamp = instant_of(time)["timestamp"].as_u64();
        self
    }

    /// Adds a header. A key may repeat.
    pub fn header(mut self, key: impl AsRef<[u8]>, value: HeaderValue) -> Self {
        self.0.headers.push(GivenHeader::new(key.as_ref(), value));
        self
    }
}
