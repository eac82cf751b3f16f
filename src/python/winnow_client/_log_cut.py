"""Notices a log that was cut while a reader had no valid continuation (docs/contract/logs.md §3).

The service checks the log against a continuation and against the stored offset. After a restart with another key,
neither covers the records that were read but not yet stored. So the reader looks at the last of them again, and
compares the log's identities (src/core/log-identity.ts):

    kafka=TOPIC_ID/EPOCH@FIRST-LAST    the topic's id may be empty, and the rest may be missing
    iggy@OFFSET=FINGERPRINT/POSITION
"""

import re

from ._ack_tracker import Mark
from ._page import Page

_IDENTITY = re.compile(r"(?P<kind>\w+)(?:@(?P<offset>\d+))?=(?P<value>[^/]*)(?:/(?P<epoch>\d+)@)?")


def is_cut(mark: Mark, again: Page) -> bool:
    """Take a page that examined at most one record from the mark on. Retention and compaction are no cut."""
    if again.safe_ack_offset is None or again.log_identity is None:
        return not again.skipped_offsets and again.log_end <= mark.offset
    before, after = _IDENTITY.match(mark.log_identity or ""), _IDENTITY.match(again.log_identity)
    if before is None or after is None:
        return False
    differing = {part for part in _IDENTITY.groupindex if before[part] and after[part] and before[part] != after[part]}
    return (
        "kind" in differing
        or ("value" in differing and "offset" not in differing)
        or ("epoch" in differing and again.safe_ack_offset == mark.offset)
    )
