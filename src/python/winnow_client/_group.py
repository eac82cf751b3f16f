"""A consumer group: its filter, its offsets, and the two ways to read it (docs/contract/catalog.md)."""

import math
import operator
from collections.abc import Iterable
from datetime import datetime
from functools import partial
from types import EllipsisType
from typing import Literal, SupportsIndex, Unpack

from ._address import GroupAddress, TopicAddress
from ._commit import CommitMode
from ._connection import Connection, OperationId
from ._consumer import Consumer
from ._fence import Fence, RejoinHandler
from ._filter import Filter, members_of
from ._membership import GiveUpHandler, Membership, PollLimit
from ._notices import logger
from ._partition import PageBudgets, stored_offsets
from ._reader import Reader
from ._rotation import Rotation
from ._share import Share
from ._start import Start, wire_start
from ._stuck import PartitionErrorHandler, StuckPartitions
from ._trial import Envelope, Payload, PreviewOptions, tested_record
from ._wire import Json, check_members, instant_of, path_of

# The service's default and range.
_LEASE_SECONDS = 10
_LEASE_SECONDS_MIN = 1
_LEASE_SECONDS_MAX = 300
# A partition pauses at so many unfinished pages, so that one forgotten record can't take up ever more memory.
_UNACKED_PAGES = 1024
# The most that the service lists at once.
_REVISIONS_PER_PAGE = 200


class Group:
    """A group is set up once. Its consumers then need only its name.

    Each change takes an `operation_id`. Save it and pass it again after a crash, to get the first outcome back.
    """

    def __init__(self, connection: Connection, topic: TopicAddress, name_or_id: str | int) -> None:
        self._connection = connection
        self._topic = topic
        self._name_or_id = name_or_id

    def create(
        self,
        filter: Filter | EllipsisType = ...,
        *,
        overrule: Iterable[str] = (),
        strict: bool = False,
        operation_id: OperationId | None = None,
    ) -> Json:
        """Create the group with its filter, in one step. The same again changes nothing; another filter is refused.

        Without the argument, the group gets every record. None is refused, because a failed lookup gives None too.
        `overrule` and `strict` are as in `change`.
        """
        body = {"source_generation": self._topic.generation}
        if isinstance(filter, EllipsisType):
            return self._change("PUT", "", body, operation_id)
        body |= members_of(filter) | check_members(overrule, strict)
        return self._change("PUT", "/filter?create=true", body, operation_id)

    def change(
        self,
        filter: Filter,
        *,
        overrule: Iterable[str] = (),
        strict: bool = False,
        operation_id: OperationId | None = None,
    ) -> Json:
        """Swap the filter and all its options. The new one applies from the stored offsets on.

        The service checks the filter, and refuses a mistake with a `ServiceError` that has the `findings`. `overrule`
        names the reasons of findings to accept, and `strict` also refuses what couldn't be checked.
        """
        body = members_of(filter) | check_members(overrule, strict)
        return self._change("PUT", "/filter?replace=true", body, operation_id)

    def filter(self) -> Json:
        """Return the saved `filter`, its `revision`, and the `binding` unless the filter was released."""
        return self._ask("GET", "/filter")

    def revise(self, expected_revision: int, filter: Filter, *, operation_id: OperationId | None = None) -> Json:
        """Add a draft revision, if `expected_revision` is still the latest. The group runs it only after a `change`."""
        body = {**members_of(filter), "expected_revision": expected_revision}
        return self._change("POST", "/filter/revise", body, operation_id)

    def revisions(self) -> list[Json]:
        """Return all revisions of the group's filter, newest first."""
        path = f"{self._revisions_path()}?page_size={_REVISIONS_PER_PAGE}"
        revisions: list[Json] = []
        while True:
            before = f"&before_id={revisions[-1]['revision']}" if revisions else ""
            page = self._connection.ask("GET", path + before)["revisions"]
            revisions += page
            if len(page) < _REVISIONS_PER_PAGE:
                return revisions

    def pause(self, revision: int | None = None, *, operation_id: OperationId | None = None) -> Json:
        """Make reads fail with `revision_disabled`, in every group that runs this revision: by default, the group's."""
        return self._set_enabled(revision, False, operation_id)

    def resume(self, revision: int | None = None, *, operation_id: OperationId | None = None) -> Json:
        return self._set_enabled(revision, True, operation_id)

    def release(self, *, operation_id: OperationId | None = None) -> Json:
        """Take the filter away, so that the group gets every record. The filter stays saved."""
        return self._change("DELETE", "/filter?release=true", {}, operation_id)

    def delete_filter(self, *, operation_id: OperationId | None = None) -> Json:
        """Release the group's own filter, and delete it with all its revisions."""
        return self._change("DELETE", "/filter", {}, operation_id)

    def delete(self, *, operation_id: OperationId | None = None) -> Json:
        """Delete the group and its offsets."""
        return self._change("DELETE", "", {}, operation_id)

    def info(self) -> Json:
        return self._ask("GET", "")

    def test(self, payload: Payload, **envelope: Unpack[Envelope]) -> Json:
        """Like `Topic.test`, with the group's filter."""
        return self._ask("POST", "/filter/test", {"record": tested_record(payload, envelope)})

    def preview(self, **options: Unpack[PreviewOptions]) -> Json:
        """Like `Topic.preview`, with the group's filter."""
        body = {**self._topic.place, "isolation": self._topic.isolation, **options}
        return self._ask("POST", "/filter/preview", body)

    def offsets(self) -> dict[int, int]:
        """Return the last offset that is done, for each partition that has one."""
        return stored_offsets(self._connection, self._address())

    def reset(
        self,
        partition: int,
        to: Literal["earliest", "latest"] | int | datetime,
        *,
        operation_id: OperationId | None = None,
    ) -> Json:
        """Make the group go on at either end of a partition, at an offset, or at a time."""
        target: str | Json
        match to:
            case datetime():
                target = instant_of(to)
            case SupportsIndex():
                target = {"offset": to}
            case _:
                target = to
        body = {"partition_id": partition, "to": target, **self._topic.place}
        return self._change("POST", "/offsets/reset", body, operation_id)

    def skip(self, partition: int, offset: int) -> None:
        """Move the group past its next record. Consumers that are stuck at it go on by themselves."""
        body = {"partition_id": partition, "offset": offset, **self._topic.place, "isolation": self._topic.isolation}
        self._ask("POST", "/offsets/skip", body)

    def reader(
        self,
        partitions: Iterable[int] | None = None,
        *,
        join: bool = False,
        start: Start = "next",
        rejoin: bool | None = None,
        on_rejoin: RejoinHandler | None = None,
        require_filter: bool = False,
        lease_seconds: float | None = None,
        max_poll_interval_seconds: float | None = None,
        on_give_up: GiveUpHandler | None = None,
        batch_length: int = 100,
        max_examined: int | None = None,
        max_reply_bytes: int | None = None,
        large_records: bool | None = None,
        max_unacked_pages: int = _UNACKED_PAGES,
    ) -> Reader:
        """Read these partitions or, with `join`, a share of the topic. Acknowledge records in any order.

        A joined reader is a member from its first poll until it is closed. Its `start` applies only to the partitions
        that it gets at once, and `max_poll_interval_seconds` is the time between two polls.

        The other options are those of `consumer`.
        """
        if bool(join) == (partitions is not None):
            raise ValueError("A reader needs either partitions, such as [0], or join=True, but not both.")
        fence = self._fence(start, rejoin, on_rejoin, require_filter)
        budgets = PageBudgets(batch_length, max_examined, max_reply_bytes, large_records, max_unacked_pages)
        rotation = Rotation(self._connection, fence, budgets, partitions, wire_start(start))
        joining = self._joining(rotation, lease_seconds, max_poll_interval_seconds, on_give_up)
        return Reader(rotation, Share(rotation, joining, wire_start(start)) if joining else None)

    def consumer(
        self,
        partitions: Iterable[int] | None = None,
        *,
        commit: CommitMode = "batch",
        start: Start = "next",
        rejoin: bool | None = None,
        on_rejoin: RejoinHandler | None = None,
        require_filter: bool = False,
        on_partition_error: PartitionErrorHandler | None = None,
        lease_seconds: float | None = None,
        max_poll_interval_seconds: float | None = None,
        on_give_up: GiveUpHandler | None = None,
        batch_length: int = 100,
        max_examined: int | None = None,
        max_reply_bytes: int | None = None,
        large_records: bool | None = None,
        max_unacked_pages: int = _UNACKED_PAGES,
    ) -> Consumer:
        """Read, and store progress by itself.

        Args:
            partitions: Without them, the consumer shares the topic with the group's other members.
            commit: Store progress after each "batch", after "each" record, after a number of records, a timedelta
                after a record was handled, or only with `Consumer.commit` ("manual").
            start: After the stored offset ("next"), at the "first" or "last" record, at an offset, or at a time.
            rejoin: Go on after the filter was changed or released, or the group was reset. On unless there is a start.
            on_rejoin: Hears of that before the next record, in place of a warning. Raise from it to end the loop.
            require_filter: Raise instead of reading a group that has no filter.
            on_partition_error: Called once with each error that stops a partition, and the partition's id.
            lease_seconds: How long a member may be silent before its partitions move. Default 10.
            max_poll_interval_seconds: How long one record may be in hand. Then a member gives up its partitions, and
                that record comes again. It joins again when it asks for the next record. By default there is no limit.
            on_give_up: Called then in place of a warning, in another thread, with the ids of those partitions.
            batch_length: The most records that one request returns.
            max_examined: The most records that the service examines for one request.
            max_reply_bytes: The most stored bytes that one request returns. Default 1 MiB.
            large_records: Whether a larger record comes alone. Default True, unless `max_reply_bytes` is set.
            max_unacked_pages: The most batches of a partition that may be unfinished. A reader's partition then pauses.
        """
        if partitions is None and start != "next":
            raise ValueError("A consumer with a start needs partitions. To move the whole group, call reset().")
        fence = self._fence(start, rejoin, on_rejoin, require_filter)
        budgets = PageBudgets(batch_length, max_examined, max_reply_bytes, large_records, max_unacked_pages)
        rotation = Rotation(self._connection, fence, budgets, partitions, wire_start(start))
        join = self._joining(rotation, lease_seconds, max_poll_interval_seconds, on_give_up)
        return Consumer(rotation, join=join, stuck=StuckPartitions(on_partition_error), commit=commit)

    def _fence(self, start: Start, rejoin: bool | None, on_rejoin: RejoinHandler | None, require_filter: bool) -> Fence:
        # A reader with its own position would ignore a reset, and then acknowledge past the records to repeat.
        if start != "next" and (rejoin or on_rejoin):
            raise ValueError("Rejoining goes by the stored offsets. Leave out start, or rejoin and on_rejoin.")
        return Fence(self._address(), start == "next" if rejoin is None else rejoin, on_rejoin, require_filter)

    def _joining(
        self,
        rotation: Rotation,
        lease_seconds: float | None,
        poll_seconds: float | None,
        on_give_up: GiveUpHandler | None,
    ) -> partial[Membership] | None:
        """Return the function that joins the group, or None if the partitions were assigned by hand."""
        if rotation.partitions:
            if lease_seconds is not None:
                raise ValueError("Only a member has a lease. Leave out lease_seconds or partitions.")
            if poll_seconds is not None:
                raise ValueError(
                    "Only a member can give up partitions. Leave out max_poll_interval_seconds or partitions."
                )
            return None
        if lease_seconds is None:
            lease_seconds = _LEASE_SECONDS
        elif not _LEASE_SECONDS_MIN <= lease_seconds <= _LEASE_SECONDS_MAX:
            raise ValueError(
                f"lease_seconds must be {_LEASE_SECONDS_MIN} to {_LEASE_SECONDS_MAX}, not {lease_seconds}."
            )
        if poll_seconds is None:
            poll_seconds = math.inf
        elif not poll_seconds > 0:
            raise ValueError(f"max_poll_interval_seconds must be above 0, not {poll_seconds}.")
        limit = PollLimit(poll_seconds, on_give_up, rotation.store_under)
        return partial(Membership, self._connection, rotation.fence.group, lease_seconds, limit)

    def _address(self) -> GroupAddress:
        """An id is looked up every time, because its name may belong to another group by now."""
        if isinstance(self._name_or_id, str):
            return GroupAddress(self._topic, self._name_or_id)
        path = path_of("groups", self._topic.stream, self._topic.name, "by-id", str(self._name_or_id))
        return GroupAddress(self._topic, self._connection.ask("GET", path)["group"], self._name_or_id)

    def _revisions_path(self) -> str:
        return path_of("filters", str(self.filter()["filter"]["id"]), "revisions")

    def _set_enabled(self, revision: int | None, enabled: bool, operation_id: OperationId | None) -> Json:
        bound = self.filter()
        running = bound["binding"]["revision"] if "binding" in bound else None
        chosen = running if revision is None else operator.index(revision)
        if chosen is None:
            raise ValueError("The group has released its filter, so it runs no revision. Give it one with change().")
        path = path_of("filters", str(bound["filter"]["id"]), "revisions", str(chosen), "state")
        changed = self._connection.change("PUT", path, {"enabled": enabled}, operation_id)
        if chosen != running and not enabled:
            logger.warning("The group doesn't run revision %d, so this doesn't pause it. Omit the revision.", chosen)
        return changed

    def _ask(self, method: str, route: str, body: Json | None = None) -> Json:
        return self._connection.ask(method, self._address().path + route, body)

    def _change(self, method: str, route: str, body: Json, operation_id: OperationId | None) -> Json:
        path = self._address().path
        result = self._connection.change(method, path + route, body, operation_id)
        bound_at = self._connection.bound_at
        if "binding" in result:
            bound_at[path] = max(bound_at.get(path, 0), result["catalog_position"])
        elif method == "DELETE":
            bound_at.pop(path, None)
        return result
