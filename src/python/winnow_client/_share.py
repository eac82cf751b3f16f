"""The partitions of a reader that has joined its group (docs/contract/clients.md §4).

A partition that another member is to get hands out no more records. It moves once those already handed out are stored,
or else after one lease. The heartbeat thread sees to that too, so it happens even if the application doesn't poll.
"""

import math
import time
from collections.abc import Callable
from threading import RLock

from ._errors import WinnowError
from ._membership import BeatHandler, Membership
from ._partition import IDLE_SECONDS, Partition
from ._rotation import Rotation
from ._start import WireStart


class Share:
    def __init__(self, rotation: Rotation, join: Callable[[BeatHandler], Membership], start: WireStart) -> None:
        self._rotation = rotation
        self._join = join
        self._start = start
        self._membership: Membership | None = None
        self._has_left = False
        #: Keeps handing out apart from handing over, and joining from leaving. It is never held during a request.
        self._lock = RLock()

    @property
    def has_lease(self) -> bool:
        """True if enough of the lease is left to hand out records."""
        return (membership := self._membership) is not None and membership.has_time_for_record

    @property
    def is_open(self) -> bool:
        """True if the member has partitions, and the rotation has all of them."""
        claims = membership.claims if (membership := self._membership) else []
        return bool(claims) and all(self._rotation.under(claim) and not claim.is_lost for claim in claims)

    @property
    def trouble(self) -> WinnowError | None:
        """Why the member can't read, if that is for lack of a lease."""
        return membership.trouble if (membership := self._membership) and not self.has_lease else None

    def note_poll(self, *, is_waiting: bool) -> None:
        """The poll limit counts the time between polls."""
        if membership := self._membership:
            if is_waiting:
                membership.note_return()
            else:
                membership.note_pause()

    def follow(self) -> None:
        """Join if need be, and open new partitions. Raises what ended the heartbeats, and the next call joins again."""
        ended = self._membership
        if ended and (ended.has_given_up or ended.failure):
            ended.leave()
            self._membership = None
            if ended.has_joined:
                self._start = "next"
            if ended.failure:
                # Without a pause, a program that polls on after errors would join and leave at full speed.
                time.sleep(IDLE_SECONDS)
                raise ended.failure
        with self._lock:
            if self._has_left:
                return
            self._membership = self._membership or self._join(self.hand_over)
            for claim in self._membership.claims:
                if not self._rotation.under(claim):
                    self._rotation.open(claim.partition, claim, self._start if claim.is_initial else "next")

    def hand_out(self, partition: Partition, last_offset: int) -> bool:
        """Return whether the application may have these records. If so, a hand-over waits for them."""
        with self._lock:
            if partition.is_leaving or self._has_left or not self.has_lease:
                return False
            partition.handed_out_offset = last_offset
            return True

    def hand_over(self) -> float:
        """Release each partition that is ready to move. Return the seconds until another must move, ready or not."""
        seconds_left = math.inf
        with self._lock:
            if (membership := self._membership) and not membership.has_given_up:
                for claim in membership.claims:
                    partition = self._rotation.under(claim)
                    is_ready = claim.is_wanted and (partition is None or partition.is_settled)
                    if is_ready or claim.is_lost or claim.seconds_left <= 0:
                        membership.release(claim)
                    else:
                        seconds_left = min(seconds_left, claim.seconds_left)
        return seconds_left

    def leave(self) -> None:
        with self._lock:
            membership = None if self._has_left else self._membership
            self._has_left = True
        if membership:
            membership.leave()

    def abandon(self) -> None:
        if membership := self._membership:
            membership.abandon()
