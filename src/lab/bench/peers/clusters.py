"""How the rivals' machines exchange tensors: freely within a cluster, and only once over the link between the clusters.

torchft would make a cluster one replica, which stops when any of its machines fails, and whose machines each send their
copy over the link. Here every machine is a replica, and these classes take the place of torchft's transports.
"""

import io
from concurrent.futures import Future, ThreadPoolExecutor
from datetime import timedelta
from typing import Any

import torch
import torch.distributed as dist
from job import Job

TIMEOUT = timedelta(seconds=60)
# With 8 bits, this many values share a scale.
BLOCK = 256


def encode(values: torch.Tensor, bits: int) -> torch.Tensor:
    """Returns bytes. torchft's own 8 bits are kernels for a GPU, and have a scale for each row."""
    if bits == 16:
        return values.half().view(torch.int8)
    blocks = torch.nn.functional.pad(values, (0, -len(values) % BLOCK)).view(-1, BLOCK)
    scales = blocks.abs().amax(1, keepdim=True).clamp(min=1e-30) / 127
    return torch.cat([(blocks / scales).round().to(torch.int8), scales.view(torch.int8)], 1)


def decode(data: torch.Tensor, bits: int) -> torch.Tensor:
    if bits == 16:
        return data.view(torch.half).float()
    return (data[:, :BLOCK] * data[:, BLOCK:].view(torch.float32)).flatten()


class Exchange:
    """A sum that is on its way, in the form in which torchft waits for it."""

    def __init__(self, running: Future[None]) -> None:
        self.wait = running.result

    def get_future(self) -> torch.futures.Future[None]:
        done = torch.futures.Future[None]()
        done.set_result(self.wait())
        return done


class Clusters:
    """The process group of torchft's manager. A gloo group that fails is dropped, which tells its other members."""

    def __init__(self, job: Job, store: dist.Store, bits: int) -> None:
        self.job, self.store, self.bits = job, store, bits
        # PyTorch does not declare the methods of a gloo group.
        self.groups: dict[str, Any] = {}
        self.thread = ThreadPoolExecutor(1)

    def configure(self, *quorum: Any) -> None:
        """torchft calls this whenever the machines have changed, or an exchange has failed."""
        *_, number, _, _, workers = quorum
        half = self.job.workers // 2
        clusters = [[one for one in workers if one // half == side] for side in (0, 1)]
        own, heads = clusters[self.job.worker // half], [cluster[0] for cluster in clusters if cluster]
        self.groups = {
            name: dist.ProcessGroupGloo(
                dist.PrefixStore(f"{number}/{name}/{members[0]}", self.store),
                members.index(self.job.worker),
                len(members),
                TIMEOUT,
            )
            for name, members in {"steps": own, "rounds": own, "heads": heads}.items()
            if self.job.worker in members
        }

    def average_gradients(self, net: torch.nn.Module, rows: int) -> None:
        """As DDP does, but every sequence has the same weight. After a failure, it is alone until the next quorum."""
        if "steps" not in self.groups:
            return
        gradients = [parameter.grad for parameter in net.parameters() if parameter.grad is not None]
        total = torch.cat([*(gradient.flatten() for gradient in gradients), torch.ones(1)]) * rows
        try:
            self.groups["steps"].allreduce([total]).wait()
        except RuntimeError:
            del self.groups["steps"]
        else:
            torch.nn.utils.vector_to_parameters(total[:-1] / total[-1], gradients)

    def allreduce(self, tensors: list[torch.Tensor], _: object) -> Exchange:
        """Sums the pseudo-gradients of all machines, while they train on."""
        return Exchange(self.thread.submit(self.add_up, tensors[0]))

    def add_up(self, values: torch.Tensor) -> None:
        try:
            self.groups["rounds"].allreduce([values]).wait()
            if "heads" in self.groups:
                own = encode(values, self.bits)
                parts = [torch.empty_like(own) for _ in range(self.groups["heads"].size())]
                self.groups["heads"].allgather([parts], [own]).wait()
                values.copy_(torch.stack([decode(part, self.bits) for part in parts]).sum(0)[: len(values)])
            self.groups["rounds"].broadcast([values]).wait()
        except RuntimeError:
            self.groups.pop("rounds", None)
            self.groups.pop("heads", None)
            raise

    def errored(self) -> None:
        """Failures are raised by the exchange."""


class Checkpoints:
    """Gives a returning machine its state through the shared folder, as fast as a neighbour in its cluster could."""

    def __init__(self, job: Job, store: dist.Store) -> None:
        self.worker, self.store = job.worker, store

    def metadata(self) -> str:
        return str(self.worker)

    def send_checkpoint(self, step: int, state_dict: object, **_: object) -> None:
        torch.save(state_dict, file := io.BytesIO())
        self.store.set(f"state/{self.worker}/{step}", file.getvalue())  # type: ignore[arg-type]

    def recv_checkpoint(self, metadata: str, step: int, **_: object) -> object:
        return torch.load(io.BytesIO(self.store.get(f"state/{metadata}/{step}")))

    def disallow_checkpoint(self) -> None:
        """What was sent is a copy, so it stays valid."""
