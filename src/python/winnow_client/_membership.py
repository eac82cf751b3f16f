"""One stay of a consumer in its group (docs/contract/catalog.md §4).

A thread sends heartbeats and notes the answers in claims. The consumer acts on those between two records, so it never
releases a partition whose record is being handled. The lease counts from when its heartbeat was sent, so it ends here
before it ends in the service.
"""

import itertools
import math
import time
import uuid
from contextlib import suppress
from dataclasses import dataclass
from threading import Event, Lock, Thread

from ._address import GroupAddress
from ._connection import Connection, back_off_seconds
from ._errors import WinnowError
from ._notices import logger
from ._wire import Json

# The service's own pace, which the member keeps while heartbeats fail.
_HEARTBEATS_PER_LEASE = 8


@dataclass(eq=False)
class Claim:
    """A member's hold on a partition. If the partition leaves and comes back, it has a new claim."""

    member: str
    partition: int
    #: Another member is to get the partition, once this one has stored its progress.
    is_wanted: bool = False
    is_lost: bool = False


class Membership:
    def __init__(self, connection: Connection, group: GroupAddress, lease_seconds: float) -> None:
        #: What has ended the heartbeats. The consumer raises it.
        self.failure: BaseException | None = None
        self._connection = connection
        self._group = group
        self._lease_seconds = lease_seconds
        self._lease_ends_at = -math.inf
        self._member = str(uuid.uuid4().int)
        self._partition_count: int | None = None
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

    def release(self, claim: Claim) -> None:
        """Tell the service at once that the partition is free."""
        claim.is_lost = True
        with self._claims_lock:
            if self._claims.get(claim.partition) is claim:
                del self._claims[claim.partition]
        self._wake.set()

    def leave(self) -> None:
        """Free all partitions. If the service is away, the end of the lease does that."""
        self._is_leaving = True
        self._wake.set()
        # A heartbeat that arrived after the leave would join the group again.
        self._thread.join()
        for claim in self.claims:
            self.release(claim)
        with suppress(WinnowError):
            self._send("leave", {}, self._lease_seconds / 2)

    def _run(self) -> None:
        try:
            self._keep_beating()
        except BaseException as error:
            self.failure = error

    def _keep_beating(self) -> None:
        failures = 0
        for sequence in itertools.count():
            self._wake.clear()
            if self._is_leaving:
                return
            try:
                pause_seconds = self._beat(sequence)
                failures = 0
            except WinnowError as error:
                if not error.retryable:
                    raise
                if time.monotonic() < self._lease_ends_at:
                    pause_seconds = self._lease_seconds / _HEARTBEATS_PER_LEASE
                else:
                    failures += 1
                    pause_seconds = back_off_seconds(error, failures)
                self._connection.notices.retry(error, failures)
            self._wake.wait(pause_seconds)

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
                self._claims[partition].is_wanted = True
            for partition in assigned - self._claims.keys():
                self._claims[partition] = Claim(self._member, partition)
        count = assignment.get("partition_count")
        if count == 0 and self._partition_count != 0:
            logger.warning("Topic %s doesn't exist or has no partitions. Waiting.", self._group.topic)
        self._partition_count = count

    def _send(self, route: str, body: Json, silence_seconds: float) -> Json:
        path = f"{self._group.path}/members/{route}"
        return self._connection.ask_once("POST", path, {"member": self._member, **body}, silence_seconds)
