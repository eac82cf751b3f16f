"""Converts between Python's values and the service's JSON and MessagePack. No number loses a digit on the way."""

import json
import operator
from base64 import b64encode
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from numbers import Integral
from typing import Any
from urllib.parse import quote

import msgpack

type Json = dict[str, Any]
type FloatParser = Callable[[str], object]

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def exact_number(text: str) -> float | Decimal:
    """Return a float if it prints as the same number, as 19.99 does. Otherwise return a Decimal."""
    number = float(text)
    shortest = repr(number)
    return number if shortest == text or Decimal(shortest) == Decimal(text) else Decimal(text)


def decode(text: str | bytes, parse_float: FloatParser = exact_number) -> Any:
    return json.loads(text, parse_float=parse_float)


# Stands for a member that is sent as null, where None would leave it out.
NULL = object()


def encode(body: Mapping[str, object]) -> tuple[str, bytes]:
    """Return a request's media type and body. Its own members are left out if they are None.

    A scan with segments is MessagePack. Any other body is JSON, with bytes as base64.
    """
    members = {name: None if value is NULL else value for name, value in without_none(body).items()}
    if "segments" in members:
        # Only JSON can write a lone surrogate or an integer beyond 64 bits, and the service says where it is wrong.
        with suppress(UnicodeEncodeError, OverflowError):
            return "application/msgpack", msgpack.packb(members, default=_plain_value_of)
    return "application/json", json.dumps(members, default=_plain_value_of, allow_nan=False).encode()


def without_none(members: Mapping[str, object]) -> Json:
    return {name: value for name, value in members.items() if value is not None}


def list_of(names: str | Iterable[str]) -> list[str]:
    """A single text is one name, not a list of letters."""
    return [names] if isinstance(names, str) else list(names)


def check_members(overrule: Iterable[str], strict: bool) -> Json:
    """Return the members that tell the service how to treat the findings of its check. Defaults are left out."""
    return without_none({"overrule": list_of(overrule) or None, "strict_check": strict or None})


def path_of(*names: str) -> str:
    # A URL drops these parts, so releasing the filter of the group "." would address the group "filter".
    if {"", ".", ".."} & set(names):
        raise ValueError('A name cannot be empty, "." or "..". Choose another name.')
    return "/v1/" + "/".join(quote(name, safe="") for name in names)


def in_utc(time: datetime) -> datetime:
    if not isinstance(time, datetime) or time.utcoffset() is None:
        raise ValueError(f"{time!r} is not a datetime with a time zone. Give one such as datetime.now(UTC).")
    return time.astimezone(UTC)


def instant_of(time: datetime) -> Json:
    """Times before 1970 become 0, since no record is older."""
    return {"timestamp": max(0, (in_utc(time) - _EPOCH) // timedelta(microseconds=1))}


def _plain_value_of(value: object) -> str | int:
    if isinstance(value, Integral):  # NumPy's integers are no `int`.
        return operator.index(value)
    if not isinstance(value, bytes):
        raise TypeError(f"A request cannot hold a value of type {type(value).__name__}. Use JSON's types or bytes.")
    return b64encode(value).decode()
