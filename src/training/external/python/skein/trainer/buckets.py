"""Adds up a gradient over a group, a bucket at a time, while the backward pass still computes the earlier layers."""

from contextlib import ExitStack
from functools import partial
from itertools import groupby

import torch
from torch import Tensor

from skein.link import Message
from skein.trainer.group import Group
from skein.trainer.model import Parameters

BUCKET_VALUES = 1 << 22


class Buckets(ExitStack):
    """All ranks send the same buckets in the same order, even one that has no rows or runs out of memory."""

    def __init__(self, group: Group, gradient: Tensor, layout: list[Message], dtype: torch.dtype) -> None:
        super().__init__()
        self._group, self._dtype = group, dtype
        self._sent: list[tuple[Tensor, Tensor]] = []
        # Each has the names of the tensors that it still waits for. They are sent from the right.
        self._unsent: list[tuple[Tensor, set[str]]] = []
        self._early = [tensor for tensor in layout if is_early(tensor)]
        for early, run in groupby(layout, is_early):
            for _, bucket in groupby(run, lambda tensor: tensor["offset"] // BUCKET_VALUES):
                tensors = list(bucket)
                part = gradient[tensors[0]["offset"] : tensors[-1]["offset"] + tensors[-1]["size"]]
                self._unsent.insert(len(self._unsent) if early else 0, (part, {one["name"] for one in tensors}))
        self.callback(self._send, is_complete=True)

    def follow(self, leaves: Parameters) -> None:
        """Call this before the last backward pass."""
        for name in (tensor["name"] for tensor in self._early):
            self.callback(leaves[name].register_post_accumulate_grad_hook(partial(self._finish, name)).remove)

    def receive(self) -> None:
        """Replaces the gradient with the sum."""
        self._group.wait()
        for part, total in self._sent if self._group.failure is None else ():
            part.copy_(total)

    def _finish(self, name: str, _: Tensor) -> None:
        for _part, names in self._unsent:
            names.discard(name)
        self._send()

    def _send(self, is_complete: bool = False) -> None:
        while self._unsent and (is_complete or not self._unsent[-1][1]):
            part = self._unsent[-1][0]
            self._sent.append((part, self._group.add(part.to(self._dtype))))
            self._unsent.pop()


def is_early(tensor: Message) -> bool:
    """In skein's layout, the head takes many backward passes, and the vectors of all blocks lie together at the end."""
    group = tensor["name"].partition(".")[0]
    return group != "embedding" and (tensor["decayed"] or group not in ("block", "norm"))
