"""The inner optimizer, on flat vectors that stay on the device. Ranks divide the rows of each batch."""

import math
import re

import torch
from torch import Tensor

from skein.link import Message
from skein.trainer.device import summed, together
from skein.trainer.model import Model
from skein.trainer.muon import WHITENED_RATE, orthogonalized, whitened


class Training:
    def __init__(self, model: Model) -> None:
        self.model = model
        self.theta, self.m, self.v, self.gradient = (model.zeros() for _ in range(4))
        views = model.tensors(self.theta)
        self.decayed = [views[tensor["name"]] for tensor in model.layout if tensor["decayed"]]
        # Backward passes accumulate into views of one vector.
        leaves = {name: view.detach().requires_grad_() for name, view in views.items()}
        for name, view in model.tensors(self.gradient).items():
            leaves[name].grad = view
        self.network = model.network(leaves)

    def differentiate(self, tokens: Tensor, micro_batch_size: int) -> dict[str, float]:
        """Returns the mean loss and the norm of its gradient, which it stores in `gradient`."""
        weight = 1 / max(1, int(self.model.is_target(tokens).sum()))
        with together(self.model.device), torch.enable_grad():
            total = self.gradient.zero_().new_zeros(())
            for rows in self.model.micro_batches(tokens, micro_batch_size):
                total += self.network.backward(rows, weight)
        # Both are read at once, as each read waits for the device.
        loss, norm = torch.stack([summed(total), torch.linalg.vector_norm(summed(self.gradient))]).cpu().tolist()
        return {"loss": loss * weight, "norm": norm}

    def step(self, tokens: Tensor, micro_batch_size: int, settings: Message) -> dict[str, float]:
        """Takes a step as in src/training/model/step.ts. If loss or gradient is not finite, nothing changes."""
        metrics = self.differentiate(tokens, micro_batch_size)
        if all(map(math.isfinite, metrics.values())):
            self.update(metrics["norm"], settings)
        return metrics

    def update(self, norm: float, settings: Message) -> None:
        """Clips `gradient`, which has this norm, and takes an optimizer step with it."""
        o = self.model.options | settings
        if norm > o["clip"]:
            self.gradient *= o["clip"] / norm
        self.m.lerp_(self.gradient, 1 - o["beta1"])
        torch._foreach_mul_(self.decayed, 1 - o["rate"] * o["weightDecay"])
        muon = self.model.muon
        if muon is None:
            self.adamw(slice(None), o)
        else:
            self.adamw(slice(muon["first"]), o)
            self.muon(muon, o)
            self.adamw(slice(muon["end"], None), o)

    def adamw(self, part: slice, o: Message) -> None:
        gradient = self.gradient[part]
        v = self.v[part].mul_(o["beta2"]).addcmul_(gradient, gradient, value=1 - o["beta2"])
        deviation = torch.div(v, 1 - o["beta2"] ** o["update"], out=gradient).sqrt_().add_(o["epsilon"])
        self.theta[part].addcdiv_(self.m[part], deviation, value=-o["rate"] / (1 - o["beta1"] ** o["update"]))

    def muon(self, part: Message, o: Message) -> None:
        """Each matrix is processed together with its like in the other blocks."""
        inside = slice(part["first"], part["end"])
        self.gradient[inside].lerp_(self.m[inside], o["beta1"])
        views = [self.model.tensors(flat) for flat in (self.theta, self.gradient, self.v)]
        # The matrices of adapters are so thin that float32 costs nothing.
        dtype = torch.bfloat16 if self.model.sizes.get("bf16") and not part["whitened"] else torch.float32
        groups: dict[tuple[str, int, bool], list[tuple[Tensor, ...]]] = {}
        for tensor in part["tensors"]:
            name = tensor["name"]
            matrices = zip(*(one[name].split(tensor["columns"], 1) for one in views), strict=True)
            for index, matrix in enumerate(matrices):
                groups.setdefault((re.sub(r"\.\d+\.", ".", name), index, name in part["whitened"]), []).append(matrix)
        for (_, _, is_whitened), group in groups.items():
            weights, momenta, sketches = zip(*group, strict=True)
            stack, rate = torch.stack(momenta), o["rate"] * 0.2 * math.sqrt(max(weights[0].shape))
            if is_whitened:
                stack, next_sketches = whitened(stack, torch.stack(sketches))
                torch._foreach_copy_(sketches, next_sketches.unbind())
                rate *= WHITENED_RATE
            torch._foreach_sub_(weights, orthogonalized(stack, dtype).unbind(), alpha=rate)
