"""Keeps a reader to the policy of its first page, so that no acknowledgment covers two selections of records."""

from dataclasses import dataclass

from ._address import GroupAddress
from ._errors import PolicyChangedError
from ._notices import logger


@dataclass(frozen=True)
class Policy:
    """What selected a page's records. The names are those of an acknowledgment's members."""

    group_id: int
    policy_generation: int
    mode: str
    digest: str | None


@dataclass
class Fence:
    """All partitions of a reader share one, until it rejoins."""

    group: GroupAddress
    #: If a consumer goes on by itself: the policy that it had, and the error that ended it.
    follows: tuple[Policy, PolicyChangedError] | None = None
    policy: Policy | None = None

    def admit(self, policy: Policy) -> None:
        if self.policy is None:
            if self.follows:
                self._check_successor(policy, *self.follows)
            self.policy = policy
        elif policy != self.policy:
            raise PolicyChangedError("The group's policy changed after this reader joined. Call rejoin() to continue.")

    def _check_successor(self, policy: Policy, before: Policy, ending: PolicyChangedError) -> None:
        if policy == before:
            # The refusal had another cause, so going on would repeat the same records for ever.
            raise ending
        if policy.group_id != before.group_id or policy.policy_generation <= before.policy_generation:
            raise PolicyChangedError(
                f"Group {self.group} was created again, or restored from a backup. "
                "Check its filter and offsets, and then call rejoin()."
            )
        selection = "its current filter" if policy.mode == "filtered" else "no filter: it gets every record"
        logger.warning("Group %s has changed. It goes on from its stored offsets with %s.", self.group, selection)
