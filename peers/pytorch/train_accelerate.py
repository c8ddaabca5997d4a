"""A loop with accelerate and gradient accumulation as a peer.

skein up solo -- accelerate launch train_accelerate.py book.txt
"""

import argparse

import skein
import torch
from accelerate import Accelerator
from model import Transformer, loader_of

parser = argparse.ArgumentParser()
parser.add_argument("text")
parser.add_argument("--steps", type=int, default=1000)
args = parser.parse_args()

accelerator = Accelerator(gradient_accumulation_steps=2)
model = Transformer()
optimizer = torch.optim.AdamW(model.parameters(), 3e-3)
model, optimizer, loader = accelerator.prepare(model, optimizer, loader_of(args.text, size=4))

with skein.join(model, optimizer, steps=args.steps) as swarm:
    swarm.shuffle(loader)
    while not swarm.done:
        for batch in loader:
            with accelerator.accumulate(model):
                loss = model(batch)
                swarm.report(loss=loss)
                accelerator.backward(loss)
                optimizer.step()
                optimizer.zero_grad()
            if swarm.done:
                break

accelerator.save(accelerator.get_state_dict(model), "model.pt")
accelerator.end_training()
