"""What the command line gives to every load."""

from dataclasses import dataclass

from tests.harness.paths import BINARY

MIB = 1 << 20


@dataclass(frozen=True)
class Options:
    folder: str  # empty, and removed afterwards
    binary: str = BINARY
    limit_mib: int | None = None  # replaces the load's own limit
    factor: float = 1

    def limit(self, own_mib: int) -> int:
        """In bytes."""
        return (self.limit_mib or own_mib) * MIB

    def clients(self, count: int) -> range:
        return range(round(count * self.factor + 0.49))
