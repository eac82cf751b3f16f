"""Decides when a consumer stores the records that it has handled."""

import math
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from threading import TIMEOUT_MAX, Timer
from typing import Literal

from ._errors import WinnowError

type CommitMode = Literal["batch", "polling", "all", "each", "manual", "disabled"] | int | timedelta


class CommitSchedule:
    def __init__(self, mode: CommitMode, store: Callable[[], None]) -> None:
        self.is_manual = mode in ("manual", "disabled")
        self._store = store
        self._is_by_batch = False
        self._records_max = math.inf
        self._interval_seconds: float | None = None
        self._unstored = 0
        self._timer: Timer | None = None
        self._is_time_up = False
        match mode:
            # A batch's last record counts as handled when the next batch is asked for, so "all" is "polling".
            # With manual commits, only what was committed is done, so this repeats a commit that failed.
            case "batch" | "polling" | "all" | "manual" | "disabled":
                self._is_by_batch = True
            case "each":
                self._records_max = 1
            case int() if mode > 0 and not isinstance(mode, bool):
                self._records_max = mode
            case timedelta() if mode > timedelta(0):
                self._interval_seconds = min(mode.total_seconds(), TIMEOUT_MAX)
            case _:
                raise ValueError(
                    'commit must be "batch", "each", "manual", or a number of records or a timedelta above 0, '
                    f"not {mode!r}."
                )

    def is_due(self, *, has_batch_ended: bool) -> bool:
        return self._is_time_up or self._unstored >= self._records_max or (self._is_by_batch and has_batch_ended)

    def note_handled(self) -> None:
        self._unstored += 1
        if self._interval_seconds is not None and self._timer is None:
            self._timer = Timer(self._interval_seconds, self._store_in_background)
            self._timer.daemon = True
            self._timer.start()

    def reset(self) -> None:
        """Count from the next handled record."""
        if self._timer:
            self._timer.cancel()
        self._timer = None
        self._unstored = 0
        self._is_time_up = False

    def _store_in_background(self) -> None:
        """A slow handler must not delay the commit. The loop then stores too, and so meets any failure itself."""
        self._is_time_up = True
        with suppress(WinnowError):
            self._store()
