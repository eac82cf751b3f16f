"""Says where a topic and a group are, in the forms that requests need."""

from dataclasses import dataclass
from typing import Literal

from ._wire import Json, path_of

type Isolation = Literal["committed", "uncommitted"]


@dataclass(frozen=True)
class TopicAddress:
    stream: str
    name: str
    store: str | None = None
    broker: str | None = None
    isolation: Isolation | None = None
    generation: str = ""

    @property
    def place(self) -> Json:
        return {"store": self.store, "broker": self.broker}

    @property
    def members(self) -> Json:
        """The members with which a request reads the topic."""
        source = {"stream": self.stream, "topic": self.name, "generation": self.generation}
        return {"source": source, **self.place, "isolation": self.isolation}

    def __str__(self) -> str:
        return f"{self.stream}/{self.name}"


@dataclass(frozen=True)
class GroupAddress:
    topic: TopicAddress
    name: str
    #: Set if the application gave the id. A later group of the same name is then not this one.
    id: int | None = None

    @property
    def path(self) -> str:
        return path_of("groups", self.topic.stream, self.topic.name, self.name)

    def __str__(self) -> str:
        return f"{self.topic}/{self.name}"
