"""Reads a group's records and leaves acknowledging them to the application (docs/contract/catalog.md §7)."""

import math
import time
from threading import TIMEOUT_MAX
from typing import Self

from ._errors import WinnowError
from ._record import Record
from ._rotation import Rotation


class Reader:
    """Records may be acknowledged in any order. The stored offset never moves past one that wasn't.

    Call `poll` and `rejoin` from one thread. Any thread may acknowledge or close.
    """

    def __init__(self, rotation: Rotation) -> None:
        self._rotation = rotation
        self._is_closed = False

    @property
    def is_at_end(self) -> bool:
        """True if every partition was at its end when last read. An empty `poll` only means "no match yet"."""
        return not self._rotation.fence.is_outdated and all(partition.is_at_end for partition in self._rotation.held)

    def poll(self, timeout: float | None = None) -> list[Record]:
        """Return the next records of one partition, or none after `timeout` seconds or when closed meanwhile.

        A stuck partition raises after its earlier records, and the next call goes on with the others. A timeout also
        raises if some partition couldn't be read.
        """
        if self._is_closed:
            raise ValueError("This reader is closed. Create a new one to continue reading.")
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        while not (records := self._rotation.read()) and not self._is_closed:
            seconds_left = deadline - time.monotonic()
            if seconds_left <= 0:
                self._raise_trouble()
                break
            self._rotation.rest(min(seconds_left, TIMEOUT_MAX))
        return records

    def ack(self, *records: Record) -> None:
        """Mark the records as handled, and store the offsets up to which all records are.

        Stores nothing if the reader goes on with a newer policy than theirs. They come again if they still match.
        """
        partitions = [self._rotation.partition_of(record) for record in records]
        for partition, record in zip(partitions, records, strict=True):
            partition.acks.finish(record.offset)
        self._rotation.wake.set()
        for partition in set(partitions):
            partition.store()
        if self._rotation.fence.is_outdated:
            self._rotation.wake.set()

    def ack_through(self, record: Record) -> None:
        """Acknowledge this record and every earlier one of its partition."""
        self._rotation.partition_of(record).acks.finish_through(record.offset)
        self.ack(record)

    def rejoin(self) -> None:
        """Go on after the stored offsets with the group's current filter. Earlier records can't be acknowledged."""
        self._rotation.rejoin()

    def close(self) -> None:
        """End reading and store what is done. Records that are still being handled can be acknowledged later."""
        self._is_closed = True
        self._rotation.wake.set()
        self._rotation.store()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        try:
            self.close()
        except WinnowError as failure:
            if error is None:
                raise
            error.add_note(f"The reader's last progress was not stored. {failure}")

    def _raise_trouble(self) -> None:
        for partition in self._rotation.held:
            if partition.trouble:
                raise partition.trouble
