"""A topic on a broker or in a store: what can be asked about it, and its groups."""

import operator
from typing import Unpack

from ._address import TopicAddress
from ._connection import Connection
from ._filter import Filter, members_of
from ._group import Group
from ._scan import Scan
from ._scan_request import ScanFilters, ScanOptions, scan_request
from ._topic_set import TopicSet
from ._trial import Envelope, Payload, PreviewOptions, Sample, tested_record
from ._wire import Json, path_of


class Topic(TopicSet):
    """Searches a topic, and tries filters on it. None of that stores an offset or changes a group."""

    def __init__(self, connection: Connection, address: TopicAddress) -> None:
        super().__init__(connection, address.members)
        self._address = address

    def group(self, name: str) -> Group:
        path_of(self._address.stream, self._address.name, name)  # Raises for a name that no URL can hold.
        return Group(self._connection, self._address, name)

    def group_by_id(self, id: int) -> Group:
        """The group whose `identity` has this `group_id`, and never a later one of the same name."""
        return Group(self._connection, self._address, operator.index(id))

    def scan(self, partition: int, filters: ScanFilters, **options: Unpack[ScanOptions]) -> Scan:
        """Like `Winnow.scan`, but the service reads the partition from the topic's broker or store."""
        request = scan_request(self._address, partition, None, filters, options, self._connection.bound_at)
        return Scan(self._connection, request)

    def fields(self, *, codec: str | None = None, **sample: Unpack[Sample]) -> Json:
        """Return the `fields` of a sample with their types and top values, and how much of it was read."""
        return self._connection.ask("POST", "/v1/fields", {**self._address.members, "codec": codec, **sample})

    def test(self, filter: Filter, payload: Payload, **envelope: Unpack[Envelope]) -> Json:
        """Run a filter on one record. The reply's `explanation` has the `verdict`, and the result of each node."""
        record = {"topic": self._address.name, **tested_record(payload, envelope)}
        return self._connection.ask("POST", "/v1/filters/test", {**members_of(filter), "record": record})

    def preview(self, filter: Filter, **options: Unpack[PreviewOptions]) -> Json:
        """Show what a filter does with the newest records, and which of its nodes rejects most."""
        body = {**members_of(filter), **self._address.members, **options}
        return self._connection.ask("POST", "/v1/filters/preview", body)
