"""A model's trained parameters as one vector of float32 in a file, whichever ranks and devices hold them."""

import hashlib
import re
from typing import Any

import torch
import torch.distributed as dist
from torch import Tensor, nn

from skein.link import Message, cpu_group, from_first_rank, rank, ranks
from skein.vector_file import SLICE, VectorFile, slices, subtract, write

# What DistributedDataParallel, torch.compile and activation checkpointing add to names.
WRAPPERS = re.compile(r"^(?:_orig_mod\.)?module\.|(?:_orig_mod|_checkpoint_wrapped_module)\.")


def is_sharded(tensor: Tensor) -> bool:
    return hasattr(tensor, "full_tensor")


def gathered(tensor: Any) -> Tensor:
    # Offloaded shards are on the CPU, where NCCL cannot gather them.
    whole: Tensor = tensor.to(tensor.device_mesh.device_type).full_tensor() if is_sharded(tensor) else tensor
    return whole.detach()


def bytes_of(values: Tensor) -> bytearray:
    buffer = bytearray(values.numel() * values.element_size())
    torch.frombuffer(buffer, dtype=values.dtype).copy_(values)
    return buffer


def digests(tensor: Tensor) -> dict[str, str]:
    """Of the values in bfloat16, and of those in float16, which loses bits of the smallest.

    So a checkpoint in 16 bits matches itself in one of them, whichever type it was loaded in.
    """
    wide, narrow = hashlib.sha256(), hashlib.sha256()
    for part in tensor.flatten().split(SLICE) if tensor.numel() else ():
        for hasher, dtype in (wide, torch.bfloat16), (narrow, torch.float16):
            part = part.to(dtype) if part.is_floating_point() else part
            hasher.update(bytes_of(part))
    return {"frozen": wide.hexdigest()[:16], "frozenFloat16": narrow.hexdigest()[:16]}


def reshard(model: nn.Module) -> None:
    """After a forward pass without a backward one, FSDP2 shows gathered copies in place of its shards."""
    for module in model.modules():
        if callable(method := getattr(type(module), "reshard", None)):
            method(module)


def parameters_of(model: nn.Module) -> dict[str, Tensor]:
    """By the names that the run knows, in its order."""
    if any(type(module).__name__ == "FullyShardedDataParallel" for module in model.modules()):
        raise TypeError("FullyShardedDataParallel hides a model's tensors from skein: use FSDP2's fully_shard")
    reshard(model)
    named = {WRAPPERS.sub("", name): one for name, one in model.named_parameters()}
    return {name: named[name] for name in sorted(named)}


def assign(one: Any, whole: Tensor) -> None:
    """In place, so the optimizer keeps its state. Every rank has the whole tensor, and keeps its shard."""
    if not is_sharded(one):
        one.copy_(whole)
        return
    from torch.distributed.tensor import distribute_tensor

    one.to_local().copy_(distribute_tensor(whole, one.device_mesh, one.placements, src_data_rank=None).to_local())


def room_for(sharded: Any) -> Tensor:
    return torch.empty(sharded.shape, dtype=sharded.dtype, device=sharded.device_mesh.device_type)


class Theta:
    """All ranks call every method. Tensors are gathered one at a time, so a model need not fit on one device."""

    def __init__(self, model: nn.Module) -> None:
        self._model = model
        self._all = list(parameters_of(model).items())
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
                tensors[-1].update(digests(whole) if rank() == 0 else {"frozen": ""})
        return tensors

    @torch.no_grad()
    def write(self, path: str) -> None:
        reshard(self._model)
        write(path, map(gathered, self._trained))

    @torch.no_grad()
    def subtract(self, path: str) -> bool:
        reshard(self._model)
        return subtract(path, map(gathered, self._trained))

    @torch.no_grad()
    def load(self, path: str, since: str | None = None) -> None:
        """With `since`, it keeps the change since the parameters in that file."""
        reshard(self._model)
        with VectorFile(path) as start, VectorFile(since) as mark:
            for one in self._trained:
                # Unless it is sharded or has gaps, this is the parameter's own memory, and assigning it copies nothing.
                whole = room_for(one) if is_sharded(one) and since is None else gathered(one).contiguous()
                for part in slices([whole]):
                    if since is None:
                        part.copy_(start.read(part.numel()))
                    else:
                        part.sub_(mark.read(part.numel()).to(part.device))
                        part.add_(start.read(part.numel()).to(part.device))
                if ranks() > 1:
                    dist.broadcast(whole, src=0, group=cpu_group() if whole.is_cpu else None)
                assign(one, whole)

    rebase = load
