"""Says what a payload looks like if it isn't JSON, and what to do (docs/contract/clients.md).

The other clients have the same rule, and test/fixtures/not-json.json holds all of them to it. No message quotes the
payload.
"""

import re
from contextlib import suppress
from json import JSONDecodeError
from typing import Literal
from uuid import UUID

type PayloadLook = Literal["empty", "broken_json", "text", "confluent", "glue", "compressed", "bytes"]

# Of the control characters, text has only white space and the escape that begins a colour.
_CONTROL = re.compile(rb"[\x00-\x08\x0e-\x1a]")
# An object, or a list with the start of a value. So `[INFO] started` is text.
_JSON_START = re.compile(r'[ \t\r\n]*(\{|\[[ \t\r\n]*[\[{"0-9-])')
# No registry gives out the id 0, and a small 64-bit number begins that way.
_CONFLUENT_PREFIX = re.compile(rb"\x00(?!\x00{4})(.{4})", re.DOTALL)
_GLUE_FRAME = re.compile(rb"\x03[\x00\x05](.{16})", re.DOTALL)
_COMPRESSIONS = {
    "gzip": rb"\x1f\x8b\x08",
    "zlib": rb"\x78[\x01\x5e\x9c\xda]",
    "zstd": rb"\x28\xb5\x2f\xfd",
    "lz4": rb"\x04\x22\x4d\x18",
    "snappy": rb"\x82SNAPPY\x00",
}
_DESERIALIZE = (
    "Decode record.payload with that registry's deserializer. "
    "A search decodes it for you, if the service has the registry."
)


class NotJsonError(ValueError):
    """A record's payload is not JSON. The error is also the `JSONDecodeError` or `UnicodeDecodeError` of `json.loads`.

    It is no `WinnowError`, because the record was delivered as it should be.
    """

    partition: int
    offset: int
    looks_like: PayloadLook
    _message: str
    _made_from: tuple[object, ...]

    def __str__(self) -> str:
        return self._message

    def __reduce__(self) -> tuple[object, ...]:
        # A pool of processes pickles the error, and `JSONDecodeError` would keep only its own members.
        return not_json_error, self._made_from


class NotJsonSyntaxError(NotJsonError, JSONDecodeError):
    pass


class NotJsonEncodingError(NotJsonError, UnicodeDecodeError):
    def __init__(self, *details: object) -> None:
        UnicodeDecodeError.__init__(self, *details)  # type: ignore[arg-type]


def not_json_error(
    partition: int, offset: int, payload: bytes, cause: JSONDecodeError | UnicodeDecodeError
) -> NotJsonError:
    error: NotJsonError
    if isinstance(cause, JSONDecodeError):
        error = NotJsonSyntaxError(cause.msg, cause.doc, cause.pos)
    else:
        error = NotJsonEncodingError(*cause.args)
    error.partition, error.offset = partition, offset
    error.looks_like, says, advice = _look_of(payload)
    error._message = f"Record {offset} of partition {partition} is not JSON. It {says}. {advice}"
    error._made_from = (partition, offset, payload, cause)
    return error


def _look_of(payload: bytes) -> tuple[PayloadLook, str, str]:
    """Return the kind of a payload, the words for it, and advice."""
    if not payload:
        return "empty", "is empty", "Check record.payload before you parse it."
    if not _CONTROL.search(payload):
        with suppress(UnicodeDecodeError):
            if _JSON_START.match(payload.decode("utf-8-sig")):
                advice = "Look at record.payload, and fix its producer."
                return "broken_json", "begins like JSON, but is malformed or cut off", advice
            return "text", "is text", "Read it with record.payload.decode()."
    if prefix := _CONFLUENT_PREFIX.match(payload):
        frame = f"behind Confluent's prefix, with schema id {int.from_bytes(prefix[1])}"
        return "confluent", f"looks like Avro, Protobuf or JSON {frame}", _DESERIALIZE
    if prefix := _GLUE_FRAME.match(payload):
        frame = f"in AWS Glue's frame, with schema version {UUID(bytes=prefix[1])}"
        return "glue", f"looks like Avro, Protobuf or JSON {frame}", _DESERIALIZE
    for name, start in _COMPRESSIONS.items():
        if re.match(start, payload):
            return "compressed", f"looks compressed with {name}", "Decompress record.payload before you parse it."
    return "bytes", "is bytes that are not text", "Decode record.payload in the format that its producer writes."
