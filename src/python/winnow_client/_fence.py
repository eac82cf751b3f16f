"""Keeps a reader to the policy of its first page, and decides with which policy it may go on after that one.

No acknowledgment covers two selections of records. No page of a new policy is handed out or stored before the
application has heard of that policy.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Literal

from ._address import GroupAddress
from ._errors import PolicyChangedError, refusal
from ._notices import logger


@dataclass(frozen=True)
class Policy:
    """What selected a page's records. The names are those of an acknowledgment's members."""

    group_id: int
    policy_generation: int
    mode: Literal["filtered", "unfiltered"]
    digest: str | None


@dataclass(frozen=True)
class PolicyChange:
    before: Policy
    after: Policy

    @property
    def kind(self) -> Literal["released", "changed"]:
        """A `released` group now gets every record. A `changed` one has a new filter, or was reset."""
        return "released" if (self.before.mode, self.after.mode) == ("filtered", "unfiltered") else "changed"


type RejoinHandler = Callable[[PolicyChange], object]


@dataclass
class Fence:
    """All partitions of a reader share one, until it rejoins."""

    group: GroupAddress
    should_rejoin: bool
    on_rejoin: RejoinHandler | None
    requires_filter: bool
    #: The policy before this one, if the reader has rejoined by itself.
    predecessor: Policy | None = None
    policy: Policy | None = None
    #: True once the reader is to rejoin by itself. Nothing more is stored under this policy.
    is_outdated: bool = False

    def __post_init__(self) -> None:
        if self.on_rejoin and not self.should_rejoin:
            raise ValueError("on_rejoin is never called with rejoin=False. Leave out one of them.")

    def admit(self, policy: Policy) -> None:
        """Take the policy of every page, and raise if the page must not be used."""
        if self.group.id not in (None, policy.group_id):
            raise PolicyChangedError(
                f"Group {self.group} was created again, with the id {policy.group_id}. Read it by that id or by name."
            )
        if self.requires_filter and policy.mode == "unfiltered":
            raise PolicyChangedError(f"Group {self.group} has no filter. Give it one, or leave out require_filter.")
        if self.policy is None:
            if self.predecessor and self.predecessor != policy:
                self._accept(PolicyChange(self.predecessor, policy))
            self.policy = policy
        elif policy != self.policy:
            self.note_change()
            raise PolicyChangedError("The group's policy changed after this reader joined. Call rejoin() to continue.")

    def note_change(self) -> None:
        self.is_outdated = self.should_rejoin

    def _accept(self, change: PolicyChange) -> None:
        if change.after.group_id != change.before.group_id:
            raise PolicyChangedError(
                f"Group {self.group} was deleted and created again. Check its filter and offsets, then call rejoin()."
            )
        if change.after.policy_generation < change.before.policy_generation:
            detail = (
                f"The service has an older policy of group {self.group} than before. A replica may lag. "
                "If the catalog was restored, check the group's filter and start the consumer again."
            )
            raise refusal("unavailable", detail)
        if self.on_rejoin:
            self.on_rejoin(change)
        elif change.kind == "released":
            logger.warning("Group %s lost its filter, and now gets every record after its stored offsets.", self.group)
        else:
            logger.warning("Group %s has a new filter or was reset. It goes on after its stored offsets.", self.group)
