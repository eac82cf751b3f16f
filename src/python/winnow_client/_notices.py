"""Tells the application of what it would otherwise miss: through its callbacks, or else as warnings in the log."""

import logging
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from ._errors import WinnowError
from ._wire import Json

logger = logging.getLogger("winnow_client")

# A short outage stays out of the log, and a long one doesn't flood it.
_FAILURES_TO_WARN = 3
_WARNING_PAUSE_SECONDS = 60


@dataclass(frozen=True)
class SkippedOffsets:
    """Offsets that the broker deleted before a group read them. `group` is STREAM/TOPIC/GROUP."""

    group: str
    partition: int
    count: int


@dataclass(frozen=True)
class LeftOutRecords:
    """Records of one page that a group didn't get although its filter didn't say no to them, by reason."""

    group: str
    partition: int
    counts: Mapping[str, int]


@dataclass
class Notices:
    on_retry: Callable[[WinnowError], object] | None
    on_skipped: Callable[[SkippedOffsets], object] | None
    on_left_out: Callable[[LeftOutRecords], object] | None
    _warned_at: dict[str, float] = field(default_factory=dict)

    def retry(self, error: WinnowError, failures: int) -> None:
        if self.on_retry:
            self.on_retry(error)
        elif failures >= _FAILURES_TO_WARN and self._may_warn_of("retries"):
            logger.warning("A call fails, and the client tries again. %s", error)

    def skipped(self, offsets: SkippedOffsets) -> None:
        if self.on_skipped:
            self.on_skipped(offsets)
        else:
            logger.warning(
                "The broker deleted offsets before group %s read them: %d in partition %d.",
                offsets.group,
                offsets.count,
                offsets.partition,
            )

    def left_out(self, records: LeftOutRecords) -> None:
        if self.on_left_out:
            self.on_left_out(records)
        elif self._may_warn_of(records.group):
            logger.warning(
                "Group %s left out records of partition %d that its filter couldn't evaluate: %s. "
                "Set on_left_out to hear of all.",
                records.group,
                records.partition,
                counts_text(records.counts),
            )

    def hint(self, group: str, text: str) -> None:
        if self._may_warn_of(f"hints for {group}"):
            logger.warning("The filter of group %s: no_record_fits: %s", group, text)

    def scan(self, topic: str, partition: int, filter_id: str, reason: str, text: str) -> None:
        """A broker scans all the time, and its pages have the same facts. So the log gets each kind once a minute."""
        if self._may_warn_of(f"{reason} in {topic}"):
            logger.warning("Filter %r in partition %d of %s: %s: %s", filter_id, partition, topic, reason, text)

    def _may_warn_of(self, subject: str) -> bool:
        now = time.monotonic()
        if subject in self._warned_at and now < self._warned_at[subject] + _WARNING_PAUSE_SECONDS:
            return False
        self._warned_at[subject] = now
        return True


def counts_text(counts: Mapping[str, int]) -> str:
    """Return a string such as `2 malformed, 1 unknown_schema`."""
    return ", ".join(f"{count} {reason}" for reason, count in counts.items())


def log_warnings(reply: Json) -> None:
    for warning in reply.get("warnings", ()):
        logger.warning("%s: %s", warning["reason"], warning["hint"])
