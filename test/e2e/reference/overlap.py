"""Takes a step of the model on standard input in a group that only counts, with small buckets.

For each bucket, it prints how many blocks had their gradients when it was sent.
"""

import json
import sys
from typing import Any

import torch
from skein.trainer import buckets
from skein.trainer.group import Group
from skein.trainer.server import Server
from torch import Tensor

result: dict[str, Any] = {"blocksDone": [], "sent": 0}


class Counting(Group):
    def add(self, tensor: Tensor) -> Tensor:
        if tensor.ndim == 1:
            first = [leaf for name, leaf in server.sessions[0].leaves.items() if name.endswith("attention.in.weight")]
            result["blocksDone"].append(sum(bool(leaf.grad.any()) for leaf in first))
            result["sent"] += len(tensor)
        return tensor


buckets.BUCKET_VALUES = 1024
model, cpu = json.load(sys.stdin), torch.device("cpu")
server = Server(cpu, None, Counting(cpu, 0, 1))
server.model(0, **model)
server.train(0, 0)
server.sessions[0].theta.normal_(std=0.1)
server.sessions[0].differentiate(torch.arange(model["sizes"]["rowLength"])[None], 1)
print(json.dumps(result))
