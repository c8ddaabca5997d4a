"""What the trainer needs of a model, whichever loader made it."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol

import torch
import torch.nn.functional as F
from torch import Tensor

from skein.link import Message, rank, ranks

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
    network: Callable[[Parameters], Network]
    sizes: Message
    layout: list[Message]
    options: Message
    muon: Message | None
    """The range of the flat vector that Muon updates, and the tensors in it."""

    def zeros(self) -> Tensor:
        return torch.zeros(sum(tensor["size"] for tensor in self.layout), device=self.device)

    def tensors(self, flat: Tensor) -> Parameters:
        return {one["name"]: flat[one["offset"] :][: one["size"]].view(one["shape"]) for one in self.layout}

    def targets(self, rows: Tensor) -> int:
        return int((rows.view(-1, self.sizes["rowLength"])[:, -self.sizes["predictions"] :] >= 0).sum())

    def shares(self, tokens: Tensor) -> tuple[Tensor, ...]:
        """The rows of each rank."""
        return tokens.view(-1, self.sizes["rowLength"]).long().tensor_split(ranks())

    def micro_batches(self, tokens: Tensor, micro_batch_size: int) -> list[Tensor]:
        return [rows for rows in self.shares(tokens)[rank()].split(micro_batch_size) if len(rows) > 0]


def inputs_of(rows: Tensor) -> Tensor:
    return torch.where(rows < 0, -1 - rows, rows)[:, :-1]


def summed_loss(logits: Tensor, targets: Tensor) -> Tensor:
    return F.cross_entropy(logits.float(), targets, reduction="sum")
