"""For measuring the exchange: a loop with 135M parameters, whose steps of one second mostly wait, as for a GPU.

It prints for how long it stood still, and when.
"""

import time

import skein
import torch

model = torch.nn.ParameterList(torch.randn(1000, 1500) for _ in range(90))
noise = 1e-3 * torch.randn(1000, 1500)

with skein.join(model) as swarm, torch.no_grad():
    joined = time.monotonic()
    while not swarm.done:
        began = time.monotonic()
        for weight in model:
            weight.add_(noise)
        time.sleep(max(0.0, 1 - (time.monotonic() - began)))
        ended = time.monotonic()
        swarm.step()
        if (still := time.monotonic() - ended) > 0.05:
            print(f"{ended - joined:.1f} s: stood still for {still:.2f} s")
