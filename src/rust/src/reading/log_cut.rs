//! Notices a log that was cut while a reader had no valid continuation.
//!
//! The service checks the log against a continuation and against the stored offset. After a restart with another key,
//! neither covers the records that were read but not yet stored. So the reader looks at the last of them again, and
//! compares the log's identities:
//!
//! ```text
//! kafka=TOPIC_ID/EPOCH@FIRST-LAST    the topic's id may be empty, and the rest may be missing
//! iggy@OFFSET=FINGERPRINT/POSITION
//! ```

use super::ack_tracker::Mark;
use super::group_page::GroupPage;

/// Takes a page that examined at most one record from `mark` on. Retention and compaction are no cut.
pub(super) fn is_cut(mark: &Mark, again: &GroupPage) -> bool {
    match &again.end {
        Some(Mark { offset, log_identity: Some(identity) }) => {
            mark.log_identity.as_deref().is_some_and(|before| is_another_log(before, identity, *offset == mark.offset))
        }
        _ => again.skipped_offsets == 0 && again.log_end <= mark.offset,
    }
}

fn is_another_log(before: &str, after: &str, is_same_offset: bool) -> bool {
    let (Some(before), Some(after)) = (Identity::parse(before), Identity::parse(after)) else {
        return false;
    };
    let differ = |before: &str, after: &str| !before.is_empty() && !after.is_empty() && before != after;
    differ(before.kind, after.kind)
        || (differ(before.value, after.value) && !differ(before.offset, after.offset))
        || (differ(before.epoch, after.epoch) && is_same_offset)
}

/// A part that is missing is empty.
struct Identity<'a> {
    kind: &'a str,
    offset: &'a str,
    value: &'a str,
    epoch: &'a str,
}

impl<'a> Identity<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let (name, rest) = text.split_once('=')?;
        let (kind, offset) = name.split_once('@').unwrap_or((name, ""));
        let (value, rest) = rest.split_once('/').unwrap_or((rest, ""));
        let epoch = rest.split_once('@').map_or("", |(epoch, _)| epoch);
        Some(Self { kind, offset, value, epoch })
    }
}

#[cfg(test)]
mod tests {
    use super::is_another_log;

    #[test]
    fn only_parts_that_speak_of_the_same_record_tell_two_logs_apart() {
        for (before, after, is_same_offset, expected) in [
            ("kafka=A/1@0-5", "kafka=A/1@5-5", true, false),
            ("kafka=A/1@0-5", "kafka=B/1@5-5", true, true),
            ("kafka=A/1@0-5", "kafka=A/2@5-5", true, true),
            ("kafka=A/1@0-5", "kafka=A/2@9-9", false, false),
            ("kafka=/1@0-5", "kafka=A", true, false),
            ("iggy@5=abc/10", "iggy@5=abc/99", true, false),
            ("iggy@5=abc/10", "iggy@5=def/10", true, true),
            ("iggy@5=abc/10", "iggy@9=def/10", false, false),
            ("iggy@5=abc/10", "kafka=A", true, true),
            ("unknown", "kafka=A", true, false),
        ] {
            assert_eq!(is_another_log(before, after, is_same_offset), expected, "{before} and {after}");
        }
    }
}
