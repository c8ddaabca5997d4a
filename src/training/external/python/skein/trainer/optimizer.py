"""The inner optimizer of src/training/model/step.ts, on flat vectors that stay on the device."""

import math
import re

import torch
from torch import Tensor

from skein.link import Message
from skein.trainer.model import Model
from skein.trainer.muon import WHITENED_RATE, orthogonalized, whitened


class Optimizer:
    def __init__(self, model: Model) -> None:
        self.model = model
        self.theta, self.gradient, self.m, self.v = flats = [model.zeros() for _ in range(4)]
        views = [model.tensors(flat) for flat in flats]
        muon = model.muon or {"tensors": []}
        # Each matrix is processed together with its like in the other blocks.
        self.stacks: dict[tuple[str, int, bool], list[tuple[Tensor, ...]]] = {}
        for tensor in muon["tensors"]:
            name = tensor["name"]
            for index, matrix in enumerate(zip(*(one[name].split(tensor["columns"], 1) for one in views), strict=True)):
                kind = re.sub(r"\.\d+\.", ".", name), index, name in muon["whitened"]
                self.stacks.setdefault(kind, []).append(matrix)
        self.by_decay: dict[bool, list[list[Tensor]]] = {}
        for tensor in model.layout:
            if not muon.get("first", 0) <= tensor["offset"] < muon.get("end", 0):
                self.by_decay.setdefault(tensor["decayed"], []).append([one[tensor["name"]] for one in views])

    def update(self, norm: float, settings: Message, scale: float = 1) -> None:
        """Clips `scale * gradient`, which has this norm, and takes a step with it."""
        o = self.model.options | settings
        scale *= min(1, o["clip"] / norm) if norm > 0 else 1
        if scale != 1:
            self.gradient *= scale
        step = self.theta.new_full((), o["update"])
        for is_decayed, tensors in self.by_decay.items():
            theta, gradient, m, v = zip(*tensors, strict=True)
            torch._fused_adamw_(
                *(theta, gradient, m, v, [], [step] * len(tensors)),
                lr=o["rate"],
                beta1=o["beta1"],
                beta2=o["beta2"],
                weight_decay=o["weightDecay"] * is_decayed,
                eps=o["epsilon"],
                amsgrad=False,
                maximize=False,
            )
        if self.model.muon is not None:
            self.muon(self.model.muon, o)

    def muon(self, part: Message, o: Message) -> None:
        theta, gradient, m = (flat[part["first"] : part["end"]] for flat in (self.theta, self.gradient, self.m))
        gradient.lerp_(m.lerp_(gradient, 1 - o["beta1"]), o["beta1"])
        theta.mul_(1 - o["rate"] * o["weightDecay"])
        for (_, _, is_whitened), matrices in self.stacks.items():
            weights, momenta, _, sketches = zip(*matrices, strict=True)
            rate = o["rate"] * 0.2 * math.sqrt(max(weights[0].shape))
            if is_whitened:
                stack, next_sketches = whitened(torch.stack(momenta), torch.stack(sketches))
                torch._foreach_copy_(sketches, next_sketches.unbind())
                directions, rate = orthogonalized(stack), rate * WHITENED_RATE
            else:
                # The matrices of adapters are so thin that neither float32 nor repeating them costs anything.
                directions = orthogonalized(torch.stack(momenta)) if part["whitened"] else self.divided(momenta)
            torch._foreach_sub_(weights, directions.float().unbind(), alpha=rate)

    def divided(self, momenta: tuple[Tensor, ...]) -> Tensor:
        """Each rank of this machine orthogonalizes equally many of the matrices, so the last may repeat a few."""
        group, dtype = self.model.group, self.model.dtype
        if group is None:
            return orthogonalized(torch.stack(momenta), dtype)
        share = math.ceil(len(momenta) / group.size)
        own = torch.stack([momenta[(group.rank * share + at) % len(momenta)] for at in range(share)])
        return group.gathered(orthogonalized(own, dtype).contiguous())[: len(momenta)]
