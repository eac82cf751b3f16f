"""Adds up the counts of a search's replies (docs/contract/search.md §7).

Values stay JSON text until the end, because Python takes 1, 1.0 and true for the same key.
"""

import math
from collections import Counter, defaultdict
from dataclasses import dataclass, field

from ._errors import SearchIncompleteError
from ._notices import logger
from ._search import SearchSummary
from ._wire import FloatParser, Json, decode

# Every reply can bring new values. This is what `winnow grep` keeps.
_ROWS_MAX = 100_000
# Far more than a list of frequent values shows, so that the ones it does show lose little.
_FIELD_VALUES_MAX = 2000

#: The start of a row's interval, and its paths with their JSON texts.
type _Row = tuple[int | None, tuple[tuple[str, str], ...] | None]


@dataclass(frozen=True)
class Counts:
    """The result of a count that has read its whole range."""

    #: The number of matches. It is never approximate.
    total: int
    #: For `by` and `every`: each `count`, with its `values` by path and the `timestamp` of its interval in
    #: microseconds. Oldest first, then most frequent first.
    rows: list[Json]
    #: For each path of `each`: its most frequent `values`, the matches in which it is `present`, and `is_approximate`.
    fields: dict[str, Json]
    #: True if there were too many values. Rare ones are then missing, and a count may be too low.
    is_approximate: bool
    #: The matches whose payload doesn't decode. Their values count as missing.
    undecoded: int
    summary: SearchSummary


@dataclass
class _Tally[Key]:
    counts: Counter[Key] = field(default_factory=Counter)
    is_approximate: bool = False

    def keep_most_frequent(self, length: int) -> None:
        self.is_approximate |= len(self.counts) > length
        self.counts = Counter(dict(self.counts.most_common(length)))


class CountSums:
    def __init__(self, has_rows: bool) -> None:
        self._has_rows = has_rows
        self._rows = _Tally[_Row]()
        self._fields = defaultdict[str, _Tally[str]](_Tally)
        self._present = Counter[str]()
        self._undecoded = 0

    def add(self, last: Json) -> None:
        """Take the last frame of a reply, which has all its counts."""
        self._undecoded += last.get("counts_undecoded", 0)
        if self._has_rows:
            for row in last.get("counts", ()):
                texts = tuple(row["values_json"].items()) if "values_json" in row else None
                self._rows.counts[row.get("timestamp"), texts] += row["count"]
            self._rows.is_approximate |= last.get("counts_approximate", False)
            self._rows.keep_most_frequent(_ROWS_MAX)
        for counted in last.get("field_counts", ()):
            self._present[counted["path"]] += counted["present"]
            tally = self._fields[counted["path"]]
            tally.counts.update({value["value_json"]: value["count"] for value in counted["values"]})
            tally.is_approximate |= counted.get("is_approximate", False)
            tally.keep_most_frequent(_FIELD_VALUES_MAX)

    def result(self, summary: SearchSummary, parse_float: FloatParser, *, may_lack_rows: bool) -> Counts:
        if self._rows.is_approximate and not may_lack_rows:
            raise SearchIncompleteError("Too many values to count. Set on_problem for approximate counts.", "too_large")
        try:
            rows = [_row_of(row, count, parse_float) for row, count in self._rows.counts.items()]
            fields = {path: self._field_of(path, parse_float) for path in self._fields}
        except (ValueError, ArithmeticError, RecursionError) as error:
            why = "A counted value has a number too large or a nesting too deep for Python. Count by another path."
            raise SearchIncompleteError(why, "too_large") from error
        rows.sort(key=lambda row: row.get("timestamp", math.inf))
        is_approximate = self._rows.is_approximate or any(tally.is_approximate for tally in self._fields.values())
        if is_approximate:
            logger.warning("The counts are approximate: rare values are missing, and a count may be too low.")
        if self._undecoded:
            logger.warning("Matches whose payload doesn't decode are counted without its values: %d", self._undecoded)
        return Counts(summary.totals["matched"], rows, fields, is_approximate, self._undecoded, summary)

    def _field_of(self, path: str, parse_float: FloatParser) -> Json:
        tally = self._fields[path]
        values = [{"value": decode(text, parse_float), "count": count} for text, count in tally.counts.items()]
        return {"present": self._present[path], "values": values, "is_approximate": tally.is_approximate}


def _row_of(key: _Row, count: int, parse_float: FloatParser) -> Json:
    timestamp, texts = key
    row: Json = {} if timestamp is None else {"timestamp": timestamp}
    if texts is not None:
        row["values"] = {path: decode(text, parse_float) for path, text in texts}
    return {**row, "count": count}
