"""A scan's page as a group's reader needs it."""

from dataclasses import dataclass

from ._errors import BlockedRecordError, WinnowError, refusal
from ._fence import Policy
from ._record import Record
from ._scan_page import reply_errors, scan_page_of
from ._wire import Json


@dataclass(frozen=True)
class Page:
    records: list[Record]
    policy: Policy
    continuation: str
    examined: int
    #: Both may be None if nothing was examined.
    next_offset: int | None
    safe_ack_offset: int | None
    #: An acknowledgment repeats it, so that the service notices a log that was cut or replaced.
    log_identity: str | None
    log_end: int
    is_at_end: bool
    skipped_offsets: int
    left_out: dict[str, int]
    #: What the first records say about the group's filter, such as a misspelt field.
    hints: list[str]
    #: What stops the partition after these records.
    blocked_by: WinnowError | None


def page_of(wire: Json, partition: int, generation: str, lowest_offset: int) -> Page:
    with reply_errors("page", partition):
        page = scan_page_of(wire, partition, generation, lowest_offset, "records")
        if page.examined > 0 and page.safe_ack_offset is None:
            raise ValueError("it has no safe offset")
        policy = page.policy
        return Page(
            records=page.records,
            policy=Policy(policy["group_id"], policy["policy_generation"], policy["mode"], policy.get("digest")),
            continuation=page.continuation,
            examined=page.examined,
            next_offset=page.next_scan_offset,
            safe_ack_offset=page.safe_ack_offset,
            log_identity=page.log_identity,
            log_end=0 if page.frontier is None else page.frontier + 1,
            is_at_end=page.stop == "end_of_visible",
            skipped_offsets=page.skipped_offsets,
            left_out=page.left_out,
            hints=[one["hint"] for one in wire.get("hints", ())],
            blocked_by=_blocker_of(partition, page.stop, wire.get("fault", {})),
        )


def _blocker_of(partition: int, stop: str, fault: Json) -> WinnowError | None:
    match stop:
        case "fault":
            return BlockedRecordError(partition, fault)
        case "oversized_record":
            return BlockedRecordError(partition, {**fault, "reason": stop})
        case "corrupt":
            detail = (
                f"Partition {partition} is damaged at byte {fault.get('position')} of segment {fault.get('segment')}. "
                "Check the file with winnow inspect."
            )
            return refusal("source_corrupt", detail)
    return None
