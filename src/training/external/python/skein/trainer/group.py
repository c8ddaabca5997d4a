"""Ranks that add up tensors with torch.distributed: those of one machine, or those of all members of a team.

A team's group has to outlast its members' failures. So it is a backend by itself, as in torchft, which PyTorch's default
group knows nothing of. Once a collective fails or is late, the group is broken, and all further calls do nothing.
"""

import re
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import timedelta
from typing import Any

import torch
import torch.distributed as dist
from torch import Tensor

# The ranks of one machine wait for each other as long as PyTorch's default group does.
PATIENCE_SECONDS = 1800.0


def backend_for(device: torch.device) -> str | None:
    if device.type == "mps" or not dist.is_available():
        return None
    return "nccl" if device.type == "cuda" and dist.is_nccl_available() else "gloo"


class Group:
    def __init__(self, device: torch.device, rank: int, size: int) -> None:
        self.device, self.rank, self.size = device, rank, size
        self.is_nccl = backend_for(device) == "nccl"
        self.failure: str | None = None
        self._backend: Any = None
        self._works: list[Any] = []
        self._due = 0.0

    def connect(self, store: Any, address: str, seconds: float) -> None:
        """gloo listens on `address`. NCCL has read its interfaces from NCCL_SOCKET_IFNAME, once for all groups."""
        with self.within(seconds):
            with self._guarded():
                store.set_timeout(timedelta(seconds=seconds))
                if self.is_nccl:
                    self._connect_nccl(store)
                else:
                    gloo: Any = dist.ProcessGroupGloo
                    options = gloo._Options()
                    options._devices, options._timeout = [gloo.create_device(hostname=address)], self._left()
                    self._backend = gloo(store, self.rank, self.size, options)
            # NCCL opens its connections only now.
            self.add(torch.zeros(1, device=self.device))

    def _connect_nccl(self, store: Any) -> None:
        """Another thread can abort only a backend that exists, and calls that do not block."""
        torch.cuda.set_device(self.device)
        nccl: Any = dist.ProcessGroupNCCL
        options = nccl.Options()
        options.config.blocking, options._timeout = 0, timedelta(seconds=PATIENCE_SECONDS)
        if nccl.__name__ == "ProcessGroupNCCL2":
            # In PyTorch 2.16, this one would connect in its constructor, on a GPU of its choice.
            options.lazy_init = True
            backend = nccl(store, self.rank, self.size, options, self.device)
        else:
            backend = nccl(store, self.rank, self.size, options)
        self._backend = backend
        backend.eager_connect_single_device(self.device)

    @contextmanager
    def within(self, seconds: float = PATIENCE_SECONDS) -> Iterator[None]:
        """Ends when the block's collectives have. A hanging one may block any call to a GPU, so a thread watches."""
        self._due = time.monotonic() + seconds
        watch = threading.Timer(seconds, self.close, [f"no answer within {seconds:.1f} s"])
        watch.daemon = True
        watch.start()
        try:
            yield
            self.wait()
            if self.is_nccl:
                torch.cuda.current_stream().synchronize()
                # A collective that NCCL has given up ends without an exception.
                if (backend := self._backend) and (error := backend.get_error().name) != "SUCCESS":
                    self.close(f"NCCL reports {error}")
        finally:
            watch.cancel()

    def add(self, tensor: Tensor) -> Tensor:
        """Begins to replace a tensor with its sum over all ranks."""
        if (backend := self._backend) and self.failure is None:
            options = dist.AllreduceOptions()
            if not self.is_nccl:
                options.timeout = self._left()
            with self._guarded():
                self._works.append(backend.allreduce([tensor], options))
        return tensor

    def wait(self) -> None:
        """With NCCL, it is the GPU that waits."""
        works, self._works = self._works, []
        for work in works:
            if self.failure is None:
                with self._guarded():
                    work.wait() if self.is_nccl else work.wait(self._left())

    def gathered(self, own: Tensor) -> Tensor:
        """The tensors of all ranks, concatenated. Only for a machine's own ranks, as a failure is an error."""
        whole = own.new_empty(self.size, *own.shape)
        self._backend.allgather([list(whole)], [own]).wait()
        return whole.flatten(0, 1)

    def close(self, why: str) -> None:
        if self.failure is None:
            self.failure = why
            print(f"a group of {self.size} ranks has ended: {why}", file=sys.stderr)
        backends, self._backend = [self._backend], None
        if self.is_nccl and backends[0] is not None:
            with suppress(RuntimeError):
                backends[0].abort()
        # gloo closes its connections when it is destroyed, which first waits for its collectives to time out.
        threading.Thread(target=backends.clear, daemon=True).start()

    def _left(self) -> timedelta:
        return timedelta(seconds=max(0.01, self._due - time.monotonic()))

    @contextmanager
    def _guarded(self) -> Iterator[None]:
        try:
            yield
        except RuntimeError as error:
            # The first sentence, without the place in gloo's source.
            self.close(re.split(r"\n|\. ", re.sub(r"^\[.*?\] ", "", str(error)))[0])
