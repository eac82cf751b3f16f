"""The client's errors. Each has one of the service's error codes (docs/reference/http.md)."""

from typing import Literal, NotRequired, TypedDict

from ._wire import Json


class Finding(TypedDict):
    """What a check before a change found (docs/contract/filter-check.md). Match on `reason`, and show `hint`."""

    level: Literal["mistake", "unchecked", "note"]
    reason: str
    hint: str
    pointer: str
    position: NotRequired[int]


class WinnowError(Exception):
    """The base class. `retryable` means that the same call may succeed later."""

    code = "backend"
    retryable = False
    retry_after_seconds = 0.0
    #: The member of the request that the service refused, as a JSON pointer. Empty if it names none.
    field = ""


class ServiceError(WinnowError):
    """The service refused. `problem` is all that it said."""

    def __init__(self, problem: Json) -> None:
        super().__init__(problem)
        self.problem = problem
        self.code = problem["code"]
        self.retryable = problem["retryable"]
        self.field = problem.get("field", "")
        #: What the checks found, if they refuse a view or a group's filter. Otherwise it is empty.
        self.findings: list[Finding] = problem.get("findings", [])
        #: The reasons to pass as `overrule` to make that change anyway. Empty if overruling wouldn't let it through.
        self.overrule: list[str] = problem.get("overrule", [])

    def __str__(self) -> str:
        return str(self.problem["detail"])


def refusal(code: str, detail: str) -> ServiceError:
    """Make the error for trouble that the service shows inside a successful reply."""
    return ServiceError({"code": code, "detail": detail, "retryable": code == "unavailable"})


class TransportError(WinnowError):
    """The service was unreachable or silent, or its reply was cut off. The outcome is unknown.

    It isn't `retryable` if TLS fails in a way that lasts, as with a certificate that isn't trusted.
    """

    code = "unavailable"
    retryable = True


class ReplyError(WinnowError):
    """A reply breaks the protocol."""


class SearchIncompleteError(WinnowError):
    """More records may match than the search has given."""

    def __init__(self, why: str, code: str = "unavailable", retryable: bool = False) -> None:
        super().__init__(why)
        self.code = code
        self.retryable = retryable

    def __str__(self) -> str:
        return f"The search is incomplete. {self.args[0]}"


class BlockedRecordError(WinnowError):
    """A record can't be evaluated or is too large. Its partition's earlier records have been delivered."""

    def __init__(self, partition: int, fault: Json) -> None:
        super().__init__(partition, fault)
        self.partition = partition
        self.fault = fault
        self.offset: int = fault["offset"]
        self.reason: str = fault["reason"]
        self.code = "too_large" if self.reason == "oversized_record" else "conflict"

    def __str__(self) -> str:
        record = f"Record {self.offset} of partition {self.partition}"
        if self.reason == "oversized_record":
            return (
                f"{record} does not fit on a page. Read it with a larger max_reply_bytes, or with large_records=True "
                "(up to the service's limits.max_payload_bytes)."
            )
        detail = f", {self.fault['detail']!r}" if "detail" in self.fault else ""
        return (
            f"{record} can't be evaluated: {self.reason}{detail}. It may need another codec or a schema. "
            f"Only if it is broken, go past it with group.skip({self.partition}, {self.offset})."
        )


class PartitionLostError(WinnowError):
    """This member no longer holds the partition."""

    code = "conflict"

    def __init__(self, partition: int) -> None:
        super().__init__(partition)
        self.partition = partition

    def __str__(self) -> str:
        return f"This member no longer holds partition {self.partition}. Its next holder gets all that wasn't stored."


class PolicyChangedError(WinnowError):
    """The group got another filter, or was reset or created again. `rejoin()` continues after its stored offsets."""

    code = "conflict"


class StaleRecordError(WinnowError):
    """The record came from another reader, or was read before `rejoin()`. It was not acknowledged."""

    code = "conflict"
