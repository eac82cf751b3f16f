//! Converts between Rust's values and the service's JSON and MessagePack. No number loses a digit on the way.
//!
//! No type of this crate uses serde's `flatten` or `untagged`. They can't hold a `RawValue`, and they fail on numbers
//! if another crate of the program turns on serde_json's `arbitrary_precision`.

use std::fmt::{self, Write};
use std::str::FromStr;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::de::{DeserializeOwned, Error as _, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};

use crate::error::{Error, Result};
use crate::msgpack::pack_map;

/// A filter may have 64 levels, and each takes two in its explanation. serde_json's own limit of 128 is too low for that.
const DEPTH_MAX: usize = 256;

/// The members of a request.
#[derive(Debug, Clone, Default, Deserialize, Serialize)]
#[serde(transparent)]
pub(crate) struct Body {
    members: Map<String, Value>,
    /// The `segments` of a scan as MessagePack. They may be megabytes, so the copies of a body share them.
    #[serde(skip)]
    segments: Option<Arc<Vec<u8>>>,
}

impl Body {
    pub(crate) fn new() -> Self {
        Self::default()
    }

    pub(crate) fn of_segments(segments: Vec<u8>) -> Self {
        Self { members: Map::new(), segments: Some(Arc::new(segments)) }
    }

    /// Sets a member. `None` leaves it out, because the service refuses a null.
    pub(crate) fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.set(name, value);
        self
    }

    /// Sets a member for which a null has a meaning.
    pub(crate) fn with_nullable(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.members.insert(name.to_owned(), value.into());
        self
    }

    pub(crate) fn is_false(&self, name: &str) -> bool {
        self.members.get(name) == Some(&Value::Bool(false))
    }

    pub(crate) fn set(&mut self, name: &str, value: impl Into<Value>) {
        match value.into() {
            Value::Null => self.members.remove(name),
            value => self.members.insert(name.to_owned(), value),
        };
    }

    /// Adds the members of `other`, which win.
    pub(crate) fn and(mut self, other: Self) -> Self {
        self.members.extend(other.members);
        self.segments = other.segments.or(self.segments);
        self
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Value> {
        self.members.get(name)
    }

    /// Returns the media type and the bytes: MessagePack for a scan with segments, and otherwise JSON.
    pub(crate) fn encode(&self) -> (&'static str, Vec<u8>) {
        let Some(segments) = self.packed_segments() else {
            return ("application/json", serde_json::to_vec(self).expect("JSON's own values can be written"));
        };
        let mut bytes = Vec::new();
        self.pack(&mut bytes, Some("segments"));
        bytes.extend_from_slice(segments);
        ("application/msgpack", bytes)
    }

    /// Appends the members as [`pack_map`] does.
    pub(crate) fn pack(&self, into: &mut Vec<u8>, last: Option<&str>) {
        pack_map(into, &self.members, last);
    }

    /// `Scan::option` may have replaced them.
    fn packed_segments(&self) -> Option<&Vec<u8>> {
        self.segments.as_deref().filter(|_| self.get("segments").is_none())
    }
}

impl From<Body> for Value {
    fn from(body: Body) -> Self {
        Self::Object(body.members)
    }
}

/// Declares an enum for words that the service sends. A word that a later version adds becomes `Other`.
macro_rules! words {
    ($(#[$doc:meta])* pub enum $name:ident { $($(#[$variant_doc:meta])* $variant:ident = $word:literal,)+ }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq, Hash, serde::Deserialize)]
        #[serde(from = "String")]
        #[non_exhaustive]
        pub enum $name {
            $($(#[$variant_doc])* $variant,)+
            /// A word that this version of the client doesn't know.
            Other(String),
        }

        impl $name {
            /// Returns the service's word.
            pub fn as_str(&self) -> &str {
                match self {
                    $(Self::$variant => $word,)+
                    Self::Other(word) => word,
                }
            }
        }

        impl From<String> for $name {
            fn from(word: String) -> Self {
                match word.as_str() {
                    $($word => Self::$variant,)+
                    _ => Self::Other(word),
                }
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(self.as_str())
            }
        }
    };
}
pub(crate) use words;

/// Reads an object in JSON or MessagePack. No JSON starts with the first byte of a map.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    let read = match bytes {
        [0x80..=0x8f | 0xde | 0xdf, ..] => rmp_serde::from_slice(bytes).map_err(|error| error.to_string()),
        json => decode_json(json).map_err(|error| error.to_string()),
    };
    read.map_err(|error| {
        Error::Reply(format!("The reply can't be read ({error}). Check that the address is that of a Winnow service."))
    })
}

fn decode_json<T: DeserializeOwned>(json: &[u8]) -> serde_json::Result<T> {
    serde_json::from_slice(json).or_else(|error| {
        if depth_of(json) > DEPTH_MAX {
            return Err(error);
        }
        let mut reader = serde_json::Deserializer::from_slice(json);
        reader.disable_recursion_limit();
        let value = T::deserialize(&mut reader)?;
        reader.end().map(|()| value)
    })
}

/// Returns how deep the lists and objects of a JSON text nest.
fn depth_of(json: &[u8]) -> usize {
    let (mut depth, mut deepest, mut is_in_text) = (0_usize, 0, false);
    let mut bytes = json.iter();
    while let Some(byte) = bytes.next() {
        match (byte, is_in_text) {
            (b'"', _) => is_in_text = !is_in_text,
            (b'\\', true) => _ = bytes.next(),
            (b'[' | b'{', false) => depth += 1,
            (b']' | b'}', false) => depth = depth.saturating_sub(1),
            _ => {}
        }
        deepest = deepest.max(depth);
    }
    deepest
}

/// A number that comes as text if a double would round it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Exact<T>(pub(crate) T);

impl<'de, T: FromStr> Deserialize<'de> for Exact<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Scalar::deserialize(deserializer)?
            .parse()
            .map(Self)
            .ok_or_else(|| D::Error::custom("expected a number in range"))
    }
}

/// A value of either encoding whose type another member gives.
pub(crate) enum Scalar {
    /// A number or a boolean, with every digit.
    Literal(String),
    Text(String),
    Bytes(Vec<u8>),
}

impl Scalar {
    /// Reads a number or a boolean, which may come as text.
    pub(crate) fn parse<T: FromStr>(&self) -> Option<T> {
        match self {
            Self::Literal(text) | Self::Text(text) => text.parse().ok(),
            Self::Bytes(_) => None,
        }
    }

    pub(crate) fn into_text(self) -> Option<String> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    /// Takes `bin`, or decodes base64.
    pub(crate) fn into_bytes(self) -> Option<Vec<u8>> {
        if let Self::Bytes(bytes) = self { Some(bytes) } else { bytes_of(&self.into_text()?) }
    }
}

impl<'de> Deserialize<'de> for Scalar {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if !deserializer.is_human_readable() {
            return deserializer.deserialize_any(ScalarVisitor);
        }
        let json = Box::<RawValue>::deserialize(deserializer)?;
        if json.get().starts_with('"') {
            return serde_json::from_str(json.get()).map(Self::Text).map_err(D::Error::custom);
        }
        Ok(Self::Literal(Box::<str>::from(json).into()))
    }
}

struct ScalarVisitor;

impl Visitor<'_> for ScalarVisitor {
    type Value = Scalar;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a boolean, a number, a string or bytes")
    }

    fn visit_bool<E>(self, value: bool) -> Result<Scalar, E> {
        Ok(Scalar::Literal(value.to_string()))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Scalar, E> {
        Ok(Scalar::Literal(value.to_string()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Scalar, E> {
        Ok(Scalar::Literal(value.to_string()))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Scalar, E> {
        Ok(Scalar::Literal(value.to_string()))
    }

    fn visit_str<E>(self, text: &str) -> Result<Scalar, E> {
        Ok(Scalar::Text(text.to_owned()))
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Scalar, E> {
        Ok(Scalar::Bytes(bytes.to_vec()))
    }
}

/// For `deserialize_with`, where a null differs from a member that is missing.
pub(crate) fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(deserializer: D) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}

/// For `deserialize_with`, where a public member is an [`Exact`] on the wire.
pub(crate) fn optional_exact<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    Ok(Option::<Exact<u64>>::deserialize(deserializer)?.map(|number| number.0))
}

/// Bytes that are base64 in JSON, and `bin` in MessagePack.
#[derive(Debug, Clone)]
pub(crate) struct Binary(pub(crate) Vec<u8>);

impl Serialize for Binary {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return serializer.serialize_str(&base64_of(&self.0));
        }
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for Binary {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(BinaryVisitor)
    }
}

struct BinaryVisitor;

impl Visitor<'_> for BinaryVisitor {
    type Value = Binary;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("bytes")
    }

    fn visit_str<E: serde::de::Error>(self, base64: &str) -> Result<Binary, E> {
        bytes_of(base64).map(Binary).ok_or_else(|| E::custom("expected base64"))
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Binary, E> {
        Ok(Binary(bytes.to_vec()))
    }
}

pub(crate) fn bytes_of(base64: &str) -> Option<Vec<u8>> {
    STANDARD.decode(base64).ok()
}

pub(crate) fn base64_of(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

/// Times before 1970 become 0, since no record is older. The latest that the service takes is in the year 2255.
pub(crate) fn instant_of(time: SystemTime) -> Value {
    const MICROS_MAX: u128 = (1 << 53) - 1;
    json!({ "timestamp": time.duration_since(UNIX_EPOCH).unwrap_or_default().as_micros().min(MICROS_MAX) as u64 })
}

pub(crate) fn list_of(texts: impl IntoIterator<Item = impl Into<String>>) -> Value {
    texts.into_iter().map(Into::into).collect::<Vec<String>>().into()
}

pub(crate) fn path_of(names: &[&str]) -> Result<String> {
    names.iter().try_fold("/v1".to_owned(), |path, name| match *name {
        // A URL drops these parts, so releasing the filter of the group "." would address the group "filter".
        "" | "." | ".." => Err(Error::invalid(r#"A name cannot be empty, "." or "..". Choose another name."#)),
        _ => Ok(format!("{path}/{}", escaped(name))),
    })
}

/// Escapes a string for a URL's path or query.
pub(crate) fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            escaped.push(byte.into());
        } else {
            let _ = write!(escaped, "%{byte:02X}");
        }
    }
    escaped
}
