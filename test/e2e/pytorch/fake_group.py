"""A loop with FSDP2 as rank 0 of eight, in PyTorch's fake group and under NCCL's rules. `meta` stands for the GPU.

One layer has its shards on the GPU, one has them offloaded, one is frozen and offloaded, and one is not sharded.
"""

import json
from collections import Counter
from typing import Any

import skein
import torch
import torch.distributed as dist
from torch import Tensor, nn
from torch.distributed._functional_collectives import AsyncCollectiveTensor
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.fsdp import CPUOffloadPolicy, fully_shard
from torch.distributed.tensor import DTensor
from torch.testing._internal.distributed.fake_pg import FakeStore
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves

aten = torch.ops.aten
dist.init_process_group("fake", rank=0, world_size=8, store=FakeStore())
gloo: Any = dist.new_group()
dist.new_group = lambda backend: {"gloo": gloo}[backend]  # type: ignore[assignment, misc]
on_nccl: Counter[str] = Counter()


class Nccl(TorchDispatchMode):
    def __torch_dispatch__(self, op: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        if DTensor in types or AsyncCollectiveTensor in types:
            return NotImplemented
        kwargs = kwargs or {}
        given = dict(zip((one.name for one in op._schema.arguments), args, strict=False))
        if "process_group" in given or "group_name" in given:
            group = given.get("group_name") or dist.ProcessGroup.unbox(given["process_group"])
            tensors = [one for one in tree_leaves(args) if isinstance(one, Tensor)]
            if getattr(group, "group_name", group) != gloo.group_name:
                assert all(one.is_meta for one in tensors), f"NCCL got a CPU tensor in {op}"
                assert all(one.is_contiguous() for one in tensors), f"NCCL got a tensor with gaps in {op}"
                on_nccl[op.overloadpacket.__name__] += 1
        # What is read from the GPU is zero.
        if op is aten._local_scalar_dense.default and args[0].is_meta:
            return 0
        if op is aten.copy_.default and args[1].is_meta:
            return args[0].zero_()
        if op is aten._to_copy.default and args[0].is_meta and kwargs.get("device") == torch.device("cpu"):
            return torch.zeros_like(args[0], **kwargs)
        return op(*args, **kwargs)


model = nn.Sequential(*(nn.Linear(5, 11, bias=False, device=device) for device in ("meta", "cpu", "cpu", "meta")))
model[2].requires_grad_(False)
mesh = init_device_mesh("cpu", (8,))
fully_shard(model[0], mesh=mesh)
for layer in model[1:3]:
    fully_shard(layer, mesh=mesh, offload_policy=CPUOffloadPolicy(pin_memory=False))
# FSDP2 itself refuses a mesh on `meta`.
mesh._device_type = "meta"
assert mesh.device_type == "meta" and isinstance(model[0].weight, DTensor)

with Nccl(), skein.join(model) as swarm:
    while not swarm.done:
        swarm.report(validation_loss=0.0)
        swarm.step()
print("on NCCL:", json.dumps(on_nccl))
