//! What the service says about a group or a view. A figure that isn't known is `None`, never 0.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::connection::Outcome;
use crate::error::Trouble;
use crate::filter::Filter;
use crate::notices::Warning;
use crate::revision::Revision;
use crate::wire::words;

/// A group or a view, after a change.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Changed {
    /// The group's id, or `None` for a view. A group that is created again has a new one.
    pub group_id: Option<u64>,
    /// The filter that it runs, if it has one.
    pub binding: Option<Binding>,
    /// It rises whenever the filter changes or an offset is reset.
    pub policy_generation: u64,
    /// The change's place in the catalog's history.
    pub catalog_position: u64,
    /// Likely mistakes in the filter.
    pub warnings: Vec<Warning>,
}

#[derive(Deserialize)]
pub(crate) struct ChangedObject {
    #[serde(rename = "identity", default, deserialize_with = "group_id")]
    group_id: Option<u64>,
    binding: Option<Binding>,
    policy_generation: u64,
}

impl From<Outcome<ChangedObject>> for Changed {
    fn from(Outcome { result, catalog_position, warnings }: Outcome<ChangedObject>) -> Self {
        let ChangedObject { group_id, binding, policy_generation } = result;
        Self { group_id, binding, policy_generation, catalog_position, warnings }
    }
}

fn group_id<'de, D: serde::Deserializer<'de>, T: From<u64>>(deserializer: D) -> Result<T, D::Error> {
    #[derive(Deserialize)]
    struct Identity {
        group_id: u64,
    }

    Ok(Identity::deserialize(deserializer)?.group_id.into())
}

/// Names the filter that a group or a view runs.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Binding {
    /// The filter's id in the catalog.
    pub filter_id: u32,
    /// Its revision, counted from 1.
    pub revision: u32,
    /// The SHA-256 digest of its canonical form, in hex.
    pub digest: String,
}

fn saved_filter<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<Filter>, D::Error> {
    Ok(Option::<Revision>::deserialize(deserializer)?.map(|revision| revision.filter()))
}

/// The state of a group.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct GroupStatus {
    /// What [`Topic::group_by_id`](crate::Topic::group_by_id) takes.
    #[serde(rename = "identity", deserialize_with = "group_id")]
    pub group_id: u64,
    /// `None` if the group gets every record.
    pub binding: Option<Binding>,
    /// The filter in canonical form. It needs the grant `filter:read`.
    #[serde(rename = "revision", default, deserialize_with = "saved_filter")]
    pub filter: Option<Filter>,
    /// It rises whenever the filter changes or an offset is reset.
    pub policy_generation: u64,
    /// The retained offsets that the group hasn't acknowledged.
    pub lag: Option<u64>,
    /// How many of them it will get, estimated from its next records.
    pub estimated_matches_left: Option<u64>,
    /// True while a partition waits at one record.
    #[serde(rename = "stuck")]
    pub is_stuck: bool,
    /// What last stopped a read. It stays after the group has gone on.
    pub last_fault: Option<Fault>,
    /// The records that the answering replica has left out although the filter didn't say no to them, by reason.
    #[serde(default)]
    pub left_out: BTreeMap<String, u64>,
    /// The figures of each partition.
    pub partitions: Vec<PartitionStatus>,
    /// The live consumers.
    pub members: Option<Vec<Member>>,
    /// Why figures are missing.
    pub problem: Option<Trouble>,
}

/// How far a group has come in one partition.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct PartitionStatus {
    /// The partition.
    #[serde(rename = "partition_id")]
    pub partition: u32,
    /// The last offset that is done.
    pub stored_offset: Option<u64>,
    /// The offset after the last visible record.
    pub end_offset: Option<u64>,
    /// The retained offsets between those two.
    pub lag: Option<u64>,
    /// True while it waits at one record.
    #[serde(rename = "stuck", default)]
    pub is_stuck: bool,
    /// What last stopped a read.
    pub last_fault: Option<Fault>,
    /// Why figures are missing.
    pub problem: Option<Trouble>,
}

/// A record that a filter couldn't evaluate.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Fault {
    /// The partition that holds it.
    #[serde(rename = "partition_id")]
    pub partition: u32,
    /// Its place in the partition.
    pub offset: u64,
    /// A stable word.
    pub reason: String,
    /// What is wrong with its payload, and where.
    pub detail: Option<String>,
    /// A stable word for that, such as `cut_off` or `no_registry`.
    pub cause: Option<String>,
}

/// A live consumer of a group.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Member {
    /// The id that it has chosen, or that Kafka gave it.
    #[serde(rename = "member_id")]
    pub id: String,
    /// The partitions that it holds.
    pub partitions: Option<Vec<u32>>,
}

/// The state of a view.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct ViewStatus {
    /// The name of the Kafka cluster.
    pub stream: String,
    /// The base, which has the records.
    pub topic: String,
    /// The `HOST:PORT` at which Kafka's clients read the view.
    pub address: String,
    /// Whether it delivers records.
    pub state: ViewState,
    /// True if its consumers need no ACL on the base.
    #[serde(rename = "private", default)]
    pub is_private: bool,
    /// The bytes a second that each replica sends to all its consumers together.
    pub byte_rate: Option<u64>,
    /// True if that rate has just held a consumer back at the answering replica.
    #[serde(rename = "throttled", default)]
    pub is_throttled: bool,
    /// The view whose faults it delivers, if it has no filter of its own.
    pub faults_of: Option<String>,
    /// Names its filter.
    pub binding: Option<Binding>,
    /// The filter in canonical form, with its options. It needs the grant `filter:read`.
    #[serde(rename = "revision", default, deserialize_with = "saved_filter")]
    pub filter: Option<Filter>,
    /// Empty if the view and its topics are in order.
    pub problems: Vec<Trouble>,
    /// Likely mistakes, such as hidden fields in a view that isn't private.
    #[serde(default)]
    pub warnings: Vec<Warning>,
    /// True while a partition waits at one record.
    #[serde(rename = "stuck")]
    pub is_stuck: bool,
    /// What last stopped a read.
    pub last_fault: Option<Fault>,
    /// The records that the answering replica has left out although the filter didn't say no to them, by reason.
    #[serde(default)]
    pub left_out: BTreeMap<String, u64>,
    /// The Kafka groups that have commits on the view.
    pub groups: Vec<ViewGroup>,
    /// Why groups may be missing.
    pub groups_problem: Option<Trouble>,
}

words! {
    /// Whether a view delivers records.
    pub enum ViewState {
        /// It does.
        Active = "active",
        /// Its consumers wait until it goes on.
        Paused = "paused",
        /// Its consumers wait, and its name can be used again.
        Deleted = "deleted",
    }
}

/// A Kafka group that reads a view.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct ViewGroup {
    /// Its name.
    #[serde(rename = "group")]
    pub name: String,
    /// The retained offsets that it hasn't committed.
    pub lag: Option<u64>,
    /// The figures of each partition.
    pub partitions: Vec<PartitionStatus>,
    /// The live consumers.
    pub members: Option<Vec<Member>>,
    /// Why figures are missing.
    pub problem: Option<Trouble>,
}
