"""A loop with the mistakes that its arguments name."""

import sys

import skein
import torch
from torch import nn

has = set(sys.argv[1:]).__contains__
torch.manual_seed(0)
model = nn.Sequential(nn.Linear(4, 4), nn.BatchNorm1d(4).train(has("buffer")), nn.Linear(4, 1))
model[0].requires_grad_(has("freezes-inside"))
outside = [nn.Parameter(torch.ones(5))] if has("outside") else []
optimizer = torch.optim.SGD([*model.parameters(), *outside], 0.0 if has("still") else 0.05)
if has("scheduler"):
    torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, 10_000)
rows = torch.randn(16, 4)


def loss() -> torch.Tensor:
    return (model(rows) - rows[:, :1]).square().mean()


with skein.join(model, None if has("uncounted") else optimizer, steps=10_000) as swarm:
    model[0].requires_grad_(False)
    if not has("order"):
        torch.manual_seed(swarm.seed)
    for step in range(120):
        if step == 5 and has("thaws"):
            model.requires_grad_(True)
        if has("averages"):
            model.get_parameter("0.bias").data.mul_(0.99)
        if has("progress"):
            optimizer.param_groups[0]["lr"] = 0.05 * (1 - swarm.progress)
        optimizer.zero_grad()
        loss().backward()
        swarm.report(loss=step + 1)
        optimizer.step()
        if has("twice"):
            swarm.step()
        if swarm.done and not has("goes-on"):
            break
    inside = loss().item()
print("kept" if loss().item() == inside else "replaced")
if has("goes-on"):
    skein.load(model, sys.argv[-1])
    print("recovered" if loss().item() == inside else "lost")
