"""The arguments of `test` and `preview`, which topics, groups and views share."""

import json
from collections.abc import Mapping
from decimal import Decimal
from typing import TypeAlias, TypedDict

from ._wire import Json

#: Text and bytes are taken as stored, a dictionary as JSON, and None as a tombstone.
Payload: TypeAlias = Json | str | bytes | None


class Envelope(TypedDict, total=False):
    """What a tested record has beside its payload."""

    key: str | bytes
    headers: Mapping[str, bool | int | float | str | bytes]


class Sample(TypedDict, total=False):
    """The records to examine. By default they are the topic's newest 1,000."""

    partition_id: int
    from_offset: int
    max_examined: int


class PreviewOptions(Sample, total=False):
    max_records: int
    explain: bool


def tested_record(payload: Payload, envelope: Envelope) -> Json:
    text = _json_of(payload) if isinstance(payload, dict) else payload
    record: Json = {**envelope, "payload": _bytes_of(text)}
    if "key" in envelope:
        record["key"] = _bytes_of(envelope["key"])
    if "headers" in envelope:
        record["headers"] = [{"key": key, "value": _header_of(value)} for key, value in envelope["headers"].items()]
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


def _bytes_of(value: str | bytes | None) -> bytes | None:
    return value.encode() if isinstance(value, str) else value


def _header_of(value: object) -> Json:
    match value:
        case bool():
            return {"kind": "bool", "value": value}
        case int():
            return {"kind": "int" if value < 0 else "uint", "value": f"{value:d}"}
        case float():
            return {"kind": "float", "value": value}
        case bytes():
            return {"kind": "raw", "value": value}
    return {"kind": "string", "value": value}
