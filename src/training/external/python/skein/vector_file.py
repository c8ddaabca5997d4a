"""Passes tensors to and from a vector of float32 in a file, in slices that stay in the processor's cache."""

import os
from collections.abc import Iterable, Iterator
from contextlib import ExitStack
from io import BytesIO

import torch
from torch import Tensor

from skein.link import rank

SLICE = 1 << 18


class VectorFile(ExitStack):
    """Goes through a file from its start. Mapping it would take a page fault for every page, and two to update it."""

    def __init__(self, path: str | None, on_all_ranks: bool = False) -> None:
        super().__init__()
        self._file = open(path, "r+b") if path and (on_all_ranks or rank() == 0) else BytesIO()  # noqa: SIM115
        self.enter_context(self._file)
        self._bytes = memoryview(bytearray(4 * SLICE))
        self._values = torch.frombuffer(self._bytes, dtype=torch.float32)

    def read(self, count: int) -> Tensor:
        """The values are valid until the next call."""
        if self._file.readinto(self._bytes[: 4 * count]) < 4 * count:
            raise EOFError("the file of a vector is too short")
        return self._values[:count]

    def write(self, values: Tensor, replaces_read: bool = False) -> None:
        self._values[: values.numel()].copy_(values)
        self._file.seek(-4 * values.numel() if replaces_read else 0, os.SEEK_CUR)
        self._file.write(self._bytes[: 4 * values.numel()])


def slices(tensors: Iterable[Tensor]) -> Iterator[Tensor]:
    """Ranks other than 0 get none, but take part in gathering the tensors."""
    for tensor in tensors:
        yield from tensor.flatten().split(SLICE) if rank() == 0 else ()


def read(path: str, tensors: Iterable[Tensor]) -> None:
    with VectorFile(path, on_all_ranks=True) as file:
        for part in (part for tensor in tensors for part in tensor.view(-1).split(SLICE)):
            part.copy_(file.read(part.numel()))


def write(path: str, tensors: Iterable[Tensor]) -> None:
    with VectorFile(path) as file:
        for part in slices(tensors):
            file.write(part)


def subtract(path: str, tensors: Iterable[Tensor]) -> bool:
    """Turns the start of a round into its pseudo-gradient, and tells rank 0 whether any of that differs from zero."""
    has_moved = False
    with VectorFile(path) as file:
        for part in slices(tensors):
            start = file.read(part.numel())
            # Rounding the start to 16 bits was no progress.
            file.write(start.copy_(start.to(part.dtype)).sub_(part.cpu()), replaces_read=True)
            has_moved = has_moved or bool(start.any())
    return has_moved
