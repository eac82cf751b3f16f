//! Reads a page, and checks it before the application sees it.
//!
//! A page that contradicts itself or its request is discarded whole.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::ReplyForm;
use super::outcome::{ScanCounts, ScanFault, ScanPosition, Stop};
use crate::error::Error;
use crate::notices::Warning;
use crate::record::{Record, WireRecord};

/// Some matches of one filter. It may have none, and still move the filter on.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ScanPage {
    /// The id that the scan gave the filter.
    pub filter_id: String,
    /// Empty for [`ReplyForm::Offsets`] and [`ReplyForm::Count`].
    pub records: Vec<Record>,
    /// The offsets of the delivered records. Empty for [`ReplyForm::Count`].
    pub offsets: Vec<u64>,
    /// By offset, why the filter couldn't evaluate a record that a `pass` policy delivered anyway.
    pub unevaluated: BTreeMap<u64, String>,
    /// The records that were dropped as `too_large`. They may match.
    pub too_large_offsets: Vec<u64>,
    /// What the filter did with the records of this page.
    pub counts: ScanCounts,
    /// Where the filter goes on.
    pub position: ScanPosition,
    /// Why the page ends.
    pub stop: Stop,
    /// The record or the damage that stops the filter after this page.
    pub fault: Option<ScanFault>,
    /// How many wanted offsets were already deleted.
    pub skipped_offsets: u64,
    /// The highest offset that is known.
    pub frontier: Option<u64>,
    /// How many further offsets an open transaction hides.
    pub held_back: u64,
    /// The size of a half-written record at the end of a segment that isn't sealed.
    pub torn_bytes: u64,
    /// Which filter ran.
    pub policy: ScanPolicy,
    /// An acknowledgment repeats it, so that the service notices a log that was cut or replaced.
    pub log_identity: Option<String>,
}

/// What selected the records of a [`ScanPage`].
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct ScanPolicy {
    /// For a saved filter or a group: `filtered`, or `unfiltered` if the page has every record.
    pub mode: Option<String>,
    /// The identity of the filter.
    pub digest: Option<String>,
    /// The id of a saved filter.
    pub filter_id: Option<u32>,
    /// Its revision.
    pub revision: Option<u32>,
    /// The id of a group.
    pub group_id: Option<u64>,
    /// A number that rises whenever the group's filter changes or the group is reset.
    pub policy_generation: Option<u64>,
}

/// What the request requires of a page.
pub(crate) struct Expected<'a> {
    pub partition: u32,
    pub generation: &'a str,
    /// Where the page began, as far as the client knows.
    pub lowest_offset: u64,
    pub reply: ReplyForm,
}

#[derive(Deserialize)]
pub(crate) struct WirePage {
    #[serde(default)]
    pub id: String,
    #[serde(default)]
    pub hints: Vec<Warning>,
    partition_id: u32,
    generation: String,
    policy: ScanPolicy,
    continuation: String,
    #[serde(default)]
    records: Vec<WireRecord>,
    #[serde(default)]
    offsets: Vec<u64>,
    unevaluated: Vec<Unevaluated>,
    #[serde(default)]
    too_large_offsets: Vec<u64>,
    examined: u64,
    matched: u64,
    unevaluated_count: u64,
    rejected: u64,
    dropped: u64,
    #[serde(default)]
    left_out: BTreeMap<String, u64>,
    #[serde(default)]
    unvalidated: u64,
    #[serde(default)]
    examined_bytes: u64,
    next_scan_offset: Option<u64>,
    safe_ack_offset: Option<u64>,
    log_identity: Option<String>,
    log_mark: Option<String>,
    frontier: Option<u64>,
    stop: Stop,
    fault: Option<ScanFault>,
    #[serde(default)]
    skipped_offsets: u64,
    #[serde(default)]
    held_back: u64,
    #[serde(default)]
    torn_bytes: u64,
}

#[derive(Deserialize)]
struct Unevaluated {
    offset: u64,
    reason: String,
}

impl WirePage {
    /// The error is for [`invalid_page`].
    pub fn checked(self, expected: &Expected<'_>) -> Result<ScanPage, &'static str> {
        if self.partition_id != expected.partition || self.generation != expected.generation {
            return Err("it belongs to another partition or generation");
        }
        let page = self.into_page(expected.reply).ok_or("a record has no payload")?;
        page.check_counts(expected.reply != ReplyForm::Count)?;
        page.check_offsets(expected.lowest_offset)?;
        Ok(page)
    }

    fn into_page(self, reply: ReplyForm) -> Option<ScanPage> {
        let reasons: BTreeMap<_, _> = self.unevaluated.into_iter().map(|one| (one.offset, one.reason)).collect();
        let offsets = match reply {
            ReplyForm::Offsets => self.offsets,
            _ => self.records.iter().map(|record| record.offset).collect(),
        };
        let records = self.records.into_iter().map(|record| {
            let unevaluated = reasons.get(&record.offset).cloned();
            record.into_record(self.partition_id, unevaluated, reply == ReplyForm::Records)
        });
        Some(ScanPage {
            filter_id: self.id,
            records: records.collect::<Option<_>>()?,
            offsets,
            unevaluated: reasons,
            too_large_offsets: self.too_large_offsets,
            counts: ScanCounts {
                examined: self.examined,
                matched: self.matched,
                rejected: self.rejected,
                unevaluated_count: self.unevaluated_count,
                dropped: self.dropped,
                left_out: self.left_out,
                unvalidated: self.unvalidated,
                examined_bytes: self.examined_bytes,
            },
            position: ScanPosition {
                continuation: self.continuation,
                next_scan_offset: self.next_scan_offset,
                safe_ack_offset: self.safe_ack_offset,
            },
            stop: self.stop,
            fault: self.fault,
            skipped_offsets: self.skipped_offsets,
            frontier: self.frontier,
            held_back: self.held_back,
            torn_bytes: self.torn_bytes,
            policy: self.policy,
            log_identity: self.log_mark.or(self.log_identity),
        })
    }
}

impl ScanPage {
    fn check_counts(&self, has_offsets: bool) -> Result<(), &'static str> {
        let counts = &self.counts;
        let examined = counts.delivered() + u128::from(counts.rejected) + u128::from(counts.dropped);
        if u128::from(counts.examined) != examined || (has_offsets && self.offsets.len() as u128 != counts.delivered())
        {
            return Err("its counts do not add up");
        }
        let is_listed = |offset| !has_offsets || self.offsets.binary_search(offset).is_ok();
        if self.unevaluated.len() as u64 != counts.unevaluated_count || !self.unevaluated.keys().all(is_listed) {
            return Err("it does not say which records were not evaluated");
        }
        Ok(())
    }

    fn check_offsets(&self, lowest_offset: u64) -> Result<(), &'static str> {
        let (first, last) = (self.offsets.first().copied(), self.offsets.last().copied());
        if !self.offsets.is_sorted_by(|earlier, later| earlier < later) || first.is_some_and(|at| at < lowest_offset) {
            return Err("its offsets do not ascend");
        }
        let next = self.position.next_scan_offset.unwrap_or(0);
        if last.is_some_and(|last| last >= next) {
            return Err("its next offset is not above its last record");
        }
        // A diagnostic page has no safe offset.
        let safe_offsets = last.unwrap_or(lowest_offset.saturating_sub(1))..next;
        if self.position.safe_ack_offset.is_some_and(|safe| !safe_offsets.contains(&safe)) {
            return Err("its safe offset is not between its last record and its next offset");
        }
        Ok(())
    }
}

pub(crate) fn invalid_page(partition: u32, why: &str) -> Error {
    Error::Reply(format!("The service sent an invalid page for partition {partition}: {why}."))
}
