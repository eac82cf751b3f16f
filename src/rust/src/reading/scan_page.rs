//! Reads a group's page, and checks it before the application sees it.
//!
//! A page that contradicts itself or its request is discarded whole.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::ack_tracker::Mark;
use super::fence::Policy;
use crate::error::{Error, ErrorCode, Result};
use crate::record::{Record, WireRecord};

#[derive(Debug)]
pub(super) struct ScanPage {
    pub records: Vec<Record>,
    pub policy: Policy,
    pub continuation: String,
    pub examined: u64,
    /// `None` if nothing was examined, like `end`.
    pub next_offset: Option<u64>,
    /// What may be stored once the records are finished.
    pub end: Option<Mark>,
    /// The offset that the log's next record gets.
    pub log_end: u64,
    pub is_at_end: bool,
    pub skipped_offsets: u64,
    pub left_out: BTreeMap<String, u64>,
    /// What stops the partition after these records.
    pub blocked_by: Option<Error>,
}

#[derive(Deserialize)]
pub(super) struct WirePage {
    partition_id: u32,
    generation: String,
    policy: Policy,
    continuation: String,
    #[serde(default)]
    records: Vec<WireRecord>,
    unevaluated: Vec<Unevaluated>,
    examined: u64,
    matched: u64,
    unevaluated_count: u64,
    rejected: u64,
    dropped: u64,
    next_scan_offset: Option<u64>,
    safe_ack_offset: Option<u64>,
    log_identity: Option<String>,
    log_mark: Option<String>,
    frontier: Option<u64>,
    stop: String,
    #[serde(default)]
    skipped_offsets: u64,
    #[serde(default)]
    left_out: BTreeMap<String, u64>,
    fault: Option<Fault>,
}

#[derive(Deserialize)]
struct Unevaluated {
    offset: u64,
    reason: String,
}

#[derive(Deserialize)]
struct Fault {
    reason: String,
    offset: Option<u64>,
    detail: Option<String>,
    cause: Option<String>,
    segment: Option<u64>,
    position: Option<u64>,
}

impl WirePage {
    /// `lowest_offset` is where the scan began, as far as the client knows.
    pub fn checked(self, partition: u32, generation: &str, lowest_offset: u64) -> Result<ScanPage> {
        let page = if self.partition_id == partition && self.generation == generation {
            self.check_counts().and(self.check_offsets(lowest_offset)).and_then(|()| self.into_page())
        } else {
            Err("it belongs to another partition or generation")
        };
        page.map_err(|why| Error::Reply(format!("The service sent an invalid page for partition {partition}: {why}.")))
    }

    fn check_counts(&self) -> Result<(), &'static str> {
        let sum = |counts: &[u64]| counts.iter().copied().map(u128::from).sum::<u128>();
        let delivered = sum(&[self.matched, self.unevaluated_count]);
        let examined = delivered + sum(&[self.rejected, self.dropped]);
        if self.records.len() as u128 != delivered || u128::from(self.examined) != examined {
            return Err("its counts do not add up");
        }
        Ok(())
    }

    fn check_offsets(&self, lowest_offset: u64) -> Result<(), &'static str> {
        let offsets = || self.records.iter().map(|record| record.offset);
        if !offsets().is_sorted_by(|earlier, later| earlier < later) || offsets().any(|offset| offset < lowest_offset) {
            return Err("its offsets do not ascend");
        }
        let lowest_safe = offsets().next_back().unwrap_or(lowest_offset.saturating_sub(1));
        match (self.safe_ack_offset, self.next_scan_offset) {
            (Some(safe), Some(next)) if (lowest_safe..next).contains(&safe) => Ok(()),
            (None, _) if self.examined == 0 => Ok(()),
            _ => Err("its safe offset is not between its last record and its next offset"),
        }
    }

    fn into_page(self) -> Result<ScanPage, &'static str> {
        let mut reasons: BTreeMap<_, _> = self.unevaluated.into_iter().map(|one| (one.offset, one.reason)).collect();
        let is_counted = reasons.len() as u64 == self.unevaluated_count;
        let records = self.records.into_iter().map(|record| {
            let unevaluated = reasons.remove(&record.offset);
            record.into_record(self.partition_id, unevaluated)
        });
        let records = records.collect();
        if !is_counted || !reasons.is_empty() {
            return Err("it does not say which records were not evaluated");
        }
        Ok(ScanPage {
            records,
            policy: self.policy,
            continuation: self.continuation,
            examined: self.examined,
            next_offset: self.next_scan_offset,
            end: self.safe_ack_offset.map(|offset| Mark { offset, log_identity: self.log_mark.or(self.log_identity) }),
            log_end: self.frontier.map_or(0, |frontier| frontier.saturating_add(1)),
            is_at_end: self.stop == "end_of_visible",
            skipped_offsets: self.skipped_offsets,
            left_out: self.left_out,
            blocked_by: blocker_of(self.partition_id, &self.stop, self.fault)?,
        })
    }
}

fn blocker_of(partition: u32, stop: &str, fault: Option<Fault>) -> Result<Option<Error>, &'static str> {
    match (stop, fault) {
        ("fault" | "oversized_record", Some(Fault { offset: Some(offset), reason, detail, cause, .. })) => {
            Ok(Some(Error::BlockedRecord { partition, offset, reason, detail, cause }))
        }
        ("fault" | "oversized_record", _) => Err("it does not say which record stops it"),
        ("corrupt", fault) => {
            let place = (fault.and_then(|fault| fault.position.zip(fault.segment)))
                .map(|(position, segment)| format!(" at byte {position} of segment {segment}"))
                .unwrap_or_default();
            let detail =
                format!("Partition {partition} is damaged{place}. Check the file with winnow inspect --verify.");
            Ok(Some(Error::refusal(ErrorCode::SourceCorrupt, detail)))
        }
        _ => Ok(None),
    }
}
