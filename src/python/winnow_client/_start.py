"""Where a reader begins in a partition (docs/contract/scan-protocol.md §1)."""

from datetime import datetime
from numbers import Integral
from typing import Literal

from ._wire import Json, instant_of

#: After the group's stored offset, at the first or the last record, at an offset, or at a time.
type Start = Literal["next", "first", "last"] | int | datetime
type WireStart = str | Json


def wire_start(start: object) -> WireStart:
    match start:
        case str("next" | "first" | "last"):
            return start
        case datetime():
            return instant_of(start)
        case Integral() if not isinstance(start, bool) and int(start) >= 0:
            return {"offset": start}
    raise ValueError(f'start must be "next", "first", "last", an offset or a datetime, not {start!r}.')
