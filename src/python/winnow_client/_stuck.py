"""Decides what a consumer does when a partition can't go on. It reads the others, and the application hears of it."""

import time
from collections.abc import Callable, Iterable
from weakref import WeakKeyDictionary

from ._errors import WinnowError
from ._notices import logger
from ._partition import Partition

type PartitionErrorHandler = Callable[[WinnowError, int], object]

# The longest that an error waits for the other partitions. Busy ones may never reach their end.
_DEFERRED_SECONDS_MAX = 30


class StuckPartitions:
    def __init__(self, handler: PartitionErrorHandler | None) -> None:
        self._handler = handler
        #: For each partition: its progress with its error, and when that first came.
        self._known: WeakKeyDictionary[Partition, tuple[str, float]] = WeakKeyDictionary()

    def note(self, stuck: Partition, error: WinnowError, partitions: Iterable[Partition]) -> None:
        """Take a failed read. Each error is reported once, or else raised when no partition has more to read."""
        what = f"{stuck.acks.done} {error}"
        known, since = self._known.get(stuck, ("", 0.0))
        if what != known:
            self._report(stuck, error)
            since = time.monotonic()
            self._known[stuck] = what, since
        # If a member raised, the partition would move on and end one member after another.
        if self._handler or stuck.claim:
            return
        has_work = any(not partition.is_at_end and partition.stuck_at is None for partition in partitions)
        if not has_work or time.monotonic() >= since + _DEFERRED_SECONDS_MAX:
            self._known.clear()
            raise error

    def _report(self, stuck: Partition, error: WinnowError) -> None:
        if self._handler:
            self._handler(error, stuck.id)
        elif stuck.claim:
            logger.warning("Partition %d of %s is stuck, and any others go on. %s", stuck.id, stuck.fence.group, error)
