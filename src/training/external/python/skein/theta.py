"""A model's trained parameters as one vector of float32 in a file, whichever ranks and devices hold them."""

import hashlib
import mmap
import re
from collections.abc import Iterator
from typing import Any

import torch
import torch.distributed as dist
from torch import Tensor, nn

from skein.link import Message, from_first_rank, rank, ranks

# What DistributedDataParallel, torch.compile and activation checkpointing add to names.
WRAPPERS = re.compile(r"^(?:_orig_mod\.)?module\.|(?:_orig_mod|_checkpoint_wrapped_module)\.")
SLICE = 1 << 22


def mapped(path: str) -> Tensor:
    with open(path, "r+b") as file:
        return torch.frombuffer(mmap.mmap(file.fileno(), 0), dtype=torch.float32)


def is_sharded(tensor: Tensor) -> bool:
    return hasattr(tensor, "full_tensor")


def gathered(tensor: Any) -> Tensor:
    whole: Tensor = tensor.full_tensor() if is_sharded(tensor) else tensor
    return whole.detach()


def digest(tensor: Tensor) -> str:
    """Of the values in bfloat16, so that one checkpoint matches itself whether it was loaded in 16 or 32 bits."""
    hasher = hashlib.sha256()
    for part in tensor.flatten().split(SLICE) if tensor.numel() else ():
        values = part.to(torch.bfloat16) if part.is_floating_point() else part
        buffer = bytearray(values.numel() * values.element_size())
        torch.frombuffer(buffer, dtype=values.dtype).copy_(values)
        hasher.update(buffer)
    return hasher.hexdigest()[:16]


class Theta:
    """All ranks call every method. Tensors are gathered one at a time, so a model need not fit on one device."""

    def __init__(self, model: nn.Module) -> None:
        if any(type(module).__name__ == "FullyShardedDataParallel" for module in model.modules()):
            raise TypeError("FullyShardedDataParallel hides a model's tensors from skein: use FSDP2's fully_shard")
        self._model = model
        self._reshard()
        self._all = sorted(
            ((WRAPPERS.sub("", name), one) for name, one in model.named_parameters()), key=lambda p: p[0]
        )
        self._trained = [one for _, one in self._all if one.requires_grad]
        shapes = [(name, tuple(one.shape), one.requires_grad) for name, one in self._all]
        if from_first_rank(shapes) != shapes:
            raise ValueError(f"rank {rank()} has other tensors than rank 0: skein needs the same model on all ranks")

    @property
    def device(self) -> str:
        device = self._all[0][1].device if self._all else torch.device("cpu")
        return torch.cuda.get_device_name(device) if device.type == "cuda" else device.type

    @torch.no_grad()
    def describe(self) -> list[Message]:
        tensors: list[Message] = []
        for name, one in self._all:
            tensors.append({"name": name, "shape": list(one.shape)})
            if not one.requires_grad:
                whole = gathered(one)
                tensors[-1]["frozen"] = digest(whole) if rank() == 0 else ""
        return tensors

    @torch.no_grad()
    def write(self, path: str) -> None:
        for one, stored in self._beside(path):
            whole = gathered(one)
            if stored is not None:
                stored.copy_(whole)

    @torch.no_grad()
    def subtract(self, path: str) -> None:
        """Turns the start of a round into its pseudo-gradient. Rounding that start to 16 bits was no progress."""
        for one, stored in self._beside(path):
            whole = gathered(one)
            if stored is not None:
                if whole.dtype != stored.dtype:
                    stored.copy_(stored.to(whole.dtype))
                stored.sub_(whole.to(stored.device))

    @torch.no_grad()
    def load(self, path: str) -> None:
        """In place, so the optimizer keeps its state."""
        for one, stored in self._beside(path):
            if is_sharded(one):
                self._scatter(one, stored)
                continue
            if stored is not None:
                one.copy_(stored)
            if ranks() > 1:
                whole = one.detach().contiguous()
                dist.broadcast(whole, src=0)
                one.copy_(whole)

    @torch.no_grad()
    def rebase(self, path: str, since: str) -> None:
        """Loads parameters, and keeps the change since those in another file, which is overwritten."""
        for (one, start), (_, mark) in zip(self._beside(path), self._beside(since), strict=True):
            whole = gathered(one)
            if start is not None and mark is not None:
                torch.sub(whole.to(mark.device), mark, out=mark).add_(start)
        self.load(since)

    def _scatter(self, one: Any, stored: Tensor | None) -> None:
        from torch.distributed.tensor import distribute_tensor

        whole = torch.empty(one.shape, dtype=one.dtype, device=one.device_mesh.device_type)
        if stored is not None:
            whole.copy_(stored)
        dist.broadcast(whole, src=0)
        one.to_local().copy_(distribute_tensor(whole, one.device_mesh, one.placements).to_local())

    def _beside(self, path: str) -> Iterator[tuple[Tensor, Tensor | None]]:
        """Each trained tensor, with its part of the file on rank 0."""
        self._reshard()
        vector = mapped(path) if rank() == 0 and self._trained else None
        offset = 0
        for one in self._trained:
            yield one, None if vector is None else vector[offset : offset + one.numel()].view(one.shape)
            offset += one.numel()

    def _reshard(self) -> None:
        """After a forward pass without a backward one, FSDP2 shows gathered copies in place of its shards."""
        for module in self._model.modules():
            if callable(reshard := getattr(type(module), "reshard", None)):
                reshard(module)
