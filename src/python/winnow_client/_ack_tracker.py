"""Tracks which offset a reader may store for one partition (docs/contract/clients.md §4).

Pages are added in reading order, but any thread may finish records in any order. If 3, 7 and 9 were returned and 3 and
9 are finished, `done` is 6. It never reaches an unfinished record, and never goes back.
"""

from bisect import bisect_left
from collections import OrderedDict
from collections.abc import Sequence
from dataclasses import dataclass
from threading import Lock
from typing import NamedTuple


class Mark(NamedTuple):
    offset: int
    log_identity: str | None


@dataclass
class _OpenPage:
    first_offset: int
    unfinished: OrderedDict[int, None]
    #: The last offset that this page and any empty pages after it have examined.
    end: Mark


class AckTracker:
    def __init__(self, pages_max: int) -> None:
        self.pages_max = pages_max
        #: None until something is done: a reader knows nothing about the offsets before its start.
        self.done: Mark | None = None
        self._pages: list[_OpenPage] = []
        self._lock = Lock()

    @property
    def is_full(self) -> bool:
        return len(self._pages) >= self.pages_max

    @property
    def first_undone(self) -> int | None:
        """The offset from which reading again would miss nothing. None before the first page."""
        with self._lock:
            if self.done:
                return self.done.offset + 1
            return self._pages[0].first_offset if self._pages else None

    def add(self, offsets: Sequence[int], end: Mark) -> None:
        """Add the next page. An empty one only extends the one before, so it takes no memory."""
        with self._lock:
            if offsets:
                self._pages.append(_OpenPage(offsets[0], OrderedDict.fromkeys(offsets), end))
            elif self._pages:
                self._pages[-1].end = end
            else:
                self.done = end
            self._advance()

    def finish(self, offset: int) -> None:
        with self._lock:
            index = bisect_left(self._pages, offset, key=lambda page: page.end.offset)
            if index < len(self._pages):
                self._pages[index].unfinished.pop(offset, None)
            self._advance()

    def finish_through(self, offset: int) -> None:
        with self._lock:
            for page in self._pages:
                while page.unfinished and next(iter(page.unfinished)) <= offset:
                    page.unfinished.popitem(last=False)
            self._advance()

    def _advance(self) -> None:
        while self._pages and not self._pages[0].unfinished:
            self.done = self._pages.pop(0).end
        if self._pages:
            page = self._pages[0]
            offset = next(iter(page.unfinished)) - 1
            if offset > (self.done.offset if self.done else page.first_offset - 1):
                self.done = Mark(offset, page.end.log_identity)
