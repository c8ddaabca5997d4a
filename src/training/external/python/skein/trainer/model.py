"""What the trainer needs of a model, whichever loader made it."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Protocol

import torch
import torch.nn.functional as F
from torch import Tensor

from skein.link import Message, rank, ranks
from skein.trainer.group import Group
from skein.trainer.packing import PackedRow

Parameters = dict[str, Tensor]


class Network(Protocol):
    """A model with its parameters. Rows are on the CPU. A token t < 0 stands for the id -1 - t, and is no target."""

    def backward(self, rows: Tensor, weight: float) -> Tensor:
        """Returns the summed loss of the rows, and adds its gradient times `weight` to the parameters'."""

    def predict(self, rows: Tensor) -> tuple[Tensor, Tensor]:
        """The summed loss, and the likeliest token at each target."""

    def next_logits(self, tokens: list[int]) -> Tensor:
        """Reads again as little as possible of the previous call's tokens."""


@dataclass
class Model:
    """Its parameters are one flat vector, in which `layout` gives the position of each tensor."""

    device: torch.device
    group: Group | None
    """The ranks of this machine, if it has several."""
    network: Callable[[Parameters], Network]
    sizes: Message
    layout: list[Message]
    options: Message
    muon: Message | None
    """The range of the flat vector that Muon updates, and the tensors in it."""

    @property
    def dtype(self) -> torch.dtype:
        return torch.bfloat16 if self.sizes.get("bf16") else torch.float32

    def zeros(self) -> Tensor:
        return torch.zeros(sum(tensor["size"] for tensor in self.layout), device=self.device)

    def tensors(self, flat: Tensor) -> Parameters:
        return {one["name"]: flat[one["offset"] :][: one["size"]].view(one["shape"]) for one in self.layout}

    def is_target(self, rows: Tensor) -> Tensor:
        return rows[:, -self.sizes["predictions"] :] >= 0

    def lengths(self, rows: Tensor) -> list[int]:
        """The tokens of each row without its padding."""
        if self.sizes.get("slots") is not None:
            return [PackedRow(row, self.sizes).length for row in rows]
        return ((rows >= 0) * torch.arange(rows.shape[1])).amax(1).tolist()

    def share(self, rows: Tensor) -> slice | list[int]:
        """Indexes the rows of this rank."""
        return slice(None) if ranks() == 1 else balanced(self.lengths(rows), ranks())[rank()]

    def micro_batches(self, rows: Tensor, micro_batch_size: int) -> list[Tensor]:
        return [part for part in rows[self.share(rows)].split(micro_batch_size) if len(part) > 0]


def balanced(lengths: list[int], count: int) -> list[list[int]]:
    """Divides the indexes of rows into shares with about as many tokens each, placing the longest rows first."""
    shares: list[list[int]] = [[] for _ in range(count)]
    for row in sorted(range(len(lengths)), key=lambda row: -lengths[row]):
        min(shares, key=lambda share: sum(lengths[one] for one in share)).append(row)
    return [sorted(share) for share in shares]


def concatenated(parts: Sequence[Tensor], dim: int) -> Tensor:
    """Unlike torch.cat, this does not copy a single part."""
    return parts[0] if len(parts) == 1 else torch.cat(list(parts), dim)


def split(x: Tensor, sizes: list[int], dim: int) -> Sequence[Tensor]:
    """Unlike torch.split, this does not copy the gradient of a single part."""
    return [x] if len(sizes) == 1 else torch.split(x, sizes, dim)


def inputs_of(rows: Tensor) -> Tensor:
    return torch.where(rows < 0, -1 - rows, rows)[:, :-1].long()


def summed_loss(logits: Tensor, targets: Tensor) -> Tensor:
    return F.cross_entropy(logits.float(), targets, reduction="sum")
