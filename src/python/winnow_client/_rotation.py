"""Reads a group's partitions in turn, and knows where each record came from. Readers and consumers are built on it."""

import time
from collections import OrderedDict
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from threading import Event, Thread
from weakref import WeakKeyDictionary

from ._connection import Connection
from ._errors import PartitionLostError, StaleRecordError, TransportError, WinnowError
from ._fence import Fence, Policy
from ._membership import Claim
from ._partition import IDLE_SECONDS, PageBudgets, Partition
from ._record import Record
from ._start import WireStart


class Rotation:
    def __init__(
        self,
        connection: Connection,
        fence: Fence,
        budgets: PageBudgets,
        partitions: Iterable[int] | None,
        start: WireStart,
    ) -> None:
        self.fence = fence
        #: By id. The first has the next turn.
        self.partitions: OrderedDict[int, Partition] = OrderedDict()
        #: Ends a `rest`.
        self.wake = Event()
        self._connection = connection
        self._group = fence.group
        self._budgets = budgets
        self._origins: WeakKeyDictionary[Record, Partition] = WeakKeyDictionary()
        if partitions is not None:
            for id in partitions:
                self.open(id, None, start)
            if not self.partitions:
                raise ValueError("partitions is empty. Name at least one, such as [0].")

    @property
    def held(self) -> list[Partition]:
        return [partition for partition in list(self.partitions.values()) if not partition.is_lost]

    def open(self, id: int, claim: Claim | None, start: WireStart) -> None:
        self.partitions[id] = Partition(self._connection, self.fence, self._budgets, id, claim, start)

    def under(self, claim: Claim) -> Partition | None:
        """Return the partition if it was opened under this very claim."""
        partition = self.partitions.get(claim.partition)
        return partition if partition and partition.claim is claim else None

    def rejoin(self, predecessor: Policy | None = None) -> None:
        """Read again what is not done. With a `predecessor`, the next policy must follow that one."""
        self.fence = replace(self.fence, predecessor=predecessor, policy=None, is_outdated=False)
        for partition in self.held:
            self.open(partition.id, partition.claim, partition.restart)

    def read(self) -> list[Record]:
        """Ask each partition that is ready, until one has records."""
        self.wake.clear()
        if self.fence.is_outdated:
            self.rejoin(self.fence.policy)
            # A replica that lags may serve the old policy again. Its records must not repeat at full speed.
            for partition in self.held:
                partition.rest(IDLE_SECONDS)
        for partition in self._readable():
            if partition.rests_until > time.monotonic():
                continue
            self.partitions.move_to_end(partition.id)
            try:
                records = partition.read()
                self._origins.update(dict.fromkeys(records, partition))
            except KeyboardInterrupt:
                # A notebook may read on, and the interrupted page would never be delivered.
                self.open(partition.id, partition.claim, partition.restart)
                raise
            except WinnowError:
                if not partition.is_lost and not self.fence.is_outdated:
                    raise
                records = []
            if self.fence.is_outdated:
                self.wake.set()
                break
            if records:
                return records
        return []

    def rest(self, seconds_max: float) -> None:
        """Wait until a partition may be ready."""
        now = time.monotonic()
        self.wake.wait(min([seconds_max, *(partition.rests_until - now for partition in self._readable())]))

    def await_records(self) -> None:
        """If all of a broker's partitions are idle, let one scan wait in the background instead of asking each."""
        idle = self.held
        if self._group.topic.broker is None or not idle:
            return
        if any(partition.is_awaited or partition.idle_at is None for partition in idle):
            return
        for partition in idle:
            partition.is_awaited = True
        Thread(target=self._await, args=(idle,), name=f"winnow wait {self._group}", daemon=True).start()

    def store(self) -> None:
        """Store what is done."""
        _store_all(self.held)

    def store_under(self, claims: list[Claim]) -> None:
        """Store what is done in partitions that a member is giving up. Any thread may call this."""
        _store_all([partition for partition in list(self.partitions.values()) if partition.claim in claims])

    def origin_of(self, record: Record) -> Partition:
        return self._origins[record]

    def holds(self, record: Record) -> bool:
        """True if a record of this rotation may still be handed out."""
        partition = self._origins[record]
        return partition.fence is self.fence and not self.fence.is_outdated and not partition.is_leaving

    def partition_of(self, record: Record) -> Partition:
        """Raises unless the record may be acknowledged. An outdated one may, but its partition stores nothing."""
        if not isinstance(record, Record):
            raise TypeError(f"Expected a record, not {type(record).__name__}. A reader takes several as ack(*records).")
        partition = self._origins.get(record)
        if partition is not None and partition.fence.is_outdated:
            return partition
        if partition is None or partition.fence is not self.fence:
            raise StaleRecordError(
                "This record is a copy, came from another reader, or was read before rejoin(). "
                "Read it again before you acknowledge it."
            )
        if partition.is_lost:
            raise PartitionLostError(partition.id)
        return partition

    def _readable(self) -> list[Partition]:
        return [one for one in self.held if not (one.is_awaited or one.acks.is_full or one.is_leaving)]

    def _await(self, idle: list[Partition]) -> None:
        try:
            # The reads that follow meet any trouble again.
            with suppress(WinnowError):
                idle[0].await_records(idle[1:])
        finally:
            for partition in idle:
                partition.idle_at = None
                partition.is_awaited = False
            self.wake.set()


def _store_all(partitions: list[Partition]) -> None:
    """A refusal in one partition doesn't cost the progress of the others."""
    refusal = None
    for partition in partitions:
        try:
            with suppress(PartitionLostError):
                partition.store()
        except WinnowError as error:
            if isinstance(error, TransportError):
                raise
            refusal = refusal or error
    if refusal:
        raise refusal
