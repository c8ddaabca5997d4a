"""A plain PyTorch loop that can be a peer.

skein up solo -- python train.py book.txt
"""

import argparse

import skein
import torch
from model import Transformer, batches

parser = argparse.ArgumentParser()
parser.add_argument("text")
parser.add_argument("--steps", type=int, default=1000)
args = parser.parse_args()

device = "cuda" if torch.cuda.is_available() else "cpu"
model = Transformer().to(device)
optimizer = torch.optim.AdamW(model.parameters())

with skein.join(model, optimizer, steps=args.steps) as swarm:
    for batch in batches(args.text, swarm.seed):
        for group in optimizer.param_groups:
            group["lr"] = 3e-3 * min(1.0, 2 * (1 - swarm.progress))
        loss = model(batch.to(device))
        swarm.report(loss=loss)
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
        if swarm.done:
            break

torch.save(model.state_dict(), "model.pt")
