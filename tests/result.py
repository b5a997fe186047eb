"""The results of tests: counted, and summed up in one line."""
from __future__ import annotations

from dataclasses import dataclass, field


@dataclass
class Result:
    passed: int = 0
    skipped: int = 0
    failed: list[str] = field(default_factory=list)
    # The command that runs a failed test again alone, by its name in `failed`. A test that showed a lost write or a second primary has none.
    alone: dict[str, tuple[str, ...]] = field(default_factory=dict)
    reasons: dict[str, str] = field(default_factory=dict)  # by name in `failed`: the line in which the test says why, if it has one

    def add(self, other: "Result") -> None:
        self.passed += other.passed
        self.skipped += other.skipped
        self.failed += other.failed
        self.alone |= other.alone
        self.reasons |= other.reasons

    def plus(self, other: "Result") -> "Result":
        return Result(self.passed + other.passed, self.skipped + other.skipped, self.failed + other.failed,
                      self.alone | other.alone, self.reasons | other.reasons)

    def line(self) -> str:
        return f"{self.passed} passed, {len(self.failed)} failed, {self.skipped} skipped"
