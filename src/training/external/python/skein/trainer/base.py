"""The frozen weights under the adapters of skein's own decoders."""

import math
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor

from skein.link import Message
from skein.trainer.model import Parameters

# The head is widened in parts of this many rows.
HEAD_ROWS = 4096


def widened(values: Tensor, scales: Tensor | None, dtype: torch.dtype) -> Tensor:
    """The format of a stored matrix is in src/training/model/adapters/quantize.ts."""
    if scales is None:
        return values.to(dtype)
    if values.shape[1] < 32 * scales.shape[1]:
        values = torch.stack((values << 4 >> 4, values >> 4), -1)
    return (values.reshape(*scales.shape, 32) * scales.float()[..., None]).flatten(1).to(dtype)


class FrozenProduct(torch.autograd.Function):
    """Widens the matrix again for the gradient, instead of keeping it."""

    @staticmethod
    def forward(ctx: Any, x: Tensor, values: Tensor, scales: Tensor | None, transposed: bool) -> Tensor:
        ctx.matrix = values, scales, transposed
        weight = widened(values, scales, x.dtype)
        return x @ (weight.T if transposed else weight)

    @staticmethod
    def backward(ctx: Any, dy: Tensor) -> tuple[Tensor, None, None, None]:
        values, scales, transposed = ctx.matrix
        weight = widened(values, scales, dy.dtype)
        return dy @ (weight if transposed else weight.T), None, None, None


class Base:
    """The weights by the names of skein's parameters. On a CPU they stay in their file."""

    def __init__(self, device: torch.device, path: str, size: int, tensors: list[Message]) -> None:
        file = torch.from_file(path, size=size, dtype=torch.uint8)
        self.matrices: dict[str, list[Message]] = {}
        self.others: dict[str, Tensor] = {}
        for tensor in tensors:
            name, shape, bits = tensor["name"], tensor["shape"], tensor["bits"]
            count = math.prod(shape)
            rest = file[tensor["offset"] :]
            kind = {32: torch.float32, 16: torch.float16}.get(bits, torch.int8)
            values = rest[: count * bits // 8].view(kind).view(*shape[:-1], -1).to(device)
            if len(shape) == 1 or name == "embedding.positions":
                self.others[name] = torch.cat([self.others[name], values]) if name in self.others else values.float()
                continue
            scales = None
            if bits < 16:
                scales = rest[count * bits // 8 :][: count // 16].view(torch.float16).view(shape[0], -1).to(device)
            self.matrices.setdefault(name, []).append({**tensor, "values": values, "scales": scales})

    def product(self, name: str, x: Tensor, adapters: Message, parameters: Parameters) -> Tensor:
        parts = []
        for layer in self.matrices[name]:
            y = FrozenProduct.apply(x, layer["values"], layer["scales"], layer["transposed"])
            if adapter := adapters.get(layer["part"]):
                a, b = (parameters[adapter[factor]].to(x.dtype) for factor in "ab")
                y = y + F.linear(F.linear(x, a) * adapter["scale"], b)
            parts.append(y)
        return torch.cat(parts, -1)

    def table(self, name: str) -> Tensor:
        values: Tensor = self.matrices.get(name, self.matrices["embedding.tokens"])[0]["values"]
        return values

    def logits(self, x: Tensor) -> Tensor:
        return torch.cat(
            [FrozenProduct.apply(x, part, None, True) for part in self.table("embedding.head").split(HEAD_ROWS)], -1
        )

    def mean_embedding(self, logits: Tensor) -> Tensor:
        """The rows of the head, averaged by their probabilities."""
        head = self.table("embedding.head")
        # Replay takes the small difference of two such means, which bfloat16 would round away.
        mean = torch.zeros(*logits.shape[:-1], head.shape[1], device=head.device)
        for weights, rows in zip(logits.float().softmax(-1).split(HEAD_ROWS, -1), head.split(HEAD_ROWS), strict=True):
            mean += weights @ rows.float()
        return mean
