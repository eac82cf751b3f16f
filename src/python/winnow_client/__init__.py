"""Search topics, scan segments and consume filtered records through a Winnow service.

Start with `Winnow` and `cel`.
"""

from ._client import Winnow
from ._consumer import Consumer
from ._counts import Counts
from ._errors import (
    BlockedRecordError,
    Finding,
    PartitionLostError,
    PolicyChangedError,
    ReplyError,
    SearchIncompleteError,
    ServiceError,
    StaleRecordError,
    TransportError,
    WinnowError,
)
from ._fence import Policy, PolicyChange
from ._filter import Filter, cel
from ._group import Group
from ._not_json import NotJsonError
from ._notices import LeftOutRecords, SkippedOffsets
from ._reader import Reader
from ._record import Record
from ._scan import Scan, ScanIncompleteError
from ._scan_page import FilterEnd, ScanFault, ScanPage, ScanPosition
from ._scan_request import ScanFilter
from ._search import Search, SearchSummary, TopicSummary
from ._segment import Segment, SegmentRecord
from ._sparse_scan import FilterMatches, LeftOutRecord, SparseScanResult
from ._topic import Topic
from ._topic_set import TopicSet
from ._view import View

__all__ = [
    "BlockedRecordError",
    "Consumer",
    "Counts",
    "Filter",
    "FilterEnd",
    "FilterMatches",
    "Finding",
    "Group",
    "LeftOutRecord",
    "LeftOutRecords",
    "NotJsonError",
    "PartitionLostError",
    "Policy",
    "PolicyChange",
    "PolicyChangedError",
    "Reader",
    "Record",
    "ReplyError",
    "Scan",
    "ScanFault",
    "ScanFilter",
    "ScanIncompleteError",
    "ScanPage",
    "ScanPosition",
    "Search",
    "SearchIncompleteError",
    "SearchSummary",
    "Segment",
    "SegmentRecord",
    "ServiceError",
    "SkippedOffsets",
    "SparseScanResult",
    "StaleRecordError",
    "Topic",
    "TopicSet",
    "TopicSummary",
    "TransportError",
    "View",
    "Winnow",
    "WinnowError",
    "cel",
]
