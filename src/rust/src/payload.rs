//! Parses a payload as JSON, and says what it looks like if that fails. All of Winnow's clients have the same rule.
//!
//! No message quotes the payload.

use std::fmt;
use std::sync::Arc;

use serde::Deserialize;

use crate::error::write_with_cause;
use serde::de::IgnoredAny;

/// How each format begins.
const COMPRESSIONS: [(&str, &[u8]); 8] = [
    ("gzip", b"\x1f\x8b\x08"),
    ("zlib", b"\x78\x01"),
    ("zlib", b"\x78\x5e"),
    ("zlib", b"\x78\x9c"),
    ("zlib", b"\x78\xda"),
    ("zstd", b"\x28\xb5\x2f\xfd"),
    ("lz4", b"\x04\x22\x4d\x18"),
    ("snappy", b"\x82SNAPPY\0"),
];
const JSON_SPACE: [char; 4] = [' ', '\t', '\r', '\n'];

/// What a payload is, as far as its bytes tell.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum PayloadKind {
    /// A JSON text.
    Json,
    /// No payload, which marks the record's key as deleted.
    Tombstone,
    /// A payload without bytes.
    Empty,
    /// A string that begins like JSON, but is malformed or cut off.
    BrokenJson,
    /// Any other text.
    Text,
    /// Avro, Protobuf or JSON behind Confluent's prefix.
    Confluent {
        /// The schema's id in the registry.
        schema_id: u32,
    },
    /// Avro, Protobuf or JSON in AWS Glue's frame.
    Glue {
        /// The UUID of the schema's version.
        schema_version: [u8; 16],
    },
    /// Bytes that the producer has compressed.
    Compressed {
        /// Such as `gzip` or `zstd`.
        format: &'static str,
    },
    /// Any other bytes.
    Bytes,
}

impl PayloadKind {
    pub(crate) fn of(payload: Option<&[u8]>) -> Self {
        let Some(payload) = payload else { return Self::Tombstone };
        match str::from_utf8(payload) {
            Ok("") => Self::Empty,
            Ok(text) if serde_json::from_str::<IgnoredAny>(text).is_ok() => Self::Json,
            // Of the control characters, text has only white space and the escape that begins a colour.
            Ok(text) if !text.contains(|c| matches!(c, '\0'..='\x08' | '\x0e'..='\x1a')) => Self::of_text(text),
            _ => Self::of_bytes(payload),
        }
    }

    /// JSON begins with an object, or with a list and the start of a value. So `[INFO] started` is text.
    fn of_text(text: &str) -> Self {
        let text = text.trim_start_matches(JSON_SPACE);
        let starts_value = |c| matches!(c, '[' | '{' | '"' | '-' | '0'..='9');
        let is_list =
            text.strip_prefix('[').is_some_and(|rest| rest.trim_start_matches(JSON_SPACE).starts_with(starts_value));
        if is_list || text.starts_with('{') { Self::BrokenJson } else { Self::Text }
    }

    fn of_bytes(payload: &[u8]) -> Self {
        let framed = match payload {
            // No registry gives out the id 0, and a small 64-bit number begins that way.
            [0, 0, 0, 0, 0, ..] => None,
            [0, rest @ ..] => rest.first_chunk().map(|&id| Self::Confluent { schema_id: u32::from_be_bytes(id) }),
            [3, 0 | 5, rest @ ..] => rest.first_chunk().map(|&schema_version| Self::Glue { schema_version }),
            _ => None,
        };
        let compression = COMPRESSIONS.iter().find(|(_, start)| payload.starts_with(start));
        framed.or(compression.map(|&(format, _)| Self::Compressed { format })).unwrap_or(Self::Bytes)
    }
}

/// A payload isn't JSON, or doesn't fit the type that was asked for. Its `source` is the parser's error.
#[derive(Clone)]
#[non_exhaustive]
pub struct PayloadError {
    /// The record's partition.
    pub partition: u32,
    /// The record's offset.
    pub offset: u64,
    /// What the payload is. With [`PayloadKind::Json`], the type doesn't fit it.
    pub kind: PayloadKind,
    cause: Arc<serde_json::Error>,
}

impl fmt::Display for PayloadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const FRAMED: &str = "looks like Avro, Protobuf or JSON";
        const DESERIALIZE: &str = "Decode the payload with that registry's deserializer. \
                                   A search decodes it for you, if the service has the registry.";

        write!(f, "Record {} of partition {} ", self.offset, self.partition)?;
        if self.kind != PayloadKind::Json {
            f.write_str("is not JSON. It ")?;
        }
        match self.kind {
            PayloadKind::Json => {
                write!(
                    f,
                    "is JSON, but doesn't fit the type at line {}, column {}.",
                    self.cause.line(),
                    self.cause.column()
                )
            }
            PayloadKind::Tombstone => f.write_str("is a tombstone. Ask for an Option, which is then None."),
            PayloadKind::Empty => f.write_str("is empty. Check the payload's length before you parse it."),
            PayloadKind::BrokenJson => {
                f.write_str("begins like JSON, but is malformed or cut off. Look at the payload, and fix its producer.")
            }
            PayloadKind::Text => f.write_str("is text. Read the payload with str::from_utf8."),
            PayloadKind::Confluent { schema_id } => {
                write!(f, "{FRAMED} behind Confluent's prefix, with schema id {schema_id}. {DESERIALIZE}")
            }
            PayloadKind::Glue { schema_version } => {
                write!(f, "{FRAMED} in AWS Glue's frame, with schema version ")?;
                for (index, byte) in schema_version.iter().enumerate() {
                    write!(f, "{}{byte:02x}", if matches!(index, 4 | 6 | 8 | 10) { "-" } else { "" })?;
                }
                write!(f, ". {DESERIALIZE}")
            }
            PayloadKind::Compressed { format } => {
                write!(f, "looks compressed with {format}. Decompress the payload before you parse it.")
            }
            PayloadKind::Bytes => {
                f.write_str("is bytes that are not text. Decode the payload in the format that its producer writes.")
            }
        }
    }
}

impl fmt::Debug for PayloadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_with_cause(self, f)
    }
}

impl std::error::Error for PayloadError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        Some(&*self.cause)
    }
}

/// A tombstone reads as `null`. A leading byte order mark is skipped.
pub(crate) fn parse<'a, T: Deserialize<'a>>(
    payload: Option<&'a [u8]>,
    partition: u32,
    offset: u64,
) -> Result<T, PayloadError> {
    let json = payload.unwrap_or(b"null");
    let json = json.strip_prefix(b"\xEF\xBB\xBF").unwrap_or(json);
    serde_json::from_slice(json).map_err(|cause| PayloadError {
        partition,
        offset,
        kind: PayloadKind::of(payload),
        cause: Arc::new(cause),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_samples_of_all_clients_say_what_they_are() {
        #[derive(Deserialize)]
        struct Sample {
            hex: Option<String>,
            says: String,
        }

        let samples = std::fs::read("../../test/fixtures/not-json.json").unwrap();
        for Sample { hex, says } in serde_json::from_slice::<Vec<Sample>>(&samples).unwrap() {
            let byte = |pair| u8::from_str_radix(str::from_utf8(pair).unwrap(), 16).unwrap();
            let payload = hex.as_ref().map(|hex| Vec::from_iter(hex.as_bytes().chunks(2).map(byte)));
            let message = parse::<serde_json::Map<_, _>>(payload.as_deref(), 2, 7).unwrap_err().to_string();
            assert!(message.starts_with(&format!("Record 7 of partition 2 is not JSON. It {says}. ")), "{message}");
        }
    }

    #[test]
    fn a_tombstone_is_none() {
        assert_eq!(parse::<Option<u8>>(None, 0, 0).unwrap(), None);
    }

    #[test]
    fn json_that_does_not_fit_the_type_is_not_quoted() {
        let error = parse::<u8>(Some(br#""secret""#), 0, 0).unwrap_err();
        assert_eq!(error.kind, PayloadKind::Json);
        assert!(!error.to_string().contains("secret"));
    }
}
