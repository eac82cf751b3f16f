//! What a search has read, and what it has missed.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;

use crate::error::{Error, ErrorCode, Problem};
use crate::notices::{Warning, counts_text, warn};

/// What a search has read, up to the end of its last whole reply.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Summary {
    /// The numbers of records.
    pub totals: Totals,
    /// The topics and partitions in which an open transaction hid the newest records.
    pub held_back: Vec<(String, u32)>,
    /// Likely mistakes in the filter, and what the search couldn't have found.
    pub warnings: Vec<Warning>,
    /// True if the whole range was read.
    pub is_complete: bool,
    /// For [`Search::resume`](crate::Search::resume). Matches of a reply that was cut off or dropped then come again.
    pub continuation: Option<String>,
}

impl Summary {
    pub(super) fn log_gaps(&self) {
        if !self.totals.left_out.is_empty() {
            warn(format_args!(
                "The search left out records that it couldn't evaluate: {}.",
                counts_text(&self.totals.left_out)
            ));
        }
    }
}

/// The numbers of records of a search.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Totals {
    /// The records that were read.
    pub examined: u64,
    /// Their stored size.
    pub examined_bytes: u64,
    /// Those that match.
    pub matched: u64,
    /// Those that the filter couldn't evaluate. Each is a [`SearchProblem`].
    pub broken: u64,
    /// The offsets that were deleted before they were read.
    pub deleted: u64,
    /// The records that were left out although the filter didn't say no to them, by reason.
    #[serde(default)]
    pub left_out: BTreeMap<String, u64>,
    /// The records that can't match, and were rejected without being validated.
    #[serde(default)]
    pub unvalidated: u64,
    /// The bytes of half-written records at the ends of files.
    #[serde(default)]
    pub torn_bytes: u64,
}

impl Totals {
    pub(super) fn add(&mut self, more: &Self) {
        add_to(&mut self.examined, more.examined);
        add_to(&mut self.examined_bytes, more.examined_bytes);
        add_to(&mut self.matched, more.matched);
        add_to(&mut self.broken, more.broken);
        add_to(&mut self.deleted, more.deleted);
        add_to(&mut self.unvalidated, more.unvalidated);
        add_to(&mut self.torn_bytes, more.torn_bytes);
        for (reason, &count) in &more.left_out {
            add_to(self.left_out.entry(reason.clone()).or_default(), count);
        }
    }
}

/// No number that a server sends can make it overflow.
pub(super) fn add_to(sum: &mut u64, more: u64) {
    *sum = sum.saturating_add(more);
}

/// Something that a search has skipped. It has a `reason`, `deleted` or a `problem`.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct SearchProblem {
    /// The topic, in a search of several.
    pub topic: Option<String>,
    /// The partition, if it concerns only one.
    pub partition: Option<u32>,
    /// The broken record, or the first deleted one.
    pub offset: Option<u64>,
    /// Why the filter can't evaluate the record, as a stable word.
    pub reason: Option<String>,
    /// What is wrong with its payload, and where. Only the first problems have it.
    pub detail: Option<String>,
    /// A stable word for that, such as `cut_off` or `no_registry`.
    pub cause: Option<String>,
    /// The schema that the record names.
    pub schema_id: Option<u32>,
    /// How many offsets were deleted before they were read.
    pub deleted: Option<u64>,
    /// Why a partition, a topic or the schema registry wasn't read, or not all of it.
    pub problem: Option<Box<Problem>>,
}

impl fmt::Display for SearchProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(topic) = &self.topic {
            write!(f, "Topic {topic}: ")?;
        }
        if let Some((partition, offset)) = self.partition.zip(self.offset) {
            write!(f, "Partition {partition}, offset {offset}: ")?;
        }
        match (&self.problem, self.deleted) {
            (Some(problem), _) => f.write_str(&problem.detail),
            (None, Some(deleted)) => write!(f, "{deleted} offsets were deleted unread."),
            (None, None) => write!(f, "{:?}.", self.detail.as_deref().or(self.reason.as_deref()).unwrap_or_default()),
        }
    }
}

/// Why more records may match than a search has given.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Incomplete {
    /// A reply was cut off, or the service couldn't read a partition or go on.
    Failed(Error),
    /// The search skipped something, and had no [`on_problem`](crate::Search::on_problem). This is the first such thing.
    Skipped(SearchProblem),
    /// The service hasn't read all of the range, and doesn't say why. An earlier search that this one resumes may know.
    Unread,
}

impl Incomplete {
    pub(crate) fn failure(&self) -> Option<&Error> {
        match self {
            Self::Failed(error) => Some(error),
            Self::Skipped(_) | Self::Unread => None,
        }
    }

    pub(crate) fn code(&self) -> ErrorCode {
        match self {
            Self::Failed(error) => error.code(),
            Self::Skipped(SearchProblem { problem: Some(problem), .. }) => problem.code.clone(),
            Self::Skipped(SearchProblem { deleted: Some(_), .. }) => ErrorCode::SourceChanged,
            Self::Skipped(_) | Self::Unread => ErrorCode::Conflict,
        }
    }
}

impl fmt::Display for Incomplete {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Failed(error) => error.fmt(f),
            Self::Skipped(problem) => write!(f, "{problem} Set on_problem to hear of each problem instead."),
            Self::Unread => f.write_str("The service has not read all of the range."),
        }
    }
}

impl From<Incomplete> for Error {
    fn from(why: Incomplete) -> Self {
        Self::SearchIncomplete(Box::new(why))
    }
}
