"""Notices training that does not reach the run."""

import time
from collections import Counter
from collections.abc import Iterator
from typing import Any

import torch
from torch import Tensor, nn
from torch.optim import Optimizer

from skein.theta import WRAPPERS, is_sharded, parameters_of

# A loop may count several steps of an optimizer as one, but hardly more than this.
UNCOUNTED_STEPS = 100
UNCOUNTED_SECONDS = 60
# A warm-up may begin with a rate of zero, and a loss scaler skips its first steps.
STILL_STEPS = 20
HOW_TO_COUNT = "pass the optimizer to skein.join, or call swarm.step() after each step"


def checksum(tensor: Any) -> int:
    """Of this rank's bits. PyTorch's own counter of changes misses those made through `data`."""
    local = (tensor.to_local() if is_sharded(tensor) else tensor).detach()
    if type(local) is not Tensor or local.layout != torch.strided or local.is_quantized or local.numel() == 0:
        return 0
    words = local.contiguous().view(-1).view({1: torch.int8, 2: torch.int16}.get(local.element_size(), torch.int32))
    return int(words.sum(dtype=words.dtype))


class Watch:
    """Its checks yield warnings, and need no other rank."""

    def __init__(self, model: nn.Module) -> None:
        self._model = model
        self._parameters = parameters_of(model)
        self.shared = {name: one for name, one in self._parameters.items() if one.requires_grad}
        self._shared_ids = {id(one) for one in self.shared.values()}
        self._strangers: set[int] = set()
        self._unshared = self._unshared_checksums()
        self._start = self._shared_checksums()
        self._still_steps, self._has_counted = 0, False
        self.uncounted: Counter[Optimizer] = Counter()
        self._uncounted_since = 0.0

    def counted(self) -> None:
        self.uncounted.clear()
        self._still_steps, self._has_counted = self._still_steps + 1, True

    def has_moved(self) -> bool:
        """Since the run's parameters were last loaded. It is known only until a step is counted."""
        return any(checksum(one) != start for one, start in zip(self.shared.values(), self._start, strict=True))

    def never_counted(self) -> dict[str, str]:
        """The error that ends the peer, because starting the program again would not help."""
        by = " and ".join(sorted({f"the optimizer {type(one).__name__}" for one in self.uncounted})) or "your loop"
        what = f"{by} trained the model, but no step was counted, so the run has none of it"
        return {"what": what, "remedy": HOW_TO_COUNT}

    def before_step(self, optimizer: Optimizer) -> Iterator[str]:
        """Checks what an optimizer is about to train. Called for every optimizer in the process."""
        kind = type(optimizer).__name__
        held = (one for group in optimizer.param_groups for one in group["params"])
        trained = {id(one): one for one in held if one.requires_grad or one.grad is not None}
        if new := trained.keys() - self._shared_ids - self._strangers:
            self._strangers |= new
            shape = next(list(one.shape) for key, one in trained.items() if key in new)
            yield self._late_parameter_warning(new) or (
                f"{kind} trains a tensor of shape {shape} that is not in the model, so it is not shared. "
                "Give skein.join one module with all that you train, such as a ModuleList."
            )
        if self._shared_ids.isdisjoint(trained):
            return
        if not self.uncounted:
            self._uncounted_since = time.monotonic()
        self.uncounted[optimizer] += 1
        is_late = time.monotonic() - self._uncounted_since > UNCOUNTED_SECONDS
        if self.uncounted[optimizer] > (1 if is_late else UNCOUNTED_STEPS):
            yield f"The steps of {kind} are not counted. For a round to end, {HOW_TO_COUNT}."

    def after(self, request: str, has_moved: bool | None) -> Iterator[str]:
        """Looks at the model when a round has begun or ended."""
        if request == "load" and not self._has_counted:
            self._start = self._shared_checksums()
        if request != "subtract":
            return
        if has_moved:
            self._still_steps = 0
        elif self._still_steps >= STILL_STEPS:
            yield (
                "No shared parameter changed in a whole round. Check that the learning rate is above 0, and that "
                "skein.join got the model that you train."
            )
        changed = (key for key, value in self._unshared_checksums().items() if self._unshared.get(key) != value)
        first: dict[str, str] = {}
        for kind, name in changed:
            first.setdefault(kind, name)
        for kind, name in first.items():
            yield (
                f"The {kind} {name} changes, but is not shared: each peer has its own, and checkpoints lack it. "
                "To keep it, save the model yourself after the block."
            )

    def _late_parameter_warning(self, ids: set[int]) -> str | None:
        """Names the first of these tensors that is in the model, but was not trainable at `join`."""
        effect = "so it is not shared: each peer has its own, and checkpoints lack it"
        for name, one in parameters_of(self._model).items():
            if id(one) not in ids:
                continue
            if self._parameters.get(name) is one:
                return (
                    f"{name} is trained now, but was frozen when your program joined, {effect}. "
                    "To share it, start a new run in which it requires a gradient at skein.join, and freeze it later."
                )
            return (
                f"{name} was added or replaced after your program joined, {effect}. "
                "To share it, finish building, wrapping and sharding the model before skein.join, and start a new run."
            )
        return None

    def _shared_checksums(self) -> list[int]:
        return [checksum(one) for one in self.shared.values()]

    def _unshared_checksums(self) -> dict[tuple[str, str], int]:
        parameters = parameters_of(self._model).items()
        tensors = {("parameter", name): one for name, one in parameters if id(one) not in self._shared_ids}
        for prefix, module in self._model.named_modules():
            for name, one in module.named_buffers(prefix, recurse=False):
                if name.rpartition(".")[2] not in module._non_persistent_buffers_set:
                    tensors["buffer", WRAPPERS.sub("", name)] = one
        return {key: checksum(one) for key, one in tensors.items()}
