"""Reads a group's page, and checks it before the application sees it (docs/contract/scan-protocol.md §1).

A page that contradicts itself or its request is discarded whole.
"""

from dataclasses import dataclass
from itertools import pairwise

from ._errors import BlockedRecordError, ReplyError, WinnowError, refusal
from ._fence import Policy
from ._record import Record, record_of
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
    #: What stops the partition after these records.
    blocked_by: WinnowError | None


def page_of(wire: Json, partition: int, generation: str, lowest_offset: int) -> Page:
    try:
        _check(wire, partition, generation, lowest_offset)
        reasons = {entry["offset"]: entry["reason"] for entry in wire["unevaluated"]}
        policy = wire["policy"]
        return Page(
            records=[record_of(partition, one, reasons.get(one["offset"])) for one in wire.get("records", ())],
            policy=Policy(policy["group_id"], policy["policy_generation"], policy["mode"], policy.get("digest")),
            continuation=wire["continuation"],
            examined=wire["examined"],
            next_offset=wire.get("next_scan_offset"),
            safe_ack_offset=wire.get("safe_ack_offset"),
            log_identity=wire.get("log_mark", wire.get("log_identity")),
            log_end=wire.get("frontier", -1) + 1,
            is_at_end=wire["stop"] == "end_of_visible",
            skipped_offsets=wire.get("skipped_offsets", 0),
            left_out=wire.get("left_out", {}),
            blocked_by=_blocker_of(partition, wire["stop"], wire.get("fault", {})),
        )
    except (KeyError, TypeError, ValueError) as error:
        raise ReplyError(f"The service sent an invalid page for partition {partition}: {error!r}") from error


def _check(wire: Json, partition: int, generation: str, lowest_offset: int) -> None:
    if (wire["partition_id"], wire["generation"]) != (partition, generation):
        raise ValueError("it belongs to another partition or generation")
    offsets = [record["offset"] for record in wire.get("records", ())]
    delivered = wire["matched"] + wire["unevaluated_count"]
    if len(offsets) != delivered or wire["examined"] != delivered + wire["rejected"] + wire["dropped"]:
        raise ValueError("its counts do not add up")
    unevaluated = {entry["offset"] for entry in wire["unevaluated"]}
    if len(unevaluated) != wire["unevaluated_count"] or not unevaluated.issubset(offsets):
        raise ValueError("it does not say which records were not evaluated")
    ascending = [lowest_offset - 1, *offsets]
    if any(later <= earlier for earlier, later in pairwise(ascending)):
        raise ValueError("its offsets do not ascend")
    has_range = wire["examined"] > 0 or "safe_ack_offset" in wire
    if has_range and not ascending[-1] <= wire["safe_ack_offset"] < wire["next_scan_offset"]:
        raise ValueError("its safe offset is not between its last record and its next offset")


def _blocker_of(partition: int, stop: str, fault: Json) -> WinnowError | None:
    match stop:
        case "fault":
            return BlockedRecordError(partition, fault)
        case "oversized_record":
            return BlockedRecordError(partition, {**fault, "reason": stop})
        case "corrupt":
            detail = (
                f"Partition {partition} is damaged at byte {fault.get('position')} of segment {fault.get('segment')}. "
                "Check the file with winnow inspect --verify."
            )
            return refusal("source_corrupt", detail)
    return None
