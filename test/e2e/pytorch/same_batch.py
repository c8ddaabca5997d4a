"""A loop whose ranks divide the same batches. Its arguments are `plain`, `ddp` or `fsdp`, and perhaps `bf16`."""

import sys
from datetime import timedelta

import skein
import torch
import torch.distributed as dist
from torch import nn
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.fsdp import fully_shard

way, dtype = sys.argv[1], torch.bfloat16 if "bf16" in sys.argv else torch.float32
torch.manual_seed(0)
# The sizes do not divide by the ranks, two layers share a weight, and one is frozen.
layers = [nn.Linear(7, 7), nn.Linear(7, 7), nn.Linear(7, 7), nn.Linear(7, 3)]
layers[1].weight = layers[0].weight
layers[2].requires_grad_(False)
model: nn.Module = nn.Sequential(*(part for layer in layers for part in (layer, nn.Tanh()))).to(dtype)
rank, ranks = 0, 1
if way != "plain":
    dist.init_process_group("gloo")
    rank, ranks = dist.get_rank(), dist.get_world_size()
if way == "ddp":
    model = nn.parallel.DistributedDataParallel(model)
if way == "fsdp":
    mesh = init_device_mesh("cpu", (ranks,))
    fully_shard(layers[3], mesh=mesh)
    fully_shard(model, mesh=mesh)
optimizer = torch.optim.AdamW(model.parameters(), lr=0.0 if "bf16" in sys.argv else 0.01)

with skein.join(model, optimizer) as swarm:
    if ranks > 1:
        dist.distributed_c10d._set_pg_timeout(timedelta(seconds=8))
    while not swarm.done:
        rows = torch.randn(8, 7, dtype=dtype)[rank::ranks]
        loss = (model(rows) - rows[:, :3]).square().mean()
        optimizer.zero_grad()
        loss.backward()
        swarm.report(validation_loss=0.0)
        optimizer.step()
    # A step after the end, and a forward pass that leaves FSDP2 gathered.
    optimizer.step()
    model(rows)

if ranks > 1:
    dist.destroy_process_group()
if way == "plain":
    print("first bias", layers[0].bias[0].item())
