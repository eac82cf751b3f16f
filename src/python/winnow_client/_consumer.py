"""Reads a group and stores its progress by itself (docs/contract/clients.md §4).

No record is stored as done before the application has handled it.
"""

import sys
import time
from collections import deque
from collections.abc import Callable, Generator
from contextlib import closing, suppress
from inspect import iscoroutine
from typing import Self

from ._commit import CommitMode, CommitSchedule
from ._errors import PartitionLostError, StaleRecordError, WinnowError, refusal
from ._membership import Membership
from ._notices import logger
from ._owner import Owner
from ._record import Record
from ._rotation import Rotation
from ._stuck import StuckPartitions

# How often a waiting consumer looks at its claims, and whether it was stopped.
_CHECK_SECONDS = 0.1


class Consumer:
    """Delivers each record at least once, and in order within its partition.

    A record counts as handled when the loop asks for the next one. After an exception or a `break`, it comes again.
    Only `stop` may be called from another thread or a signal handler.
    """

    def __init__(
        self,
        rotation: Rotation,
        *,
        join: Callable[[], Membership] | None,
        stuck: StuckPartitions,
        commit: CommitMode,
    ) -> None:
        self._rotation = rotation
        self._join = join
        self._stuck = stuck
        self._commits = CommitSchedule(commit, rotation.store)
        self._membership: Membership | None = None
        #: The unhandled records of the last page, which may include the one in hand.
        self._batch: deque[Record] = deque()
        self._is_looping = False
        self._is_stopped = False
        self._is_in_block = False
        self._owner = Owner("consumer")

    def __iter__(self) -> Generator[Record]:
        """Yield records until the consumer is stopped. A member is in its group only while this loop runs."""
        self._owner.claim()
        if self._is_stopped:
            return
        if self._is_looping:
            raise RuntimeError("This consumer is in a loop already. Give each thread a consumer of its own.")
        self._is_looping = True
        try:
            self._membership = self._join() if self._join else None
            while not self._is_stopped:
                if record := self._next_record():
                    if self._membership:
                        self._membership.note_pause()
                    yield record
                    # The loop's body may have forked.
                    self._owner.claim()
                    if self._membership:
                        self._membership.note_return()
                    self._finish(record)
        except BaseException:
            self._abandon_loop()
            raise
        # A member keeps its partitions to the end of the `with` block, so that the last records can be committed.
        if not (self._commits.is_manual and self._is_in_block):
            self._end_loop()
        elif self._membership:
            self._membership.note_pause()

    def run(self, handler: Callable[[Record], object]) -> None:
        """Call `handler` with each record until the consumer is stopped. Raises what the handler raises."""
        with closing(iter(self)) as records:
            for record in records:
                result = handler(record)
                if iscoroutine(result):
                    result.close()
                    raise TypeError("The handler must finish its record before it returns, so it cannot be async.")

    def commit(self, record: Record) -> None:
        """Store this record and all before it in its partition as done.

        Stores nothing if the consumer goes on with a newer policy. The record then comes again if it still matches.
        """
        self._owner.claim()
        partition = self._rotation.partition_of(record)
        partition.acks.finish_through(record.offset)
        self._remove_from_batch(record)
        partition.store()

    def rejoin(self) -> None:
        """Go on after a `PolicyChangedError`, from the stored offsets and with the group's current filter."""
        self._rotation.rejoin()

    def stop(self) -> None:
        """End the loop after the record in hand."""
        self._is_stopped = True

    def close(self) -> None:
        """Stop, store what was handled, and leave the group. Unlike with `stop`, a record in hand comes again."""
        self.stop()
        self._end_loop()

    def __enter__(self) -> Self:
        self._is_in_block = True
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        if error is not None:
            self._abandon_loop()
        self.close()

    def _next_record(self) -> Record | None:
        """Return the record to handle, or take one step towards the next."""
        if self._membership and self._membership.has_given_up:
            self._come_back(self._membership)
        if self._commits.is_due(has_batch_ended=not self._batch):
            self._store()
        if self._membership:
            self._follow_claims(self._membership)
        if self._is_stopped:
            return None
        if not self._batch or not self._rotation.holds(self._batch[0]):
            self._batch = deque(self._read())
        elif self._membership and not self._membership.has_time_for_record:
            time.sleep(_CHECK_SECONDS)
        else:
            return self._batch[0]
        return None

    def _come_back(self, ended: Membership) -> None:
        """Join again, once the member that reached its poll limit has left."""
        ended.leave()
        if self._join and not (ended.failure or self._is_stopped):
            self._membership = self._join()

    def _read(self) -> list[Record]:
        try:
            records = self._rotation.read()
        except WinnowError as error:
            partitions = self._rotation.partitions.values()
            stuck = next((partition for partition in partitions if partition.stuck_at is error), None)
            if stuck is None:
                raise
            # A record can be skipped only after everything before it is stored.
            self._store()
            if not stuck.fence.is_outdated:
                self._stuck.note(stuck, error, partitions)
            return []
        if not records:
            self._rotation.await_records()
            self._rotation.rest(_CHECK_SECONDS)
        return records

    def _finish(self, record: Record) -> None:
        self._remove_from_batch(record)
        # If the partition has moved or the consumer has rejoined meanwhile, the record is read again.
        with suppress(PartitionLostError, StaleRecordError):
            acks = self._rotation.partition_of(record).acks
            if not self._commits.is_manual:
                acks.finish(record.offset)
                self._commits.note_handled()
            elif acks.is_full and not self._batch:
                # The application only runs when it gets a record, so a pause could last for ever.
                detail = (
                    f"Partition {record.partition} has {acks.pages_max} batches that aren't committed, which is the "
                    "limit. A batch may be one record. Call commit() more often."
                )
                raise refusal("too_large", detail)

    def _remove_from_batch(self, record: Record) -> None:
        if self._batch and self._batch[0] is record:
            self._batch.popleft()

    def _store(self) -> None:
        """Keep trying until the service is back, since reading needs it too."""
        while not self._is_stopped:
            try:
                self._rotation.store()
                self._commits.reset()
                return
            except WinnowError as error:
                if not error.retryable:
                    raise
                time.sleep(error.retry_after_seconds)

    def _follow_claims(self, membership: Membership) -> None:
        if membership.failure:
            raise membership.failure
        for claim in membership.claims:
            if claim.is_wanted or claim.is_lost:
                self._store()
                # A stopped consumer stores and releases everything when its loop ends.
                if not self._is_stopped:
                    membership.release(claim)
            elif not self._rotation.under(claim):
                self._rotation.open(claim.partition, claim, "next")

    def _abandon_loop(self) -> None:
        """Only logs a failure. After a `break` nobody could catch it, and after an exception it would hide that."""
        try:
            self._end_loop()
        except WinnowError as error:
            logger.warning("The consumer's last progress was not stored, so some records may come again. %s", error)

    def _end_loop(self) -> None:
        # While Python exits, the heartbeat thread is frozen and can't be joined.
        if not self._is_looping or sys.is_finalizing() or self._owner.is_another_process:
            return
        self._is_looping = False
        self._commits.reset()
        try:
            self._rotation.store()
        finally:
            if self._membership:
                self._membership.leave()
