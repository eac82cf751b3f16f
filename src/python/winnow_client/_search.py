"""Runs a search, and goes from one continuation to the next (docs/contract/search.md).

The iteration ends without an error only at the end of the range or at `limit`, and only if `on_problem` has heard of
all that was skipped, or `read_to_end=False` has allowed the skipping.
"""

from collections import Counter
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import closing
from dataclasses import dataclass, field
from typing import Self

from ._connection import Connection
from ._errors import SearchIncompleteError, TransportError
from ._notices import counts_text, log_warnings, logger
from ._owner import Owner
from ._wire import FloatParser, Json, decode

# The largest value that the service takes, so that it cuts no payload.
_VALUE_BYTES_MAX = 2**53 - 1


@dataclass
class TopicSummary:
    """What a search has read of a topic."""

    #: Such as `examined`, `matched`, `broken` and `deleted`.
    totals: Counter[str] = field(default_factory=Counter)
    #: The records that were left out although the filter didn't say no to them, by reason.
    left_out: Counter[str] = field(default_factory=Counter)
    #: The partitions in which an open transaction hid the newest records.
    held_back: list[int] = field(default_factory=list)


@dataclass
class SearchSummary(TopicSummary):
    """What a search has read. It is final when the iteration has ended."""

    #: About the filter, and with `latest` about the keys. They are there before the first match.
    warnings: list[Json] = field(default_factory=list)
    #: True if the whole range was read.
    is_complete: bool = False
    #: For a `TopicSet`: each topic by name. Only these then have `held_back`.
    topics: dict[str, TopicSummary] = field(default_factory=dict)


@dataclass
class SearchRun:
    """The requests of one search. It doesn't refer to its `Search`, so dropping that closes the reply at once."""

    connection: Connection
    body: Json
    parse_float: FloatParser
    on_problem: Callable[[Json], object] | None
    #: Gets the last frame of each reply.
    on_reply: Callable[[Json], object] | None = None
    summary: SearchSummary = field(default_factory=SearchSummary)
    has_succeeded: bool = False
    _unheard: SearchIncompleteError | None = None

    def records(self) -> Generator[Json]:
        body = {**self.body, "max_value_bytes": _VALUE_BYTES_MAX, "json_as_text": True}
        while True:
            try:
                last = yield from self._reply(body)
            except TransportError as error:
                raise SearchIncompleteError(str(error), retryable=error.retryable) from error
            self._add_up(last)
            body["continuation"] = last["continuation"]
            if body.get("limit") is not None:
                body["limit"] -= last["totals"]["matched"]
            if last["frame"] == "error" or last["stop"] == "end_of_range" or body.get("limit") == 0:
                break
        self._conclude(last)

    def _reply(self, body: Json) -> Generator[Json, None, Json]:
        """Yield the records of one reply, and return its last frame."""
        with closing(self.connection.frames("/v1/search", body)) as frames:
            for frame in frames:
                self._warn(frame.get("warnings", ()))
                match frame.get("frame"):
                    case "record":
                        if record := self._record_of(frame):
                            yield record
                    case "problem":
                        self._report(frame)
                    case "end" | "error":
                        return frame
        raise TransportError("Its reply was cut off before the last frame.")

    def _record_of(self, frame: Json) -> Json | None:
        """Parse the JSON texts of a match. One that is beyond Python's limits is a problem of that record alone."""
        del frame["frame"]
        try:
            for text_name, name in (("key_json", "key_value"), ("payload_json", "payload")):
                if text_name in frame:
                    frame[name] = decode(frame.pop(text_name), self.parse_float)
            if (values := frame.pop("values_json", None)) is not None:
                frame["values"] = {path: decode(text, self.parse_float) for path, text in values.items()}
        except ValueError, ArithmeticError, RecursionError:
            detail = "The record matches, but has a number too large or a nesting too deep for Python"
            place: Json = {name: frame[name] for name in ("topic", "partition", "offset") if name in frame}
            self._report({"frame": "problem", **place, "reason": "too_large", "detail": detail})
            return None
        return frame

    def _warn(self, warnings: Iterable[Json]) -> None:
        """Frames repeat the warnings about keys, and each is told once."""
        for warning in warnings:
            if warning not in self.summary.warnings:
                self.summary.warnings.append(warning)
                log_warnings({"warnings": [warning]})

    def _report(self, problem: Json) -> None:
        if self.on_problem:
            self.on_problem(problem)
        elif self.body.get("follow"):
            raise _error_of(problem)
        elif self._unheard is None:
            self._unheard = _error_of(problem)

    def _add_up(self, last: Json) -> None:
        _add_to(self.summary, last)
        for entry in last.get("topics", ()):
            _add_to(self.summary.topics.setdefault(entry["topic"], TopicSummary()), entry)
        self.summary.is_complete = last["is_complete"]
        if self.on_reply:
            self.on_reply(last)

    def _conclude(self, last: Json) -> None:
        if self.summary.left_out:
            counts = counts_text(self.summary.left_out)
            logger.warning("The search left out records that it couldn't evaluate: %s.", counts)
        for part in (last, *last.get("topics", ()), *last["partitions"]):
            if problem := part.get("problem"):
                raise SearchIncompleteError(problem["detail"], problem["code"], problem["retryable"])
        if self._unheard:
            raise self._unheard
        accepts_gaps = self.on_problem or self.body.get("read_to_end") is False
        if last["stop"] == "end_of_range" and not last["is_complete"] and not accepts_gaps:
            raise SearchIncompleteError("The service has not read all of the range.", "conflict")
        self.has_succeeded = True


class Search(Iterator[Json]):
    """The matches of a search, as dictionaries. Nothing is sent until the first one is asked for."""

    def __init__(self, run: SearchRun) -> None:
        self.summary = run.summary
        self._run = run
        self._records = run.records()
        self._owner = Owner("search")

    def __next__(self) -> Json:
        self._owner.claim()
        record = next(self._records, None)
        if record is not None:
            return record
        if self._run.has_succeeded:
            raise StopIteration
        raise SearchIncompleteError("It has failed or was closed. Start another.")

    def close(self) -> None:
        """Cancel the search."""
        if not self._owner.is_another_process:
            self._records.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _add_to(summary: TopicSummary, status: Json) -> None:
    totals = status["totals"]
    summary.totals.update({name: count for name, count in totals.items() if isinstance(count, int)})
    summary.left_out.update(totals.get("left_out", {}))
    summary.held_back = status.get("held_back") or []


def _error_of(frame: Json) -> SearchIncompleteError:
    if "problem" in frame:
        code, what = frame["problem"]["code"], frame["problem"]["detail"]
    elif "deleted" in frame:
        code, what = "source_changed", f"{frame['deleted']} offsets were deleted unread."
    else:
        code, what = "conflict", f"{frame.get('detail', frame['reason'])!r}."
    place = f"Partition {frame['partition']}, offset {frame['offset']}: " if "offset" in frame else ""
    topic = f"Topic {frame['topic']}. " if "topic" in frame else ""
    return SearchIncompleteError(f"{topic}{place}{what} Set on_problem to hear of each problem instead.", code)
