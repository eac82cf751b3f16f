"""Runs one scan, and reads its frames (docs/contract/scan-protocol.md §1).

The iteration ends without an error only after the service's last frame, and only if every filter has seen all its
records. With `partial`, a filter may also stop where its continuation gets further.
"""

from collections import Counter
from collections.abc import Generator, Iterator, Mapping
from contextlib import closing, suppress
from dataclasses import dataclass, field
from typing import Self

from ._connection import Connection
from ._errors import ReplyError, ServiceError, TransportError, WinnowError
from ._notices import counts_text
from ._owner import Owner
from ._scan_page import FilterEnd, ScanPage, ScanPosition, filter_end_of, position_of, reply_errors, scan_page_of
from ._scan_request import ScanRequest
from ._wire import Json

_GO_ON = "Call resume() on the scan to go on."
_STOP_CODES = {"budget": "too_large", "oversized_record": "too_large", "fault": "conflict", "corrupt": "source_corrupt"}


class ScanIncompleteError(WinnowError):
    """More records may match than the scan's pages have given. Those pages stay valid.

    If the scan broke off, `__cause__` is the `ServiceError` or `TransportError`. Otherwise `ends` says why each filter
    stopped. `positions` says where each can go on, and lacks a filter that has got nowhere.
    """

    def __init__(self, why: str, code: str, positions: dict[str, ScanPosition], ends: dict[str, FilterEnd]) -> None:
        super().__init__(why, code, positions, ends)
        self.code = code
        self.positions = positions
        self.ends = ends

    def __str__(self) -> str:
        return f"The scan is incomplete. {self.args[0]}"


@dataclass
class _ScanRun:
    """The reply of one scan. It doesn't refer to its `Scan`, so dropping that closes the reply at once."""

    connection: Connection
    request: ScanRequest
    warnings: dict[str, list[Json]] = field(default_factory=dict)
    hints: dict[str, list[Json]] = field(default_factory=dict)
    positions: dict[str, ScanPosition] = field(default_factory=dict)
    ends: dict[str, FilterEnd] = field(default_factory=dict)
    has_succeeded: bool = False
    _has_begun: bool = False
    _delivered: Counter[str] = field(default_factory=Counter)
    _lowest_offsets: Counter[str] = field(default_factory=Counter)

    def pages(self) -> Generator[ScanPage]:
        try:
            yield from self._reply()
        except (ServiceError, TransportError) as error:
            if not self._has_begun:
                raise
            advice = f"{_GO_ON} " if error.retryable else ""
            broken = ScanIncompleteError(f"{advice}It broke off: {error}", error.code, self.positions, {})
            broken.retryable = error.retryable
            raise broken from error
        self._conclude()

    def _reply(self) -> Generator[ScanPage]:
        with closing(self.connection.frames("/v1/scan", self.request.body, self.request.shard)) as frames:
            for frame in frames:
                self._has_begun = True
                with reply_errors("frame", self.request.partition):
                    page = self._take(frame)
                if page:
                    yield page
                elif self.ends:
                    # Only a reply that is read to its end leaves its connection for the next scan.
                    with suppress(TransportError, ReplyError):
                        next(frames, None)
                    return
        raise TransportError("The scan's reply was cut off before its last frame.")

    def _take(self, frame: Json) -> ScanPage | None:
        match frame["frame"]:
            case "begin":
                for one in frame["filters"]:
                    self._warn(one)
            case "page":
                self._warn(frame)
                return self._page(frame)
            case "end":
                self._end({one["id"]: filter_end_of(one) for one in frame["filters"]})
                self.positions.update({one["id"]: position_of(one) for one in frame["filters"]})
            case "error":
                self.positions.update({one["id"]: position_of(one) for one in frame["filters"]})
                raise ServiceError(frame["problem"])
        return None

    def _warn(self, of_filter: Json) -> None:
        id = of_filter["id"]
        for member, known in (("warnings", self.warnings), ("hints", self.hints)):
            for warning in of_filter.get(member) or ():
                if warning not in known.setdefault(id, []):
                    known[id].append(warning)
                    self._tell(id, warning["reason"], warning["hint"])

    def _page(self, frame: Json) -> ScanPage:
        request, id = self.request, frame["id"]
        if id not in request.entries:
            raise ValueError("it belongs to no filter of the scan")
        page = scan_page_of(frame, request.partition, request.generation, self._lowest_offsets[id], request.reply)
        # A page without progress has no offsets.
        self.positions[id] = position_of(vars(self.positions[id]) | frame if id in self.positions else frame)
        self._delivered[id] += page.matched + page.unevaluated_count
        if page.offsets:
            self._lowest_offsets[id] = page.offsets[-1] + 1
        if page.left_out:
            self._tell(id, "left_out", f"It couldn't evaluate some records: {counts_text(page.left_out)}.")
        if page.skipped_offsets:
            self._tell(id, "skipped_offsets", f"{page.skipped_offsets} offsets were deleted before it read them.")
        if page.held_back:
            self._tell(id, "held_back", "An open transaction hides the newest records.")
        return page

    def _end(self, ends: dict[str, FilterEnd]) -> None:
        if ends.keys() != self.request.entries.keys():
            raise ValueError("it does not say how each filter ended")
        if any(end.matched + end.unevaluated_count != self._delivered[id] for id, end in ends.items()):
            raise ValueError("it counts other matches than the pages had")
        self.ends.update(ends)

    def _tell(self, id: str, reason: str, text: str) -> None:
        self.connection.notices.scan(self.request.topic, self.request.partition, id, reason, text)

    def _conclude(self) -> None:
        unfinished = [end for end in self.ends.values() if not end.is_complete]
        blocked = [end for end in unfinished if not end.can_continue]
        for end in blocked if blocked or self.request.is_partial else unfinished:
            code = _STOP_CODES.get(end.stop, "unavailable")
            error = ScanIncompleteError(_why_of(end), code, self.positions, self.ends)
            error.retryable = end.stop in ("deadline", "cancelled")
            raise error
        self.has_succeeded = True


class Scan(Iterator[ScanPage]):
    """The pages of a scan, of all its filters. Nothing is sent until the first one is asked for.

    Closing or dropping it cancels the scan. It raises `ScanIncompleteError` after the last page if more may match.
    """

    def __init__(self, connection: Connection, request: ScanRequest) -> None:
        self._run = _ScanRun(connection, request)
        self._pages = self._run.pages()
        self._owner = Owner("scan")
        #: The likely mistakes in the filters and segments, by the filter's id. They are there before the first page.
        self.warnings: Mapping[str, list[Json]] = self._run.warnings
        #: The likely mistakes that the first records show, by the filter's id.
        self.hints: Mapping[str, list[Json]] = self._run.hints
        #: Where each filter goes on after the pages so far. It lacks a filter that has got nowhere.
        self.positions: Mapping[str, ScanPosition] = self._run.positions
        #: Why each filter stopped. It is empty until the last page has been read, and if the scan broke off.
        self.ends: Mapping[str, FilterEnd] = self._run.ends

    @property
    def is_complete(self) -> bool:
        """True once every filter has seen all its records. Only then do pages without a match mean "no match"."""
        return bool(self.ends) and all(end.is_complete for end in self.ends.values())

    def resume(self) -> Scan:
        """Close this scan, and return one of the same segments in which each filter goes on after its last page."""
        self.close()
        return Scan(self._run.connection, self._run.request.continued(self.positions))

    def __next__(self) -> ScanPage:
        self._owner.claim()
        page = next(self._pages, None)
        if page is not None:
            return page
        if self._run.has_succeeded:
            raise StopIteration
        why = f"It has failed or was closed. {_GO_ON}"
        raise ScanIncompleteError(why, "unavailable", self._run.positions, self._run.ends)

    def close(self) -> None:
        """Cancel the scan."""
        if not self._owner.is_another_process:
            self._pages.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _why_of(end: FilterEnd) -> str:
    name = f"Filter {end.filter_id!r}"
    if end.can_continue:
        stop = f"the budget for {end.budget}" if end.budget else end.stop
        return f"{name} was stopped by {stop}. {_GO_ON} With partial=True, such a stop is no error."
    fault: Mapping[str, object] = end.fault or {}
    if end.stop == "oversized_record":
        return f"{name} matches record {fault.get('offset')}, which needs a larger max_reply_bytes or large_records."
    if end.stop == "fault":
        detail = f", {fault['detail']!r}" if "detail" in fault else ""
        return (
            f"{name} can't evaluate record {fault.get('offset')}: {fault.get('reason')}{detail}. It may need another "
            "codec or a schema. Only if it is broken, start after it or give the filter a fault_policy."
        )
    return f"{name} was stopped by {end.stop}."
