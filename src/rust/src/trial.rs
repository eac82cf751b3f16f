//! The record and the reply of `test`, which topics, groups and views share.

use std::time::SystemTime;

use serde::Deserialize;
use serde_json::Value;

use crate::notices::Warning;
use crate::record::{GivenHeader, HeaderValue};
use crate::wire::{Body, base64_of, instant_of, words};

/// A record to try a filter on.
#[derive(Debug, Clone)]
#[must_use]
pub struct TestRecord {
    payload: Option<Vec<u8>>,
    envelope: Body,
    headers: Vec<Value>,
}

impl TestRecord {
    /// Takes the payload as it would be stored, such as a JSON text.
    pub fn new(payload: impl Into<Vec<u8>>) -> Self {
        Self { payload: Some(payload.into()), ..Self::tombstone() }
    }

    /// Makes a record without a payload.
    pub fn tombstone() -> Self {
        Self { payload: None, envelope: Body::new(), headers: Vec::new() }
    }

    /// Sets Kafka's key.
    pub fn key(mut self, key: impl AsRef<[u8]>) -> Self {
        self.envelope.set("key", base64_of(key.as_ref()));
        self
    }

    /// Sets the record's time.
    pub fn time(mut self, time: SystemTime) -> Self {
        self.envelope.set("timestamp", instant_of(time)["timestamp"].take());
        self
    }

    /// Adds a header.
    pub fn header(mut self, key: &str, value: HeaderValue) -> Self {
        self.headers.push(serde_json::json!(GivenHeader::new(key.as_bytes(), value)));
        self
    }

    pub(crate) fn members(&self) -> Body {
        let headers = Some(self.headers.clone()).filter(|headers| !headers.is_empty());
        self.envelope.clone().with("headers", headers).with_nullable("payload", self.payload.as_deref().map(base64_of))
    }
}

/// What a filter does with a [`TestRecord`].
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Trial {
    /// The verdict, and how it came about.
    pub explanation: Explanation,
    /// Likely mistakes in the filter.
    #[serde(default)]
    pub warnings: Vec<Warning>,
}

/// The verdict on one record, and the result of each condition.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Explanation {
    /// What a scan would decide.
    pub verdict: Verdict,
    /// Why the record couldn't be evaluated, as a stable word.
    pub fault: Option<String>,
    /// What is wrong with its payload, and where.
    pub fault_detail: Option<String>,
    /// A stable word for that, such as `cut_off` or `no_registry`.
    pub fault_cause: Option<String>,
    /// The filter as a tree.
    pub root: Condition,
}

/// A part of a filter, with its result for one record.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Condition {
    /// The condition, for people.
    pub label: String,
    /// `None` if it has no result.
    pub truth: Option<Truth>,
    /// The conditions that it is made of.
    #[serde(default)]
    pub children: Vec<Condition>,
}

words! {
    /// What a filter decides for a record.
    pub enum Verdict {
        /// The record is delivered.
        Selected = "selected",
        /// The record isn't delivered.
        Rejected = "rejected",
        /// The record can't be evaluated.
        Fault = "fault",
    }
}

words! {
    /// The result of a condition.
    pub enum Truth {
        /// It holds.
        Match = "match",
        /// It doesn't hold.
        NoMatch = "no_match",
        /// It can't be told, as when a field is missing.
        Unknown = "unknown",
    }
}
