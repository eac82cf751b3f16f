"""Reads a group's records and leaves acknowledging them to the application (docs/contract/clients.md §4)."""

import math
import time
import weakref
from threading import TIMEOUT_MAX, RLock
from typing import Self

from ._errors import PartitionLostError, WinnowError
from ._owner import Owner
from ._partition import IDLE_SECONDS
from ._record import Record
from ._rotation import Rotation
from ._share import Share

# How often a reader without a lease looks for one. Its first poll may wait this long.
_LEASE_CHECK_SECONDS = 0.02


class Reader:
    """Records may be acknowledged in any order. The stored offset never moves past one that wasn't.

    Any thread may call any method. If polls overlap, the newest gets the records and the others return none, because
    their callers may have stopped waiting.
    """

    def __init__(self, rotation: Rotation, share: Share | None) -> None:
        self._rotation = rotation
        self._share = share
        if share:
            # A reader that is dropped without `close` must not keep its partitions for ever.
            weakref.finalize(self, share.abandon)
        self._is_closed = False
        self._owner = Owner("reader")
        #: Held while the rotation reads or rejoins. A callback may call `rejoin` during a read.
        self._turn = RLock()
        self._newest_poll = object()
        self._is_reading = False
        #: Records that were read, and that no poll has returned yet.
        self._kept: list[Record] = []

    @property
    def is_at_end(self) -> bool:
        """True if every partition was at its end when last read. An empty `poll` only means "no match yet".

        False for a joined reader without partitions: those of a dead member may still come, with unread records.
        """
        if self._share and not self._share.is_open:
            return False
        is_read = all(partition.is_at_end for partition in self._rotation.held)
        return is_read and not (self._is_reading or self._kept or self._rotation.fence.is_outdated)

    def poll(self, timeout: float | None = None) -> list[Record]:
        """Return the next records of one partition, or none after `timeout` seconds, a `close` or a newer poll.

        A stuck partition raises after its earlier records, and the next call goes on with the others. A timeout also
        raises if some partition couldn't be read.
        """
        self._owner.claim()
        if self._is_closed:
            raise ValueError("This reader is closed. Create a new one to continue reading.")
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        poll = self._newest_poll = object()
        try:
            if self._share:
                self._share.note_poll(is_waiting=True)
            return self._wait_for(poll, deadline)
        finally:
            if self._share and poll is self._newest_poll:
                self._share.note_poll(is_waiting=False)

    def ack(self, *records: Record) -> None:
        """Mark the records as handled, and store the offsets up to which all records are.

        Stores nothing if the reader goes on with a newer policy than theirs. They come again if they still match.
        If some partition has moved, `PartitionLostError` is raised after the other records are acknowledged.
        """
        self._owner.claim()
        partitions, lost = {}, None
        for record in records:
            try:
                partitions[record] = self._rotation.partition_of(record)
            except PartitionLostError as error:
                lost = error
        for record, partition in partitions.items():
            partition.acks.finish(record.offset)
        self._rotation.wake.set()
        for partition in dict.fromkeys(partitions.values()):
            try:
                partition.store()
            except PartitionLostError as error:
                lost = error
        if self._share:
            self._share.hand_over()
        if self._rotation.fence.is_outdated:
            self._rotation.wake.set()
        if lost:
            raise lost

    def ack_through(self, record: Record) -> None:
        """Acknowledge this record and every earlier one of its partition."""
        self._owner.claim()
        self._rotation.partition_of(record).acks.finish_through(record.offset)
        self.ack(record)

    def rejoin(self) -> None:
        """Go on after the stored offsets with the group's current filter. Earlier records can't be acknowledged.

        A partition that began at a `start` goes on at its first unacknowledged record instead.
        """
        self._owner.claim()
        with self._turn:
            self._rotation.rejoin()

    def close(self) -> None:
        """End reading and store what is done. Records that are still being handled can be acknowledged later.

        But a joined reader leaves its group, so such records go to the partition's next holder.
        """
        if self._owner.is_another_process:
            return
        self._is_closed = True
        self._rotation.wake.set()
        try:
            self._rotation.store()
        finally:
            if self._share:
                self._share.leave()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        try:
            self.close()
        except WinnowError as failure:
            if error is None:
                raise
            error.add_note(f"The reader's last progress was not stored. {failure}")

    def _wait_for(self, poll: object, deadline: float) -> list[Record]:
        while not (records := self._read_for(poll, deadline)) and not self._is_closed and poll is self._newest_poll:
            seconds_left = deadline - time.monotonic()
            if seconds_left <= 0:
                self._raise_trouble()
                break
            if self._share and not self._share.has_lease:
                time.sleep(min(seconds_left, _LEASE_CHECK_SECONDS))
            else:
                self._rotation.rest(min(seconds_left, IDLE_SECONDS))
        return records

    def _read_for(self, poll: object, deadline: float) -> list[Record]:
        """Read once. If a newer poll begins meanwhile, keep the records for it."""
        if not self._turn.acquire(timeout=min(max(deadline - time.monotonic(), 0), TIMEOUT_MAX)):
            return []
        try:
            self._is_reading = True
            if self._share:
                self._share.follow()
                if not self._share.has_lease:
                    return []
            # After a rejoin or a move, the kept records are read again.
            if self._kept and not self._rotation.holds(self._kept[0]):
                self._kept = []
            if not self._kept and poll is self._newest_poll:
                self._kept = self._rotation.read()
            if not self._kept or poll is not self._newest_poll:
                return []
            last = self._kept[-1]
            if self._share and not self._share.hand_out(self._rotation.origin_of(last), last.offset):
                return []
            records, self._kept = self._kept, []
            return records
        finally:
            self._is_reading = False
            self._turn.release()

    def _raise_trouble(self) -> None:
        if self._share and (trouble := self._share.trouble):
            raise trouble
        for partition in self._rotation.held:
            if partition.trouble:
                raise partition.trouble
