//! What serde leaves to do for MessagePack: writing the members of a request, and finding the frames of a reply.

use rmp::{Marker, encode};
use serde::Serialize;
use serde_json::{Map, Value};

use crate::error::{Error, Result};

const WRITABLE: &str = "a Vec takes any bytes";

/// Appends a value. It must hold no `Value`, whose numbers are maps under serde_json's `arbitrary_precision`.
pub(crate) fn pack(into: &mut Vec<u8>, value: &impl Serialize) {
    rmp_serde::encode::write_named(into, value).expect(WRITABLE);
}

/// Appends the start of an array. The caller appends its items.
pub(crate) fn begin_array(into: &mut Vec<u8>, length: usize) {
    encode::write_array_len(into, length as u32).expect(WRITABLE);
}

/// Appends a map. If it has a further member with the name `last`, the caller appends that member's value.
pub(crate) fn pack_map(into: &mut Vec<u8>, members: &Map<String, Value>, last: Option<&str>) {
    encode::write_map_len(into, members.len() as u32 + u32::from(last.is_some())).expect(WRITABLE);
    for (name, value) in members {
        pack(into, name);
        pack_json(into, value);
    }
    if let Some(name) = last {
        pack(into, &name);
    }
}

fn pack_json(into: &mut Vec<u8>, value: &Value) {
    match value {
        Value::Object(members) => pack_map(into, members, None),
        Value::Array(items) => {
            begin_array(into, items.len());
            items.iter().for_each(|item| pack_json(into, item));
        }
        Value::Number(number) => match (number.as_u64(), number.as_i64()) {
            (Some(unsigned), _) => pack(into, &unsigned),
            (_, Some(signed)) => pack(into, &signed),
            _ => pack(into, &number.as_f64()),
        },
        _ => pack(into, value),
    }
}

/// Finds the end of a value whose bytes arrive in chunks, without reading any byte twice.
pub(crate) struct ValueEnd {
    /// Where the next token starts. Within a string or `bin`, that is beyond the bytes so far.
    position: u64,
    tokens_left: u64,
}

impl ValueEnd {
    pub(crate) fn new() -> Self {
        Self { position: 0, tokens_left: 1 }
    }

    /// Returns the length of the value at the start of `bytes`, once it is complete.
    pub(crate) fn find(&mut self, bytes: &[u8]) -> Result<Option<usize>> {
        while self.tokens_left > 0 && self.position < bytes.len() as u64 {
            let start = self.position as usize;
            // The bytes of the token's number, and how many bytes and tokens follow for each unit of that number.
            let (width, bytes_each, tokens_each, fixed) = match Marker::from_u8(bytes[start]) {
                Marker::FixPos(_) | Marker::FixNeg(_) | Marker::Null | Marker::True | Marker::False => (0, 0, 0, 0),
                Marker::FixStr(length) => (0, 1, 0, length),
                Marker::FixArray(length) => (0, 0, 1, length),
                Marker::FixMap(length) => (0, 0, 2, length),
                Marker::U8 | Marker::I8 => (1, 0, 0, 0),
                Marker::U16 | Marker::I16 => (2, 0, 0, 0),
                Marker::U32 | Marker::I32 | Marker::F32 => (4, 0, 0, 0),
                Marker::U64 | Marker::I64 | Marker::F64 => (8, 0, 0, 0),
                Marker::Str8 | Marker::Bin8 => (1, 1, 0, 0),
                Marker::Str16 | Marker::Bin16 => (2, 1, 0, 0),
                Marker::Str32 | Marker::Bin32 => (4, 1, 0, 0),
                Marker::Array16 => (2, 0, 1, 0),
                Marker::Array32 => (4, 0, 1, 0),
                Marker::Map16 => (2, 0, 2, 0),
                Marker::Map32 => (4, 0, 2, 0),
                _ => return Err(Error::Reply("The reply can't be read as MessagePack. Check any proxy.".to_owned())),
            };
            let Some(digits) = bytes.get(start + 1..start + 1 + width) else { return Ok(None) };
            let number = digits.iter().fold(u64::from(fixed), |number, &byte| number << 8 | u64::from(byte));
            self.position += 1 + width as u64 + bytes_each * number;
            self.tokens_left = self.tokens_left - 1 + tokens_each * number;
        }
        Ok((self.tokens_left == 0 && self.position <= bytes.len() as u64).then_some(self.position as usize))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_value_ends_at_its_last_byte_however_it_arrives() {
        let texts = [0, 31, 32, 256, 70_000].map(|length| "x".repeat(length));
        let wide = Map::from_iter((0..16).map(|name| (name.to_string(), Value::Null)));
        let numbers = json!([0, -1, 200, -200, 70_000, -70_000, u64::MAX, i64::MIN, 1.0]);
        let value = json!({ "a": numbers, "b": vec![true; 70_000], "c": vec![false; 16], "d": wide, "e": texts });
        let mut bytes = Vec::new();
        pack_json(&mut bytes, &value);
        assert_eq!(rmp_serde::from_slice::<Value>(&bytes).unwrap(), value);
        let mut end = ValueEnd::new();
        assert!((0..bytes.len()).all(|length| end.find(&bytes[..length]).unwrap().is_none()));
        assert_eq!(end.find(&bytes).unwrap(), Some(bytes.len()));
        assert_eq!(ValueEnd::new().find(&bytes.repeat(2)).unwrap(), Some(bytes.len()));
        assert!(ValueEnd::new().find(&[0xc1]).is_err());
    }
}
