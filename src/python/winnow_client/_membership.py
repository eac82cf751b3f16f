"""One stay of a consumer or reader in its group (docs/contract/catalog.md §4).

A thread sends heartbeats and notes the answers in claims. The consumer acts on those between two records, so it never
releases a partition whose record is being handled. The lease counts from when its heartbeat was sent, so it ends here
before it ends in the service. If the application stops reading, the thread ends the stay at the poll limit.
"""

import itertools
import math
import time
import uuid
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from threading import Event, Lock, Thread, current_thread

from ._address import GroupAddress
from ._connection import Connection, back_off_seconds
from ._errors import WinnowError
from ._notices import logger
from ._wire import Json

type GiveUpHandler = Callable[[list[int]], object]
#: Called after each heartbeat, also a failed one. Returns the most seconds until it must be called again.
type BeatHandler = Callable[[], float]

# The service's own pace, which the member keeps while heartbeats fail.
_HEARTBEATS_PER_LEASE = 8


@dataclass(eq=False)
class Claim:
    """A member's hold on a partition. If the partition leaves and comes back, it has a new claim."""

    member: str
    partition: int
    #: True if the reply to the member's first heartbeat granted it.
    is_initial: bool
    #: One lease after the service asked for the partition. A reader releases it by then.
    due_at: float = math.inf
    is_lost: bool = False

    @property
    def is_wanted(self) -> bool:
        """True if another member is to get the partition, once this one has stored its progress."""
        return self.due_at < math.inf

    @property
    def seconds_left(self) -> float:
        return self.due_at - time.monotonic()


@dataclass(frozen=True)
class PollLimit:
    """How long the application may go without reading, and who hears when that time is over."""

    #: Infinite if there is no limit.
    seconds: float
    on_give_up: GiveUpHandler | None
    #: Stores what was handled under these claims, although they are lost.
    store: Callable[[list[Claim]], None]


class Membership:
    def __init__(
        self,
        connection: Connection,
        group: GroupAddress,
        lease_seconds: float,
        limit: PollLimit,
        on_beat: BeatHandler = lambda: math.inf,
    ) -> None:
        #: What has ended the heartbeats. The consumer raises it.
        self.failure: BaseException | None = None
        #: True from the poll limit on. A consumer that comes back needs a new membership.
        self.has_given_up = False
        self.has_joined = False
        #: Why the last heartbeat failed, if the next may succeed.
        self.trouble: WinnowError | None = None
        self._on_beat = on_beat
        self._connection = connection
        self._group = group
        self._lease_seconds = lease_seconds
        self._lease_ends_at = -math.inf
        self._limit = limit
        self._gives_up_at = math.inf
        self._member = str(uuid.uuid4().int)
        self._partition_count: int | None = None
        #: When to warn that the member has no partitions. None while it has some, and infinite after the warning.
        self._warns_at: float | None = None
        self._claims: dict[int, Claim] = {}
        self._claims_lock = Lock()
        self._is_leaving = False
        self._wake = Event()
        self._thread = Thread(target=self._run, name=f"winnow heartbeat {group}", daemon=True)
        self._thread.start()

    @property
    def claims(self) -> list[Claim]:
        with self._claims_lock:
            return list(self._claims.values())

    @property
    def has_time_for_record(self) -> bool:
        """False once half of the lease is gone."""
        return time.monotonic() < self._lease_ends_at - self._lease_seconds / 2

    def note_pause(self) -> None:
        """The application has stopped waiting for records, so its time begins."""
        self._gives_up_at = time.monotonic() + self._limit.seconds

    def note_return(self) -> None:
        """The application waits for records again. Either its claims are lost by now, or it was in time."""
        with self._claims_lock:
            self._gives_up_at = math.inf

    def release(self, claim: Claim) -> None:
        """Tell the service at once that the partition is free."""
        claim.is_lost = True
        with self._claims_lock:
            if self._claims.get(claim.partition) is claim:
                del self._claims[claim.partition]
        self._wake.set()

    def abandon(self) -> None:
        """End the heartbeats, so that the lease runs out. It takes no lock, so the garbage collector may call it."""
        self._is_leaving = True

    def leave(self) -> None:
        """Free all partitions. If the service is away, the end of the lease does that."""
        self._is_leaving = True
        self._wake.set()
        # A heartbeat that arrived after the leave would join the group again.
        if self._thread is not current_thread():
            self._thread.join()
        for claim in self.claims:
            self.release(claim)
        if not self.has_given_up:
            self._send_leave()

    def _run(self) -> None:
        try:
            self._keep_beating()
            if self.has_given_up:
                self._give_up()
        except BaseException as error:
            self.failure = error

    def _keep_beating(self) -> None:
        failures = 0
        for sequence in itertools.count():
            self._wake.clear()
            if self._is_leaving or self._reaches_limit():
                return
            try:
                pause_seconds = self._beat(sequence)
                failures = 0
                self.trouble = None
            except WinnowError as error:
                if not error.retryable:
                    raise
                self.trouble = error
                if time.monotonic() < self._lease_ends_at:
                    pause_seconds = self._lease_seconds / _HEARTBEATS_PER_LEASE
                else:
                    failures += 1
                    pause_seconds = back_off_seconds(error, failures)
                self._connection.notices.retry(error, failures)
            self._pause(min(pause_seconds, self._on_beat()))

    def _pause(self, seconds: float) -> None:
        """Wait for the next heartbeat or the poll limit, whose time may also begin during the wait."""
        ends_at = time.monotonic() + seconds
        while (seconds_left := min(ends_at, self._gives_up_at) - time.monotonic()) > 0:
            if self._wake.wait(min(seconds_left, self._limit.seconds)):
                return

    def _reaches_limit(self) -> bool:
        """At the poll limit, lose all claims before the application can finish its record."""
        with self._claims_lock:
            if time.monotonic() >= self._gives_up_at:
                self.has_given_up = True
                for claim in self._claims.values():
                    claim.is_lost = True
        return self.has_given_up

    def _give_up(self) -> None:
        claims = self.claims
        try:
            self._limit.store(claims)
        except WinnowError as error:
            if not error.retryable:
                self.failure = error
        self._send_leave()
        partitions = sorted(claim.partition for claim in claims)
        if self._limit.on_give_up:
            self._limit.on_give_up(partitions)
        else:
            logger.warning(
                "A member of group %s has not read for %g s, so it gave up its partitions %s. "
                "The record in hand comes again. If records need longer, raise max_poll_interval_seconds.",
                self._group,
                self._limit.seconds,
                partitions,
            )

    def _beat(self, sequence: int) -> float:
        """Send one heartbeat, and return the seconds until the next."""
        held = [claim.partition for claim in self.claims]
        body = {
            "sequence": sequence,
            "held": held,
            "lease_ms": round(self._lease_seconds * 1000),
            "generation": self._group.topic.generation,
            **self._group.topic.place,
        }
        sent_at = time.monotonic()
        # A holder gives up on a silent connection while its lease still has time for another attempt.
        assignment = self._send("heartbeat", body, self._lease_seconds / 2 if held else self._lease_seconds)
        self._note(assignment)
        self._lease_ends_at = sent_at + self._lease_seconds
        return float(assignment["heartbeat_ms"]) / 1000

    def _note(self, assignment: Json) -> None:
        assigned = set(assignment["partitions"])
        with self._claims_lock:
            for partition in self._claims.keys() & assignment["lost"]:
                self._claims.pop(partition).is_lost = True
                self._wake.set()
            for partition in self._claims.keys() - assigned:
                claim = self._claims[partition]
                claim.due_at = min(claim.due_at, time.monotonic() + self._lease_seconds)
            for partition in assigned - self._claims.keys():
                self._claims[partition] = Claim(self._member, partition, is_initial=not self.has_joined)
        self.has_joined = True
        self._warn_if_idle(assignment.get("partition_count"))

    def _warn_if_idle(self, count: int | None) -> None:
        """A new member has no partitions until others hand some over, so that is only worth a warning after a lease."""
        if count == 0 and self._partition_count != 0:
            logger.warning("Topic %s doesn't exist or has no partitions. Waiting.", self._group.topic)
        self._partition_count = count
        if self.claims or count == 0:
            self._warns_at = None
        elif self._warns_at is None:
            self._warns_at = time.monotonic() + self._lease_seconds
        elif time.monotonic() >= self._warns_at:
            self._warns_at = math.inf
            logger.warning("A member of group %s has no partitions. It waits for a free one.", self._group)

    def _send_leave(self) -> None:
        with suppress(WinnowError):
            self._send("leave", {}, self._lease_seconds / 2)

    def _send(self, route: str, body: Json, silence_seconds: float) -> Json:
        path = f"{self._group.path}/members/{route}"
        return self._connection.ask_once("POST", path, {"member": self._member, **body}, silence_seconds)
