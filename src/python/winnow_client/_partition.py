"""Reads one partition for a group, page by page, and stores what is done (docs/contract/catalog.md §3, §7).

The stored offset never exceeds `AckTracker.done`. A blocked partition raises only after its earlier records.
"""

import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from threading import Lock
from typing import Self

from ._ack_tracker import AckTracker, Mark
from ._address import GroupAddress
from ._connection import Connection, back_off_seconds
from ._errors import BlockedRecordError, PartitionLostError, PolicyChangedError, ServiceError, WinnowError, refusal
from ._fence import Fence
from ._log_cut import is_cut
from ._membership import Claim
from ._notices import LeftOutRecords, SkippedOffsets
from ._page import Page, page_of
from ._record import Record
from ._start import WireStart
from ._wire import Json

# A partition at its end is asked at most four times a second.
IDLE_SECONDS = 0.25
# An idle consumer notices a change of its group after this time at the latest.
_WAIT_MS = 10_000


@dataclass(frozen=True)
class PageBudgets:
    count: int
    max_examined: int | None
    max_reply_bytes: int | None
    large_records: bool | None
    max_unacked_pages: int

    def __post_init__(self) -> None:
        # The service checks the others.
        if not self.max_unacked_pages >= 1:
            raise ValueError(f"max_unacked_pages must be at least 1, not {self.max_unacked_pages}.")


class Partition:
    """One thread reads. Any thread may finish records and store."""

    def __init__(
        self, connection: Connection, fence: Fence, budgets: PageBudgets, id: int, claim: Claim | None, start: WireStart
    ) -> None:
        self.id = id
        self.fence = fence
        #: None if the partition was assigned by hand.
        self.claim = claim
        self.acks = AckTracker(budgets.max_unacked_pages)
        #: The last record that a joined reader has given to the application.
        self.handed_out_offset = -1
        self.rests_until = 0.0
        self.is_at_end = False
        #: The end of the log, if the last read found nothing new.
        self.idle_at: int | None = None
        #: True while the service is asked to tell when records arrive.
        self.is_awaited = False
        #: Why the last read failed, if it may succeed later.
        self.trouble: WinnowError | None = None
        #: The error that stops this partition but not the others, until a read succeeds.
        self.stuck_at: WinnowError | None = None
        self._connection = connection
        self._group = fence.group
        self._budgets = budgets
        self._start = start
        self._continuation: str | None = None
        self._next_offset: int | None = None
        self._last_read: Mark | None = None
        self._blocked_by: WinnowError | None = None
        self._failures = 0
        self._stored_offset = -1
        self._storing = Lock()

    @property
    def is_lost(self) -> bool:
        return self.claim is not None and self.claim.is_lost

    @property
    def is_leaving(self) -> bool:
        return self.claim is not None and (self.claim.is_wanted or self.claim.is_lost)

    @property
    def is_settled(self) -> bool:
        """True if all that was handed out is stored, or never will be."""
        return self.handed_out_offset <= self._stored_offset or self.fence.is_outdated

    @property
    def restart(self) -> WireStart:
        """Where to read again. A reader with a start of its own doesn't go by the stored offset."""
        offset = self.acks.first_undone
        if offset is None:
            offset = self._next_offset
        return self._start if self._start == "next" or offset is None else {"offset": offset}

    def read(self) -> list[Record]:
        """Return the records of the next page, or none after a temporary failure."""
        self.idle_at = None
        self.is_at_end = False
        try:
            return self._read()
        except WinnowError as error:
            if not error.retryable:
                if _concerns_one_partition(error):
                    self.stuck_at = error
                self.rest(IDLE_SECONDS)
                raise
            self.trouble = error
            self._failures += 1
            self.rest(back_off_seconds(error, self._failures))
            self._connection.notices.retry(error, self._failures)
            return []

    def await_records(self, others: Sequence[Self]) -> None:
        """Return when this idle partition or one of the others may have a new record."""
        ends = [{"partition_id": other.id, "offset": other.idle_at} for other in others]
        start = {"offset": self.idle_at}
        self._scan_from(start, reply="count", max_examined=1, diagnostic=True, wait_ms=_WAIT_MS, wait_for=ends)

    def store(self) -> None:
        """Store what is done. Threads that wait here share the next request."""
        with self._storing:
            done, policy = self.acks.done, self.fence.policy
            if done is None or policy is None or self.fence.is_outdated or done.offset <= self._stored_offset:
                return
            body = {
                "partition_id": self.id,
                "generation": self._group.topic.generation,
                "member": self.claim.member if self.claim else None,
                **done._asdict(),
                **asdict(policy),
            }
            try:
                # Retrying is safe, because the stored offset never goes back.
                with self._conflicts_explained():
                    self._connection.ask("POST", f"{self._group.path}/acks", body)
                self._stored_offset = done.offset
            except PolicyChangedError:
                self.fence.note_change()
                if not self.fence.is_outdated:
                    raise

    def rest(self, seconds: float) -> None:
        self.rests_until = time.monotonic() + seconds

    def _read(self) -> list[Record]:
        blocked_by, self._blocked_by = self._blocked_by, None
        if blocked_by:
            raise blocked_by
        self._pass_skipped()
        page = self._next_page()
        self.stuck_at = self.trouble = None
        self._failures = 0
        self.is_at_end = page.is_at_end
        if page.is_at_end or page.examined == 0:
            self.rest(IDLE_SECONDS)
        if page.records:
            self._blocked_by = page.blocked_by
            return page.records
        self.store()
        if page.blocked_by:
            raise page.blocked_by
        if page.is_at_end and page.examined == 0:
            self.idle_at = page.log_end
        return []

    def _pass_skipped(self) -> None:
        """Move past the record that stops this partition, if the group has skipped it."""
        if not isinstance(self.stuck_at, BlockedRecordError):
            return
        stored = stored_offsets(self._connection, self._group).get(self.id, -1)
        # A reader that replays old records is behind the stored offset anyway. That is no skip.
        if stored == self.stuck_at.offset or (stored > self.stuck_at.offset and self._start == "next"):
            self._continuation = None
            self._next_offset = self.stuck_at.offset + 1

    def _next_page(self) -> Page:
        page = page_of(self._scan(), self.id, self._group.topic.generation, self._next_offset or 0)
        self.fence.admit(page.policy)
        if page.skipped_offsets:
            self._connection.notices.skipped(SkippedOffsets(str(self._group), self.id, page.skipped_offsets))
        if page.left_out:
            self._connection.notices.left_out(LeftOutRecords(str(self._group), self.id, page.left_out))
        if page.hints:
            self._connection.notices.hint(str(self._group), " ".join(page.hints))
        if page.safe_ack_offset is not None:
            self._last_read = Mark(page.safe_ack_offset, page.log_identity)
            self.acks.add([record.offset for record in page.records], self._last_read)
        self._continuation = page.continuation
        if page.next_offset is not None:
            self._next_offset = page.next_offset
        if self._start == "last" and self._next_offset is None and page.is_at_end:
            # The log is empty, so every future record is wanted. The continuation would skip to the last of them.
            self._start, self._continuation = "first", None
        return page

    def _scan(self) -> Json:
        if self._continuation is not None:
            try:
                return self._scan_from({"continue": self._continuation})
            except PolicyChangedError:
                # Only here can a rejoin help. The conflict of a scan without a continuation would come again.
                self.fence.note_change()
                raise
            except ServiceError as error:
                # Continuations are signed, and the service may have restarted with another key.
                if error.code != "invalid_request":
                    raise
            self._check_unstored()
        return self._scan_from(self._start if self._next_offset is None else {"offset": self._next_offset})

    def _check_unstored(self) -> None:
        """Raise `source_changed` if the log has lost what was read and isn't stored yet."""
        mark = self._last_read
        if mark is None or mark.log_identity is None or mark.offset <= self._stored_offset:
            return
        wire = self._scan_from({"offset": mark.offset}, max_examined=1)
        again = page_of(wire, self.id, self._group.topic.generation, mark.offset)
        # A reset is the way on, and it shows as a new policy.
        self.fence.admit(again.policy)
        if is_cut(mark, again):
            detail = (
                f"Partition {self.id} was cut or replaced: it no longer has the record that was read at offset "
                f"{mark.offset}. Reset the group to where it should go on."
            )
            raise refusal("source_changed", detail)

    def _scan_from(self, start: WireStart, **more: object) -> Json:
        body = {
            "v": 1,
            **self._group.topic.members,
            "partition_id": self.id,
            "filters": [{"id": "group", "group": self._group.name}],
            "start": start,
            "min_catalog_position": self._connection.bound_at.get(self._group.path),
            "count": self._budgets.count,
            "max_examined": self._budgets.max_examined,
            "max_reply_bytes": self._budgets.max_reply_bytes,
            "large_records": self._budgets.large_records,
            **more,
        }
        with self._conflicts_explained():
            return self._connection.ask_once("POST", "/v1/scan", body)

    @contextmanager
    def _conflicts_explained(self) -> Iterator[None]:
        try:
            yield
        except ServiceError as error:
            if self.claim and error.field == "/member":
                self.claim.is_lost = True
                raise PartitionLostError(self.id) from error
            if error.code == "conflict":
                raise PolicyChangedError(f"{error} Call rejoin() to go on from the stored offset.") from error
            raise


def stored_offsets(connection: Connection, group: GroupAddress) -> dict[int, int]:
    reply = connection.ask("GET", f"{group.path}/offsets")
    return {entry["partition_id"]: entry["offset"] for entry in reply["offsets"]}


def _concerns_one_partition(error: WinnowError) -> bool:
    if isinstance(error, BlockedRecordError) or error.code in {"source_corrupt", "source_changed", "too_large"}:
        return True
    # The next records are in tiered storage, or in a batch of an unknown version or compression.
    if error.code == "unsupported" and error.field.startswith(("/start", "/segments/")):
        return True
    return error.field in {"/store", "/partition_id"}
