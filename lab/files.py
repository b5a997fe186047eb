"""Changes to the text files of a lab."""
from __future__ import annotations

from pathlib import Path


def edit(file: Path, old: str, new: str, count: int = -1) -> None:
    """Replaces as str.replace does, but fails if `old` is absent: a test would otherwise pass without the fault that it is about."""
    text = file.read_text(encoding="utf-8")
    if old not in text:
        raise ValueError(f"{file} does not contain {old!r}")
    file.write_text(text.replace(old, new, count), encoding="utf-8")


def append(file: Path, text: str) -> None:
    with open(file, "a", encoding="utf-8") as stream:
        stream.write(text)
