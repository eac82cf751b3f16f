//! Tells the application of what it would otherwise miss: through its callbacks, or else as warnings in the log.

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::io::{self, Write};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use serde::Deserialize;
use tokio::time::Instant;

use crate::error::Error;

// A short outage stays out of the log, and a long one doesn't flood it.
const FAILURES_TO_WARN: u32 = 3;
const WARNING_PAUSE: Duration = Duration::from_secs(60);

/// A likely mistake in a filter or a request. The client also logs it.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Warning {
    /// A stable word that programs can match on.
    pub reason: String,
    /// The message for people.
    pub hint: String,
    /// A JSON pointer into the filter.
    #[serde(default)]
    pub pointer: String,
    /// The place in a CEL text, in bytes.
    pub position: Option<u64>,
    /// For the finding of a check: `mistake`, `unchecked` or `note`.
    pub level: Option<String>,
}

/// Offsets that the broker deleted before a group read them.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct SkippedOffsets {
    /// The group, as `STREAM/TOPIC/GROUP`.
    pub group: String,
    /// The partition that had the offsets.
    pub partition: u32,
    /// How many offsets the group has missed.
    pub count: u64,
}

impl fmt::Display for SkippedOffsets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { group, partition, count } = self;
        write!(f, "The broker deleted offsets before group {group} read them: {count} in partition {partition}.")
    }
}

/// Records of one page that a group didn't get, although its filter didn't say no to them.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct LeftOutRecords {
    /// The group, as `STREAM/TOPIC/GROUP`.
    pub group: String,
    /// The page's partition.
    pub partition: u32,
    /// The number of records, by reason.
    pub counts: BTreeMap<String, u64>,
}

impl fmt::Display for LeftOutRecords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { group, partition, counts } = self;
        let counts = counts_text(counts);
        write!(
            f,
            "Group {group} left out records of partition {partition} that its filter couldn't evaluate: {counts}."
        )
    }
}

/// Returns a string such as `2 malformed, 1 unknown_schema`.
pub(crate) fn counts_text(counts: &BTreeMap<String, u64>) -> String {
    Vec::from_iter(counts.iter().map(|(reason, count)| format!("{count} {reason}"))).join(", ")
}

type Callback<T> = Option<Box<dyn Fn(&T) + Send + Sync>>;

#[derive(Default)]
pub(crate) struct Notices {
    pub(crate) on_retry: Callback<Error>,
    pub(crate) on_skipped: Callback<SkippedOffsets>,
    pub(crate) on_left_out: Callback<LeftOutRecords>,
    warned_at: Mutex<HashMap<String, Instant>>,
}

impl Notices {
    pub(crate) fn retry(&self, error: &Error, failures: u32) {
        if let Some(on_retry) = &self.on_retry {
            on_retry(error);
        } else if failures >= FAILURES_TO_WARN && self.may_warn_of("retries") {
            warn(format_args!("A call fails, and the client tries again. {error}"));
        }
    }

    pub(crate) fn skipped(&self, offsets: &SkippedOffsets) {
        match &self.on_skipped {
            Some(on_skipped) => on_skipped(offsets),
            None => warn(format_args!("{offsets}")),
        }
    }

    pub(crate) fn left_out(&self, records: &LeftOutRecords) {
        if let Some(on_left_out) = &self.on_left_out {
            on_left_out(records);
        } else if self.may_warn_of(&records.group) {
            warn(format_args!("{records} Set on_left_out to hear of all."));
        }
    }

    pub(crate) fn hint(&self, group: &str, text: &str) {
        if self.may_warn_of(&format!("hints for {group}")) {
            warn(format_args!("The filter of group {group}: no_record_fits: {text}"));
        }
    }

    /// A broker scans all the time, and its pages have the same facts. So the log gets each kind once a minute.
    pub(crate) fn scan(&self, topic: &str, partition: u32, filter_id: &str, reason: &str, text: &str) {
        if self.may_warn_of(&format!("{reason} in {topic}")) {
            warn(format_args!("Filter {filter_id:?} in partition {partition} of {topic}: {reason}: {text}"));
        }
    }

    fn may_warn_of(&self, subject: &str) -> bool {
        let mut warned_at = self.warned_at.lock().unwrap_or_else(PoisonError::into_inner);
        let is_due = warned_at.get(subject).is_none_or(|last| last.elapsed() >= WARNING_PAUSE);
        if is_due {
            warned_at.insert(subject.to_owned(), Instant::now());
        }
        is_due
    }
}

pub(crate) fn log_warnings(warnings: &[Warning]) {
    for Warning { reason, hint, .. } in warnings {
        warn(format_args!("{reason}: {hint}"));
    }
}

/// A program without a logger gets the warning on standard error. Otherwise it could miss records and never know.
pub(crate) fn warn(message: fmt::Arguments<'_>) {
    if log::max_level() == log::LevelFilter::Off {
        let _ = writeln!(io::stderr(), "winnow: {message}");
    } else {
        log::warn!(target: "winnow_client", "{message}");
    }
}
