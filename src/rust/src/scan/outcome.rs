//! What a scan has examined, why it stopped, and where it can go on.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;

use crate::error::{Error, ErrorCode};
use crate::wire::words;

const GO_ON: &str = "Call resume() on the pages to go on.";

words! {
    /// Why a page ends, or a filter's scan.
    pub enum Stop {
        /// All visible records were read. An open transaction may hide more.
        EndOfVisible = "end_of_visible",
        /// The next record has reached the scan's `until`.
        Until = "until",
        /// The page is full.
        Filled = "filled",
        /// The page was sent early, and more follow.
        Flushed = "flushed",
        /// The filter has used up its records, bytes or pages.
        Budget = "budget",
        /// The scan's time is over.
        Deadline = "deadline",
        /// The service is shutting down.
        Cancelled = "cancelled",
        /// The next record can't be evaluated.
        Fault = "fault",
        /// The next match doesn't fit on a page.
        OversizedRecord = "oversized_record",
        /// The log is damaged here.
        Corrupt = "corrupt",
    }
}

/// What a filter did with the records that it examined.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct ScanCounts {
    /// The sum of the next four.
    pub examined: u64,
    /// The records that match.
    pub matched: u64,
    /// Those that don't.
    pub rejected: u64,
    /// Those that couldn't be evaluated, and that a `pass` policy delivered.
    pub unevaluated_count: u64,
    /// Those that couldn't be evaluated, and that a `drop` policy left out.
    pub dropped: u64,
    /// Those of `rejected` and `dropped` that the filter didn't say no to, by reason.
    #[serde(default)]
    pub left_out: BTreeMap<String, u64>,
    /// Those of `rejected` that can't match, and weren't validated.
    #[serde(default)]
    pub unvalidated: u64,
    /// The stored size of all examined records.
    pub examined_bytes: u64,
}

impl ScanCounts {
    /// No number that a server sends can make it overflow.
    pub(super) fn delivered(&self) -> u128 {
        u128::from(self.matched) + u128::from(self.unevaluated_count)
    }
}

/// Where a filter can go on.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScanPosition {
    /// For [`Scan::continuation`](crate::Scan::continuation), also with later segments of the same log.
    pub continuation: String,
    /// The next offset to examine. It may be `None` if nothing was examined.
    pub next_scan_offset: Option<u64>,
    /// The offset to acknowledge once every record up to it is handled.
    pub safe_ack_offset: Option<u64>,
}

/// What stops a filter: a record at an `offset`, or damage at a `position` of a `segment`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct ScanFault {
    /// A stable word, such as `malformed` or `oversized_record`.
    pub reason: String,
    /// The record's offset.
    pub offset: Option<u64>,
    /// What is wrong with its payload, and where.
    pub detail: Option<String>,
    /// A stable word for that, such as `cut_off` or `no_registry`.
    pub cause: Option<String>,
    /// The schema that the record names.
    pub schema_id: Option<u64>,
    /// Its GUID, if the record names it that way.
    pub schema_guid: Option<String>,
    /// The size of an oversized record.
    pub bytes: Option<u64>,
    /// The damaged segment, counted from 0.
    pub segment: Option<u64>,
    /// The byte at which the damage begins.
    pub position: Option<u64>,
    /// The last offset before it.
    pub offset_before: Option<u64>,
}

/// Why a scan ended for one filter.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct FilterEnd {
    /// What stopped the filter.
    pub stop: Stop,
    /// For [`Stop::Budget`]: `examined`, `examined_bytes` or `pages`.
    pub budget: Option<String>,
    /// The record that stopped it.
    pub fault: Option<ScanFault>,
    /// The counts of all its pages.
    pub totals: ScanCounts,
    /// The highest offset that is known.
    pub frontier: Option<u64>,
    /// How many further offsets an open transaction hides.
    #[serde(default)]
    pub held_back: u64,
}

impl FilterEnd {
    /// Returns true if the filter has seen every visible record, or has reached `until`.
    pub fn is_complete(&self) -> bool {
        matches!(self.stop, Stop::EndOfVisible | Stop::Until)
    }

    /// Returns true if only a budget or a shutdown has stopped it, so that its continuation gets further.
    pub fn can_continue(&self) -> bool {
        matches!(self.stop, Stop::Filled | Stop::Budget | Stop::Deadline | Stop::Cancelled)
    }
}

/// Why more records may match than a scan's pages have given. Those pages stay valid.
///
/// [`Pages::positions`](crate::Pages::positions) says where each filter can go on.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum ScanIncomplete {
    /// The service broke off, or its reply was cut off.
    Failed(Error),
    /// A filter stopped early. [`Pages::ends`](crate::Pages::ends) has the others too.
    #[non_exhaustive]
    Stopped {
        /// The id that the scan gave the filter.
        filter_id: String,
        /// Why it stopped.
        end: Box<FilterEnd>,
    },
}

impl ScanIncomplete {
    pub(crate) fn code(&self) -> ErrorCode {
        match self {
            Self::Failed(error) => error.code(),
            Self::Stopped { end, .. } => match end.stop {
                Stop::Budget | Stop::OversizedRecord => ErrorCode::TooLarge,
                Stop::Fault => ErrorCode::Conflict,
                Stop::Corrupt => ErrorCode::SourceCorrupt,
                _ => ErrorCode::Unavailable,
            },
        }
    }

    pub(crate) fn is_retryable(&self) -> bool {
        match self {
            Self::Failed(error) => error.is_retryable(),
            Self::Stopped { end, .. } => matches!(end.stop, Stop::Deadline | Stop::Cancelled),
        }
    }

    pub(crate) fn failure(&self) -> Option<&Error> {
        match self {
            Self::Failed(error) => Some(error),
            Self::Stopped { .. } => None,
        }
    }
}

impl fmt::Display for ScanIncomplete {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Failed(error) if error.is_retryable() => write!(f, "{GO_ON} It broke off: {error}"),
            Self::Failed(error) => write!(f, "It broke off: {error}"),
            Self::Stopped { filter_id, end } => write!(f, "Filter {filter_id:?} {}", why_of(end)),
        }
    }
}

impl From<ScanIncomplete> for Error {
    fn from(why: ScanIncomplete) -> Self {
        Self::ScanIncomplete(Box::new(why))
    }
}

fn why_of(end: &FilterEnd) -> String {
    match (&end.stop, &end.fault) {
        (stop, _) if end.can_continue() => {
            let stop = end.budget.as_ref().map_or_else(|| stop.to_string(), |name| format!("the budget for {name}"));
            format!("was stopped by {stop}. {GO_ON} With partial(), such a stop is no error.")
        }
        (Stop::OversizedRecord, Some(ScanFault { offset: Some(offset), .. })) => {
            format!("matches record {offset}, which needs a larger max_reply_bytes or large_records.")
        }
        (Stop::Fault, Some(ScanFault { offset: Some(offset), reason, detail, .. })) => format!(
            "can't evaluate record {offset}: {reason}{}. It may need another codec or a schema. \
             Only if it is broken, start after it or give the filter a fault_policy.",
            detail.as_ref().map(|detail| format!(", {detail:?}")).unwrap_or_default()
        ),
        (stop, _) => format!("was stopped by {stop}."),
    }
}
