//! A match of a search, which the service has decoded.

use serde::Deserialize;
use serde_json::value::RawValue;

use crate::error::{Error, Result};
use crate::payload::{PayloadError, PayloadKind, parse};
use crate::record::{Header, HeaderValue, first_header};
use crate::wire::{Binary, Exact, present};

/// A record that a search has found. Avro, Protobuf and CBOR come decoded, as JSON.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Match {
    /// The topic that holds it.
    pub topic: String,
    /// The partition that holds it.
    pub partition: u32,
    /// Its place in the partition.
    pub offset: u64,
    /// Microseconds since 1970, or 0 if the log has no times.
    pub timestamp: u64,
    /// Kafka's key.
    pub key: Option<Vec<u8>>,
    /// The decoded key, if it is a JSON object, names its schema or has a window.
    pub key_value: Option<Box<RawValue>>,
    /// In stored order, with repeats.
    pub headers: Vec<Header>,
    /// The stored bytes of the headers, if they couldn't be parsed.
    pub header_block: Option<Vec<u8>>,
    /// Iggy's id of the record.
    pub id: Option<u128>,
    /// The full name of the payload's Avro or Protobuf type.
    pub schema: Option<String>,
    /// The schema that the record names.
    pub schema_id: Option<u32>,
    /// The payload, or the values that were selected.
    pub content: Content,
}

/// What a [`Match`] has of its payload. A [`RawValue`] keeps every digit of its numbers.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Content {
    /// The payload as JSON.
    Json(Box<RawValue>),
    /// The stored bytes of a payload that the service couldn't decode.
    Undecoded(Vec<u8>),
    /// No payload, which marks the record's key as deleted.
    Tombstone,
    /// The result of [`Search::select`](crate::Search::select).
    #[non_exhaustive]
    Selected {
        /// An object with the value at each path. A missing value is absent.
        values: Box<RawValue>,
        /// True if the payload's values are missing because it doesn't decode.
        is_undecoded: bool,
    },
}

impl Match {
    /// Parses the payload, or the object of the selected values. If it isn't JSON, the error says what it is.
    ///
    /// A tombstone reads as `null`, so ask for an `Option<T>` if the topic has any.
    pub fn json<'a, T: Deserialize<'a>>(&'a self) -> Result<T, PayloadError> {
        parse(self.bytes(), self.partition, self.offset)
    }

    /// Tells what [`json`](Self::json) would be given.
    pub fn payload_kind(&self) -> PayloadKind {
        PayloadKind::of(self.bytes())
    }

    /// Returns the value of the first header with this key.
    pub fn header(&self, key: impl AsRef<[u8]>) -> Option<&HeaderValue> {
        first_header(&self.headers, key.as_ref())
    }

    fn bytes(&self) -> Option<&[u8]> {
        match &self.content {
            Content::Json(json) | Content::Selected { values: json, .. } => Some(json.get().as_bytes()),
            Content::Undecoded(bytes) => Some(bytes),
            Content::Tombstone => None,
        }
    }
}

/// A `record` frame.
#[derive(Deserialize)]
pub(super) struct WireMatch {
    topic: Option<String>,
    partition: u32,
    offset: u64,
    timestamp: Option<Exact<u64>>,
    key: Option<Binary>,
    key_text: Option<String>,
    key_value: Option<Box<RawValue>>,
    #[serde(default)]
    headers: Vec<Header>,
    header_block: Option<Binary>,
    id: Option<Exact<u128>>,
    schema: Option<String>,
    schema_id: Option<u32>,
    #[serde(default, deserialize_with = "present")]
    payload: Option<Box<RawValue>>,
    payload_base64: Option<Binary>,
    #[serde(default)]
    payload_bytes: u64,
    values: Option<Box<RawValue>>,
    #[serde(default)]
    is_undecoded: bool,
}

impl WireMatch {
    pub(super) fn into_match(self, topic: &str) -> Result<Match> {
        let content = match (self.values, self.payload, self.payload_base64) {
            (Some(values), ..) => Content::Selected { values, is_undecoded: self.is_undecoded },
            // The JSON text `null` has four bytes.
            (_, Some(json), _) if json.get() == "null" && self.payload_bytes == 0 => Content::Tombstone,
            (_, Some(json), _) => Content::Json(json),
            (.., Some(bytes)) => Content::Undecoded(bytes.0),
            _ => return Err(Error::Reply(format!("The match at offset {} came without its payload.", self.offset))),
        };
        Ok(Match {
            topic: self.topic.unwrap_or_else(|| topic.to_owned()),
            partition: self.partition,
            offset: self.offset,
            timestamp: self.timestamp.map_or(0, |timestamp| timestamp.0),
            key: self.key.map(|key| key.0).or(self.key_text.map(String::into_bytes)),
            key_value: self.key_value,
            headers: self.headers,
            header_block: self.header_block.map(|block| block.0),
            id: self.id.map(|id| id.0),
            schema: self.schema,
            schema_id: self.schema_id,
            content,
        })
    }
}
