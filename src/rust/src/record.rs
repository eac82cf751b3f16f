//! A record as a scan, a reader or a consumer gives it: with its stored bytes.

use serde::{Deserialize, Serialize};

use crate::payload::{PayloadError, PayloadKind, parse};
use crate::wire::{Binary, Exact, Scalar, base64_of, present};

const RAW_KEY_KIND: u8 = 1;
const TEXT_KEY_KIND: u8 = 2;

/// A record of a group or a scan, with its stored bytes.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Record {
    /// The partition that holds it.
    pub partition: u32,
    /// Its place in the partition.
    pub offset: u64,
    /// Microseconds since 1970, or 0 if the log has no times.
    pub timestamp: u64,
    /// Kafka's key.
    pub key: Option<Vec<u8>>,
    /// `None` for a tombstone.
    pub payload: Option<Vec<u8>>,
    /// In stored order, with repeats.
    pub headers: Vec<Header>,
    /// The stored bytes of the headers, if they couldn't be parsed.
    pub header_block: Option<Vec<u8>>,
    /// Iggy's id of the record.
    pub id: Option<u128>,
    /// Why the filter couldn't evaluate the record, if a `pass` policy delivered it anyway.
    pub unevaluated: Option<String>,
}

impl Record {
    /// Parses the payload. If it isn't JSON, the error says what it is.
    ///
    /// A tombstone reads as `null`, so ask for an `Option<T>` if the topic has any. Numbers are parsed from their own
    /// digits, and a [`RawValue`](serde_json::value::RawValue) keeps them as text.
    pub fn json<'a, T: Deserialize<'a>>(&'a self) -> Result<T, PayloadError> {
        parse(self.payload.as_deref(), self.partition, self.offset)
    }

    /// Tells from the payload's bytes what it is.
    pub fn payload_kind(&self) -> PayloadKind {
        PayloadKind::of(self.payload.as_deref())
    }

    /// Returns the value of the first header with this key.
    pub fn header(&self, key: impl AsRef<[u8]>) -> Option<&HeaderValue> {
        first_header(&self.headers, key.as_ref())
    }
}

pub(crate) fn first_header<'a>(headers: &'a [Header], key: &[u8]) -> Option<&'a HeaderValue> {
    headers.iter().find(|header| header.key == key).map(|header| &header.value)
}

/// A header of a record.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(try_from = "WireHeader")]
#[non_exhaustive]
pub struct Header {
    /// UTF-8, unless the producer wrote other bytes.
    pub key: Vec<u8>,
    /// The value, with the type that the log has for it.
    pub value: HeaderValue,
}

/// The value of a [`Header`].
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum HeaderValue {
    /// A Kafka header without a value.
    Null,
    /// A boolean.
    Bool(bool),
    /// A signed integer.
    Int(i64),
    /// An unsigned integer.
    Uint(u64),
    /// A float, which may be infinite or NaN.
    Float(f64),
    /// A string.
    Text(String),
    /// Bytes without a type, as in every header of Kafka.
    Bytes(Vec<u8>),
}

impl HeaderValue {
    /// Returns a string, or bytes that are UTF-8.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            Self::Bytes(bytes) => str::from_utf8(bytes).ok(),
            _ => None,
        }
    }
}

/// A record of a page.
#[derive(Debug, Deserialize)]
pub(crate) struct WireRecord {
    pub(crate) offset: u64,
    timestamp: Exact<u64>,
    key: Option<Binary>,
    #[serde(default, deserialize_with = "present")]
    payload: Option<Option<Binary>>,
    #[serde(default)]
    headers: Vec<Header>,
    header_block: Option<Binary>,
    id: Option<Exact<u128>>,
}

impl WireRecord {
    /// Returns `None` if a payload was asked for and is missing: a record that merely lacks the member is no tombstone.
    pub(crate) fn into_record(self, partition: u32, unevaluated: Option<String>, has_payload: bool) -> Option<Record> {
        let payload = self.payload.or((!has_payload).then_some(Some(Binary(Vec::new()))))?;
        Some(Record {
            partition,
            offset: self.offset,
            timestamp: self.timestamp.0,
            key: self.key.map(|key| key.0),
            payload: payload.map(|payload| payload.0),
            headers: self.headers,
            header_block: self.header_block.map(|block| block.0),
            id: self.id.map(|id| id.0),
            unevaluated,
        })
    }
}

/// A header as a request has it.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct GivenHeader {
    key: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    key_kind: Option<u8>,
    value: Option<GivenValue>,
}

#[derive(Debug, Clone, Serialize)]
#[serde(tag = "kind", content = "value", rename_all = "lowercase")]
enum GivenValue {
    Bool(bool),
    Int(i64),
    Uint(u64),
    Float(f64),
    #[serde(rename = "float")]
    NamedFloat(String),
    String(String),
    Raw(Binary),
}

impl GivenHeader {
    pub(crate) fn new(key: &[u8], value: HeaderValue) -> Self {
        let value = match value {
            HeaderValue::Null => None,
            HeaderValue::Bool(value) => Some(GivenValue::Bool(value)),
            HeaderValue::Int(number) => Some(GivenValue::Int(number)),
            HeaderValue::Uint(number) => Some(GivenValue::Uint(number)),
            HeaderValue::Float(number) if number.is_finite() => Some(GivenValue::Float(number)),
            HeaderValue::Float(number) => Some(GivenValue::NamedFloat(number.to_string().replace("inf", "Infinity"))),
            HeaderValue::Text(text) => Some(GivenValue::String(text)),
            HeaderValue::Bytes(bytes) => Some(GivenValue::Raw(Binary(bytes))),
        };
        match str::from_utf8(key) {
            Ok(key) => Self { key: key.to_owned(), key_kind: None, value },
            Err(_) => Self { key: base64_of(key), key_kind: Some(RAW_KEY_KIND), value },
        }
    }
}

#[derive(Deserialize)]
struct WireHeader {
    key: Scalar,
    key_kind: u8,
    value: Option<WireValue>,
}

#[derive(Deserialize)]
struct WireValue {
    kind: String,
    value: Scalar,
}

impl TryFrom<WireHeader> for Header {
    type Error = &'static str;

    fn try_from(WireHeader { key, key_kind, value }: WireHeader) -> Result<Self, Self::Error> {
        let key = if key_kind == TEXT_KEY_KIND { key.into_text().map(String::into_bytes) } else { key.into_bytes() };
        let value = value.map_or(Some(HeaderValue::Null), WireValue::read);
        key.zip(value).map(|(key, value)| Self { key, value }).ok_or("a header doesn't fit its kind")
    }
}

impl WireValue {
    fn read(self) -> Option<HeaderValue> {
        match self.kind.as_str() {
            "bool" => self.value.parse().map(HeaderValue::Bool),
            "int" => self.value.parse().map(HeaderValue::Int),
            "uint" => self.value.parse().map(HeaderValue::Uint),
            "float" => self.value.parse().map(HeaderValue::Float),
            "string" => self.value.into_text().map(HeaderValue::Text),
            "raw" => self.value.into_bytes().map(HeaderValue::Bytes),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(members: &str) -> Option<Record> {
        let json = format!(r#"{{"offset":1,"timestamp":"18446744073709551615"{members}}}"#);
        serde_json::from_str::<WireRecord>(&json).ok()?.into_record(0, None, true)
    }

    fn header(kind: &str, value: &str) -> Option<HeaderValue> {
        let header = format!(r#"{{"key":"/w==","key_kind":1,"value":{{"kind":"{kind}","value":{value}}}}}"#);
        record(&format!(r#","payload":"","headers":[{header}]"#))?.header([255]).cloned()
    }

    #[test]
    fn long_numbers_stay_exact() {
        let record = record(r#","payload":"","id":"340282366920938463463374607431768211455""#).unwrap();
        assert_eq!((record.timestamp, record.id), (u64::MAX, Some(u128::MAX)));
        assert_eq!(header("uint", r#""18446744073709551615""#), Some(HeaderValue::Uint(u64::MAX)));
        assert_eq!(header("float", r#""-Infinity""#), Some(HeaderValue::Float(f64::NEG_INFINITY)));
    }

    #[test]
    fn only_a_null_payload_is_a_tombstone() {
        assert_eq!(record(r#","payload":null"#).unwrap().payload_kind(), PayloadKind::Tombstone);
        assert_eq!(record(r#","payload":"""#).unwrap().payload_kind(), PayloadKind::Empty);
        assert!(record("").is_none());
    }

    #[test]
    fn a_header_that_does_not_fit_its_kind_is_an_error() {
        assert_eq!([header("uint", "-1"), header("raw", r#""?""#), header("string", "1")], [None, None, None]);
    }
}
