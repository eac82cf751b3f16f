"""The arguments of `test` and `preview`, which topics, groups and views share. A segment lists records alike."""

import json
import math
from base64 import b64encode
from collections.abc import Iterable, Mapping
from decimal import Decimal
from typing import TypedDict

from ._record import HeaderValue
from ._wire import Json

type Content = str | bytes | bytearray | memoryview
#: Text and bytes are taken as stored, a dictionary as JSON, and None as a tombstone.
type Payload = Json | Content | None
#: Pairs may repeat a key.
type Headers = Mapping[str, HeaderValue] | Iterable[tuple[str | bytes, HeaderValue]]

_RAW_KEY_KIND = 1


class Envelope(TypedDict, total=False):
    """What a tested record has beside its payload."""

    key: Content | None
    headers: Headers


class Sample(TypedDict, total=False):
    """The records to examine. By default they are the topic's newest 1,000."""

    partition_id: int
    from_offset: int
    max_examined: int


class PreviewOptions(Sample, total=False):
    max_records: int
    explain: bool


def tested_record(payload: Payload, envelope: Envelope) -> Json:
    record: Json = {**envelope}
    return add_content(record, payload, record.pop("key", None), record.pop("headers", None))


def add_content(record: Json, payload: Payload, key: Content | None, headers: Headers | None) -> Json:
    """Set the members of a request's record, and return it."""
    if payload is not None and type(payload) is not bytes:
        payload = bytes_of(_json_of(payload) if isinstance(payload, dict) else payload)
    record["payload"] = payload
    if key is not None:
        record["key"] = bytes_of(key)
    if headers:
        record["headers"] = [_header_of(*pair) for pair in (headers.items() if hasattr(headers, "items") else headers)]
    return record


def _json_of(value: object) -> str:
    """Like `json.dumps`, which can't write the Decimals that a search returns."""
    match value:
        case Decimal():
            return str(value)
        case dict():
            return "{" + ",".join(f"{_json_of(str(name))}:{_json_of(member)}" for name, member in value.items()) + "}"
        case list():
            return "[" + ",".join(map(_json_of, value)) + "]"
    return json.dumps(value, ensure_ascii=False)


def bytes_of(value: Content) -> bytes:
    """Text is never taken for base64, nor a number for a length."""
    if isinstance(value, str):
        return value.encode()
    if not isinstance(value, bytes | bytearray | memoryview):
        raise TypeError(f"Expected bytes or text, not {type(value).__name__}.")
    return bytes(value)


def _header_of(key: str | bytes, value: object) -> Json:
    header: Json = {"key": key, "value": _typed(value)}
    if isinstance(key, bytes):
        # A filter finds only the keys that are text.
        try:
            header["key"] = key.decode()
        except UnicodeDecodeError:
            header |= {"key": b64encode(key).decode(), "key_kind": _RAW_KEY_KIND}
    return header


def _typed(value: object) -> Json | None:
    match value:
        case None:
            return None
        case bool():
            return {"kind": "bool", "value": value}
        case int():
            return {"kind": "int" if value < 0 else "uint", "value": value if abs(value) < 2**53 else f"{value:d}"}
        case float():
            return {"kind": "float", "value": value if math.isfinite(value) else json.dumps(value)}
        case bytes() | bytearray() | memoryview():
            return {"kind": "raw", "value": bytes(value)}
    return {"kind": "string", "value": value}
