"""The loop of train.py on several GPUs, which together are one peer.

skein join TICKET -- torchrun --standalone --nproc-per-node 8 train_group.py book.txt --fsdp
"""

import argparse
import os

import skein
import torch
import torch.distributed as dist
from model import Transformer, batches
from torch.distributed.checkpoint.state_dict import StateDictOptions, get_model_state_dict
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.fsdp import fully_shard
from torch.nn.parallel import DistributedDataParallel

parser = argparse.ArgumentParser()
parser.add_argument("text")
parser.add_argument("--steps", type=int, default=1000)
parser.add_argument("--fsdp", action="store_true", help="shards the model with FSDP2; DDP by default")
args = parser.parse_args()

device = "cuda" if torch.cuda.is_available() else "cpu"
if device == "cuda":
    torch.cuda.set_device(int(os.environ["LOCAL_RANK"]))
dist.init_process_group("nccl" if device == "cuda" else "gloo")

transformer = Transformer().to(device)
if args.fsdp:
    mesh = init_device_mesh(device, (dist.get_world_size(),))
    for module in [*transformer.blocks, transformer]:
        fully_shard(module, mesh=mesh)
model = transformer if args.fsdp else DistributedDataParallel(transformer)
optimizer = torch.optim.AdamW(model.parameters())

with skein.join(model, optimizer, steps=args.steps) as swarm:
    for batch in batches(args.text, swarm.seed + dist.get_rank()):
        for group in optimizer.param_groups:
            group["lr"] = 3e-3 * min(1.0, 2 * (1 - swarm.progress))
        loss = model(batch.to(device))
        swarm.report(loss=loss)
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
        if swarm.done:
            break

state = get_model_state_dict(model, options=StateDictOptions(full_state_dict=True, cpu_offload=True))
if dist.get_rank() == 0:
    torch.save(state, "model.pt")
dist.destroy_process_group()
