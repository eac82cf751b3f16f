//! Looks at a sample of a topic's records: which fields they have, and what a filter does with them.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use reqwest::Method;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::BoxFuture;
use crate::connection::Connection;
use crate::error::{Result, Trouble};
use crate::notices::Warning;
use crate::trial::{Explanation, Verdict};
use crate::wire::Body;

/// Chooses the records of a [`Preview`] or of [`Fields`]. By default they are the newest 1,000. Await it for the reply.
#[must_use = "nothing is read until it is awaited"]
pub struct Sampling<T> {
    connection: Arc<Connection>,
    /// Gives the path, and the members that no option may change. For a view, the service must be asked for them.
    target: BoxFuture<Result<(String, Body)>>,
    options: Body,
    reply: PhantomData<fn() -> T>,
}

impl<T> Sampling<T> {
    pub(crate) fn new(
        connection: Arc<Connection>,
        target: impl Future<Output = Result<(String, Body)>> + Send + 'static,
    ) -> Self {
        Self { connection, target: Box::pin(target), options: Body::new(), reply: PhantomData }
    }

    /// Reads only this partition.
    pub fn partition(mut self, partition: u32) -> Self {
        self.options.set("partition_id", partition);
        self
    }

    /// Reads from this offset on, in place of the newest records.
    pub fn start_at(mut self, offset: u64) -> Self {
        self.options.set("from_offset", offset);
        self
    }

    /// Reads at most so many records.
    pub fn max_examined(mut self, records: u32) -> Self {
        self.options.set("max_examined", records);
        self
    }
}

impl Sampling<Preview> {
    /// Lists at most so many records. The default is 20. A view's preview lists none.
    pub fn max_records(mut self, records: u32) -> Self {
        self.options.set("max_records", records);
        self
    }

    /// Gives each listed record its [`Explanation`].
    pub fn explain(mut self) -> Self {
        self.options.set("explain", true);
        self
    }
}

impl Sampling<Fields> {
    /// Decodes payloads with this codec, such as `avro`.
    pub fn codec(mut self, codec: &str) -> Self {
        self.options.set("codec", codec);
        self
    }
}

impl<T: DeserializeOwned + Send + 'static> IntoFuture for Sampling<T> {
    type Output = Result<T>;
    type IntoFuture = BoxFuture<Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let (path, members) = self.target.await?;
            self.connection.ask(Method::POST, &path, Some(&self.options.and(members))).await
        })
    }
}

impl<T> fmt::Debug for Sampling<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sampling").field("options", &self.options).finish_non_exhaustive()
    }
}

/// How much of a topic a sample covers.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Sample {
    /// True if every visible record of every partition was examined.
    pub is_whole: bool,
    /// The partitions that it was taken from.
    pub partitions: u32,
    /// Those of which a record was examined.
    pub partitions_examined: u32,
    /// Those that couldn't be read.
    pub problems: Vec<Trouble>,
}

/// What a filter does with a sample.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Preview {
    /// The records that were evaluated.
    pub examined: u64,
    /// Those that match.
    pub matched: u64,
    /// Those that don't.
    pub rejected: u64,
    /// Those that a `pass` policy would deliver without a verdict.
    #[serde(rename = "unevaluated_count")]
    pub unevaluated: u64,
    /// Those that a `drop` policy would leave out.
    pub dropped: u64,
    /// The records that were left out although the filter didn't say no to them, by reason.
    #[serde(default)]
    pub left_out: BTreeMap<String, u64>,
    /// Why reading stopped, such as `end_of_visible`, `budget`, or `fault` at a record that can't be evaluated.
    pub stop: String,
    /// How much of the topic was read.
    pub sample: Option<Sample>,
    /// Some of the records, matches first.
    pub records: Vec<PreviewRecord>,
    /// The filter as a tree, with what each condition has rejected.
    #[serde(deserialize_with = "funnel_root")]
    pub funnel: Funnel,
    /// Fields that no record has and types that don't fit, with what to write instead.
    #[serde(default)]
    pub hints: Vec<String>,
    /// Likely mistakes in the filter.
    #[serde(default)]
    pub warnings: Vec<Warning>,
}

/// A record of a [`Preview`].
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct PreviewRecord {
    /// The partition that holds it.
    pub partition: Option<u32>,
    /// Its place in the partition.
    pub offset: u64,
    /// What a scan would decide.
    pub verdict: Verdict,
    /// Why it couldn't be evaluated, as a stable word.
    pub fault: Option<String>,
    /// What is wrong with its payload, and where.
    pub fault_detail: Option<String>,
    /// A stable word for that, such as `cut_off` or `no_registry`.
    pub fault_cause: Option<String>,
    /// The start of its payload, or `None` for a tombstone.
    pub payload_text: Option<String>,
    /// True if the payload is longer than that.
    #[serde(rename = "payload_truncated")]
    pub is_truncated: bool,
    /// Only with [`Sampling::explain`].
    pub explanation: Option<Explanation>,
}

/// A part of a filter, with its results for a sample.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Funnel {
    /// The condition, for people.
    pub label: String,
    /// The records for which it holds.
    #[serde(rename = "match")]
    pub matched: u64,
    /// Those for which it doesn't.
    pub no_match: u64,
    /// Those for which that can't be told, as when a field is missing.
    pub unknown: u64,
    /// The records that this condition was the first to rule out.
    pub rejected: u64,
    /// The conditions that it is made of.
    #[serde(default)]
    pub children: Vec<Funnel>,
}

fn funnel_root<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Funnel, D::Error> {
    #[derive(Deserialize)]
    struct Tree {
        root: Funnel,
    }

    Ok(Tree::deserialize(deserializer)?.root)
}

/// The fields of a sample.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Fields {
    /// The records that were read.
    pub examined: u64,
    /// The fields that any of them has.
    pub fields: Vec<Field>,
    /// The records whose payload didn't decode.
    pub undecoded: Vec<Undecoded>,
    /// The records with a field that is beyond the limits of this list.
    pub records_with_more: u64,
    /// How much of the topic was read.
    pub sample: Option<Sample>,
}

/// A field of a sample.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Field {
    /// Its path, as CEL.
    pub path: String,
    /// The records that have it.
    pub records: u64,
    /// Those records, by the type of their value.
    pub types: BTreeMap<String, u64>,
    /// Its most frequent values.
    pub top_values: Vec<TopValue>,
    /// True if it has too many values to count all.
    #[serde(default)]
    pub is_approximate: bool,
}

/// A frequent value of a [`Field`].
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct TopValue {
    /// The value as a CEL literal, so that no digit is lost.
    pub value: String,
    /// True if it stands for all strings that begin this way.
    #[serde(default)]
    pub is_cut: bool,
    /// The records that have it.
    pub records: u64,
    /// The CEL condition that selects them.
    pub filter: String,
}

/// The records of a sample that didn't decode for one reason.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Undecoded {
    /// A stable word.
    pub reason: String,
    /// How many there are.
    pub records: u64,
    /// What is wrong with the first one.
    pub detail: Option<String>,
}
