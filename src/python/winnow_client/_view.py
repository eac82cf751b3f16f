"""A view: a name that Kafka's clients read like a topic, for a base topic and a filter (docs/contract/views.md)."""

from collections.abc import Iterable
from typing import Unpack

from ._address import TopicAddress
from ._connection import Connection, OperationId
from ._errors import refusal
from ._filter import Filter, members_of
from ._topic import Topic
from ._trial import Envelope, Payload, Sample
from ._wire import NULL, Json, check_members, path_of

_VIEW_OPTIONS = ("keep", "hide", "hash", "hash_context", "as_table")


class View:
    """Manages a view. To see what it delivers, search it as a topic."""

    def __init__(self, connection: Connection, name: str) -> None:
        self._connection = connection
        self._path = path_of("views", name)

    def create(
        self,
        topic: str,
        filter: Filter,
        *,
        private: bool = False,
        byte_rate: int | None = None,
        overrule: Iterable[str] = (),
        strict: bool = False,
        widen: bool = False,
        leave_tenant: bool = False,
        operation_id: OperationId | None = None,
    ) -> Json:
        """Create the view of `topic`, and its empty topic on the broker. The same again changes nothing.

        The other arguments are as in `change`. `widen` and `leave_tenant` concern a deleted view of this name.
        """
        switches = _switches(private=private, widen=widen is True, leave_tenant=leave_tenant is True)
        body = {**members_of(filter), "topic": topic, **switches, **check_members(overrule, strict)}
        if byte_rate is not None:
            body["byte_rate"] = byte_rate
        return self._connection.change("PUT", self._path, body, operation_id)

    def change(
        self,
        filter: Filter,
        *,
        overrule: Iterable[str] = (),
        strict: bool = False,
        widen: bool = False,
        leave_tenant: bool = False,
        operation_id: OperationId | None = None,
    ) -> Json:
        """Swap the filter and all its options. If the view hides fields, repeat or empty each of its lists.

        The service checks the change, and refuses a mistake with a `ServiceError` that has the `findings`. `overrule`
        names the reasons of findings to accept, and `strict` also refuses what couldn't be checked. A view that is
        private or hides fields shows more than before only with `widen`. `leave_tenant` says that a tenant's view is to
        be that no longer. A filter without `as_table` keeps the view's, and "none" turns it off.
        """
        switches = _switches(widen=widen is True, leave_tenant=leave_tenant is True)
        body = {**members_of(filter), **switches, **check_members(overrule, strict)}
        return self._connection.change("PUT", f"{self._path}?replace=true", body, operation_id)

    def set_byte_rate(self, byte_rate: int | None, *, operation_id: OperationId | None = None) -> Json:
        """Limit the bytes a second that each replica sends to all its Kafka consumers. `None` removes the limit."""
        body = {"byte_rate": NULL if byte_rate is None else byte_rate}
        return self._connection.change("PATCH", self._path, body, operation_id)

    def delete(self, *, delete_topic: bool = False, operation_id: OperationId | None = None) -> Json:
        """Delete the view. `delete_topic` also deletes its empty topic, and with that its groups' offsets."""
        query = "?delete_topic=true" if delete_topic else ""
        return self._connection.change("DELETE", self._path + query, {}, operation_id)

    def status(self) -> Json:
        """Return the view with its filter, problems, faults and groups."""
        return self._connection.ask("GET", self._path)

    def test(self, payload: Payload, **envelope: Unpack[Envelope]) -> Json:
        """Like `Topic.test`, with the view's filter."""
        base, filter = self._definition()
        return base.test(filter, payload, **envelope)

    def preview(self, **sample: Unpack[Sample]) -> Json:
        """Like `Topic.preview` of the base, but without records: they would have the fields that the view hides."""
        base, filter = self._definition()
        return base.preview(filter, max_records=0, **sample)

    def _definition(self) -> tuple[Topic, Filter]:
        view = self.status()
        if view["state"] == "deleted":
            raise refusal("not_found", "The view is deleted.")
        if "faults_of" in view:
            raise refusal("invalid_request", f"A view of faults has no filter. Try {view['faults_of']} instead.")
        if "revision" not in view:
            raise refusal("forbidden", "Trying a view's filter requires filter:read.")
        revision = view["revision"]
        options = {name: value for name, value in revision["beside"].items() if name not in _VIEW_OPTIONS}
        if "cel_version" in revision:
            options["cel_version"] = revision["cel_version"]
        base = Topic(self._connection, TopicAddress(view["stream"], view["topic"], broker=view["stream"]))
        return base, Filter(revision["filter_text"], revision["dialect"], options)


def _switches(**switches: bool) -> Json:
    """Return the request members for the switches that are on."""
    return {name: True for name, is_on in switches.items() if is_on}
