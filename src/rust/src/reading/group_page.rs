//! A scan's page as a group's reader needs it.

use std::collections::BTreeMap;

use super::ack_tracker::Mark;
use super::fence::Policy;
use crate::error::{Error, ErrorCode, Result};
use crate::record::Record;
use crate::scan::page::{Expected, WirePage, invalid_page};
use crate::scan::{ReplyForm, ScanFault, ScanPage, Stop};

#[derive(Debug)]
pub(super) struct GroupPage {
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
    /// What the first records say about the group's filter, such as a misspelt field.
    pub hints: Vec<String>,
    /// What stops the partition after these records.
    pub blocked_by: Option<Error>,
}

impl GroupPage {
    /// `lowest_offset` is where the scan began, as far as the client knows.
    pub fn checked(wire: WirePage, partition: u32, generation: &str, lowest_offset: u64) -> Result<Self> {
        let hints = wire.hints.iter().map(|one| one.hint.clone()).collect();
        let page = wire.checked(&Expected { partition, generation, lowest_offset, reply: ReplyForm::Records });
        page.and_then(|page| Self::of(page, partition, hints)).map_err(|why| invalid_page(partition, why))
    }

    fn of(page: ScanPage, partition: u32, hints: Vec<String>) -> Result<Self, &'static str> {
        if page.counts.examined > 0 && page.position.safe_ack_offset.is_none() {
            return Err("it has no safe offset");
        }
        Ok(Self {
            records: page.records,
            policy: Policy::of(page.policy).ok_or("it does not name the group's policy")?,
            continuation: page.position.continuation,
            examined: page.counts.examined,
            next_offset: page.position.next_scan_offset,
            end: page.position.safe_ack_offset.map(|offset| Mark { offset, log_identity: page.log_identity }),
            log_end: page.frontier.map_or(0, |frontier| frontier.saturating_add(1)),
            is_at_end: page.stop == Stop::EndOfVisible,
            skipped_offsets: page.skipped_offsets,
            left_out: page.counts.left_out,
            hints,
            blocked_by: blocker_of(partition, page.stop, page.fault)?,
        })
    }
}

fn blocker_of(partition: u32, stop: Stop, fault: Option<ScanFault>) -> Result<Option<Error>, &'static str> {
    match (stop, fault) {
        (Stop::Fault | Stop::OversizedRecord, Some(ScanFault { offset: Some(offset), reason, detail, cause, .. })) => {
            Ok(Some(Error::BlockedRecord { partition, offset, reason, detail, cause }))
        }
        (Stop::Fault | Stop::OversizedRecord, _) => Err("it does not say which record stops it"),
        (Stop::Corrupt, fault) => {
            let place = (fault.and_then(|fault| fault.position.zip(fault.segment)))
                .map(|(position, segment)| format!(" at byte {position} of segment {segment}"))
                .unwrap_or_default();
            let detail = format!("Partition {partition} is damaged{place}. Check the file with winnow inspect.");
            Ok(Some(Error::refusal(ErrorCode::SourceCorrupt, detail)))
        }
        _ => Ok(None),
    }
}
