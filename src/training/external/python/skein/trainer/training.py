"""The gradient of a batch, whose rows the ranks divide: for this machine alone, or added up with those of its team."""

import time
from contextlib import nullcontext

import torch
import torch.nn.functional as F
from torch import Tensor
from torch.linalg import vector_norm

from skein.link import Message, rank
from skein.trainer.buckets import Buckets
from skein.trainer.device import of_all_ranks, together, upload
from skein.trainer.group import Group
from skein.trainer.meeting import Meeting
from skein.trainer.model import Model
from skein.trainer.optimizer import Optimizer

# The agreement of a team's members is measured on about this many values.
SAMPLED_VALUES = 4096


class Training(Optimizer):
    def __init__(self, model: Model) -> None:
        super().__init__(model)
        # Backward passes accumulate into views of one vector.
        self.leaves = {name: view.detach().requires_grad_() for name, view in model.tensors(self.theta).items()}
        for name, view in model.tensors(self.gradient).items():
            self.leaves[name].grad = view
        self.network = model.network(self.leaves)

    def differentiate(self, tokens: Tensor, micro_batch_size: int) -> dict[str, float]:
        """Returns the mean loss and the norm of its gradient, which it stores in `gradient`."""
        weight, group = 1 / max(1, int(self.model.is_target(tokens).sum())), self.model.group
        with group.within() if group else nullcontext():
            total, buckets = self._backward(tokens, micro_batch_size, weight, group, self.model.dtype)
            if group and buckets:
                group.add(total)
                buckets.receive()
        if group and group.failure:
            raise RuntimeError(f"the GPUs could not add up their gradients: {group.failure}")
        # Both are read at once, as each read waits for the device.
        loss, norm = torch.stack([total, vector_norm(self.gradient)]).cpu().tolist()
        return {"loss": loss * weight, "norm": norm}

    def share(self, tokens: Tensor, micro_batch_size: int, team: Meeting, turn: Message) -> Message:
        """Stores the sum of the team's gradients over all targets. The peer decides whether to update with it."""
        group, targets = team.group, int(self.model.is_target(tokens).sum())
        with group.within(turn["seconds"]):
            try:
                total, buckets = self._backward(tokens, micro_batch_size, 1, group, torch.bfloat16)
            except MemoryError:
                group.close("out of memory")
                raise
            assert buckets is not None
            # A row for each member, to which all of its ranks add. An odd stride meets all columns of a matrix.
            sample = self.gradient[:: len(self.gradient) // SAMPLED_VALUES | 1]
            facts = upload(torch.tensor([targets, turn["isLast"]]) * (rank() == 0), self.model.device)
            own = torch.cat([torch.stack([total, vector_norm(self.gradient)]), facts, sample])
            table = group.add(F.pad(own[None], (0, 0, team.place, team.members - team.place - 1)))
            total.item()
            began = time.monotonic()
            buckets.receive()
        if failure := next(filter(None, of_all_ranks(group.failure)), None):
            group.close(failure)
            return {"failure": failure}
        samples = table[:, 4:]
        cosines = F.cosine_similarity(samples, samples.sum(0) - samples)
        norms = vector_norm(self.gradient).expand_as(cosines)
        rows = torch.column_stack([table[:, :4], cosines, norms]).cpu().tolist()
        members = [
            {"loss": loss / max(1, n), "norm": norm / max(1, n), "targets": n, "isLast": last > 0, "cosine": cosine}
            for loss, norm, n, last, cosine, _ in rows
        ]
        norm = rows[0][-1] / max(1, sum(one["targets"] for one in members))
        return {"members": members, "norm": norm, "waitedMs": 1000 * (time.monotonic() - began)}

    def _backward(
        self, tokens: Tensor, micro_batch_size: int, weight: float, group: Group | None, dtype: torch.dtype
    ) -> tuple[Tensor, Buckets | None]:
        """The summed loss of this rank's rows, and their gradient on its way to the group."""
        parts = self.model.micro_batches(tokens, micro_batch_size)
        buckets = Buckets(group, self.gradient, self.model.layout, dtype) if group else None
        with together(), torch.enable_grad(), buckets or nullcontext():
            total = self.gradient.zero_().new_zeros(())
            for rows in parts:
                # A packed row may take several backward passes.
                if buckets and rows is parts[-1] and self.model.sizes.get("slots") is None:
                    buckets.follow(self.leaves)
                total += self.network.backward(rows, weight)
        return total, buckets
