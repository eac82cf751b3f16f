"""A record as a scan, a reader or a consumer gives it: with its stored bytes."""

from binascii import a2b_base64
from collections.abc import Callable
from dataclasses import dataclass
from json import JSONDecodeError
from typing import Any

from ._not_json import not_json_error
from ._wire import FloatParser, Json, decode, exact_number

type HeaderValue = bool | int | float | str | bytes | None

_TEXT_KEY_KIND = 2
_HEADER_READERS: dict[str, Callable[[Any], HeaderValue]] = {
    "bool": bool,
    "int": int,
    "uint": int,
    "float": float,
    "string": str,
    "raw": lambda value: value if type(value) is bytes else a2b_base64(value),
}


@dataclass(frozen=True, eq=False)
class Record:
    """One delivery of a record. Acknowledge this very object, not a copy."""

    partition: int
    offset: int
    #: Microseconds since 1970, or 0 if the log has no times.
    timestamp: int
    key: bytes | None
    #: None for a tombstone.
    payload: bytes | None
    #: In stored order, with repeats.
    headers: tuple[tuple[str | bytes, HeaderValue], ...]
    #: The stored bytes of the headers, if they couldn't be parsed.
    header_block: bytes | None
    #: Iggy's id of the record.
    id: int | None
    #: Why the filter couldn't evaluate the record, if a `pass` policy delivered it anyway.
    unevaluated: str | None

    def json(self, *, parse_float: FloatParser = exact_number) -> Any:
        """Parse the payload. A fraction that a float would round is a Decimal, and a tombstone is None.

        Raises `NotJsonError`, which says what the payload looks like.
        """
        if self.payload is None:
            return None
        try:
            return decode(self.payload, parse_float)
        except (JSONDecodeError, UnicodeDecodeError) as cause:
            raise not_json_error(self.partition, self.offset, self.payload, cause) from None

    def header(self, key: str) -> HeaderValue:
        """Return the value of the first header with this key, or None."""
        return next((value for name, value in self.headers if name == key), None)


def record_of(partition: int, wire: Json, unevaluated: str | None) -> Record:
    # PERF: the `__init__` of a frozen dataclass would cost as much as all the rest.
    record = object.__new__(Record)
    members = {
        "partition": partition,
        "offset": wire["offset"],
        "timestamp": int(wire["timestamp"]),
        "key": _bytes_of(wire["key"]) if "key" in wire else None,
        "payload": _bytes_of(wire["payload"]),
        "headers": tuple(map(_header_of, headers)) if (headers := wire.get("headers")) else (),
        "header_block": _bytes_of(wire["header_block"]) if "header_block" in wire else None,
        "id": int(wire["id"]) if "id" in wire else None,
        "unevaluated": unevaluated,
    }
    object.__setattr__(record, "__dict__", members)
    return record


def _bytes_of(value: bytes | str | None) -> bytes | None:
    return value if value is None or type(value) is bytes else a2b_base64(value, strict_mode=True)


def _header_of(wire: Json) -> tuple[str | bytes, HeaderValue]:
    key, value = wire["key"], wire["value"]
    if wire["key_kind"] != _TEXT_KEY_KIND and type(key) is not bytes:
        key = a2b_base64(key)
    return key, None if value is None else _HEADER_READERS[value["kind"]](value["value"])
