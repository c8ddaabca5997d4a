"""The frozen weights under the adapters of skein's own decoders."""

import math
from typing import Any

import torch
from torch import Tensor

from skein.link import Message
from skein.trainer.model import Parameters, concatenated, split

# The head is widened in parts of this many rows.
HEAD_ROWS = 4096


def widened(values: Tensor, scales: Tensor | None, dtype: torch.dtype) -> Tensor:
    """The format of a stored matrix is in src/training/model/adapters/quantize.ts."""
    if scales is None:
        return values.to(dtype)
    if values.shape[1] < 32 * scales.shape[1]:
        values = torch.stack((values << 4 >> 4, values >> 4), -1)
    blocks = values.reshape(*scales.shape, 32)
    return torch.mul(blocks, scales.float()[..., None], out=torch.empty_like(blocks, dtype=dtype)).flatten(1)


def weight_of(matrix: Message, dtype: torch.dtype) -> Tensor:
    """[in, out]"""
    weight = widened(matrix["values"], matrix["scales"], dtype)
    return weight.T if matrix["transposed"] else weight


def in_bf16(values: Tensor, device: torch.device) -> Tensor:
    """Converts in parts, so that neither host nor device needs memory for a second copy."""
    result = torch.empty_like(values, dtype=torch.bfloat16, device=device)
    for target, source in zip(result.split(HEAD_ROWS), values.split(HEAD_ROWS), strict=True):
        target.copy_(source)
    return result


class FrozenProducts(torch.autograd.Function):
    """Multiplies x [n, in] with each matrix. It widens them again for the gradient, instead of keeping them."""

    @staticmethod
    def forward(ctx: Any, x: Tensor, matrices: list[Message]) -> tuple[Tensor, ...]:
        ctx.matrices = matrices
        return tuple(x @ weight_of(matrix, x.dtype) for matrix in matrices)

    @staticmethod
    def backward(ctx: Any, *dys: Tensor) -> tuple[Tensor, None]:
        dx = dys[0] @ weight_of(ctx.matrices[0], dys[0].dtype).T
        for dy, matrix in zip(dys[1:], ctx.matrices[1:], strict=True):
            dx.addmm_(dy, weight_of(matrix, dy.dtype).T)
        return dx, None


class Base:
    """The weights by the names of skein's parameters. On a CPU they stay in their file."""

    def __init__(self, device: torch.device, path: str, size: int, tensors: list[Message], bf16: bool) -> None:
        file = torch.from_file(path, size=size, dtype=torch.uint8)
        self.matrices: dict[str, list[Message]] = {}
        self.others: dict[str, Tensor] = {}
        for tensor in tensors:
            name, shape, bits = tensor["name"], tensor["shape"], tensor["bits"]
            count = math.prod(shape)
            rest = file[tensor["offset"] :]
            kind = {32: torch.float32, 16: torch.float16}.get(bits, torch.int8)
            values = rest[: count * bits // 8].view(kind).view(*shape[:-1], -1)
            if len(shape) != 2 or name == "embedding.positions":
                values = values.to(device)
                self.others[name] = torch.cat([self.others[name], values]) if name in self.others else values.float()
                continue
            values = in_bf16(values, device) if bf16 and bits == 16 and device.type != "cpu" else values.to(device)
            scales = None
            if bits < 16:
                scales = rest[count * bits // 8 :][: count // 16].view(torch.float16).view(shape[0], -1).to(device)
            self.matrices.setdefault(name, []).append({**tensor, "values": values, "scales": scales})

    def products(self, matrices: list[Message], x: Tensor, adapters: Message, parameters: Parameters) -> list[Tensor]:
        """The outputs of the layers that share this input, such as queries, keys and values, with their adapters."""
        flat = x.flatten(0, -2)
        ys = FrozenProducts.apply(flat, matrices)
        adapted = [(y, adapters[one["part"]]) for y, one in zip(ys, matrices, strict=True) if one["part"] in adapters]
        if adapted:
            # The adapters of a run have the same rank and scale, so one product serves all their first factors.
            a = concatenated([parameters[adapter["a"]] for _, adapter in adapted], 0)
            low = flat @ a.to(x.dtype).T * adapted[0][1]["scale"]
            for (y, adapter), part in zip(adapted, split(low, [len(a) // len(adapted)] * len(adapted), 1), strict=True):
                y.addmm_(part, parameters[adapter["b"]].to(x.dtype).T)
        return [y.unflatten(0, x.shape[:-1]) for y in ys]

    def table(self, name: str) -> Tensor:
        values: Tensor = self.matrices.get(name, self.matrices["embedding.tokens"])[0]["values"]
        return values

    def logits(self, x: Tensor) -> Tensor:
        head = self.table("embedding.head")
        if head.dtype == x.dtype:
            return x @ head.T
        parts = [{"values": part, "scales": None, "transposed": True} for part in head.split(HEAD_ROWS)]
        return torch.cat(FrozenProducts.apply(x, parts), -1)

    def mean_embedding(self, logits: Tensor) -> Tensor:
        """The rows of the head, averaged by their probabilities."""
        head = self.table("embedding.head")
        # Replay takes the small difference of two such means, which bfloat16 would round away.
        mean = torch.zeros(len(logits), head.shape[1], device=head.device)
        for weights, rows in zip(logits.float().softmax(-1).split(HEAD_ROWS, -1), head.split(HEAD_ROWS), strict=True):
            mean.addmm_(weights, rows.float())
        return mean
