"""Answers the requests of src/training/engine/torch/, each by the method of its name.

SKEIN_SETTINGS is JSON that says whether the trainer `needsGpu`, and may name a `pretrained` model of transformers.
It also has the number of `ranks`, which is null for one on each GPU, and a private `folder` in which they meet.
"""

import json
import math
import os
import sys
import tempfile
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any

import torch
import torch.distributed as dist
import torch.nn.functional as F
from torch import Tensor
from torch.multiprocessing.spawn import spawn

from skein.link import Link, Message, rank, ranks
from skein.trainer.base import Base
from skein.trainer.compiling import compile_in
from skein.trainer.decoder import Decoder
from skein.trainer.device import (
    describe,
    gpu_count,
    of_all_ranks,
    open_device,
    peak_bytes,
    product_speed,
    release,
    together,
)
from skein.trainer.group import PATIENCE_SECONDS, Group
from skein.trainer.meeting import Meeting
from skein.trainer.model import Model, Network, Parameters
from skein.trainer.training import Training
from skein.vector_file import read, subtract, write


def rows_of(attachment: bytearray, rows: int) -> Tensor:
    return torch.frombuffer(attachment, dtype=torch.int32).view(rows, -1)


@dataclass
class Inference:
    model: Model
    network: Network


class Server:
    def __init__(self, device: torch.device, pretrained: Message | None, group: Group | None = None) -> None:
        self.device, self.group = device, group
        self.team: Meeting | None = None
        self.models: dict[int, Model] = {}
        self.sessions: dict[int, Any] = {}
        self.base: tuple[Message, Base] | None = None
        self.pretrained: Any = None
        if pretrained is not None:
            from skein.trainer.causal_lm import CausalLM, Pretrained

            self.pretrained = Pretrained(device, pretrained)
            self.causal_lm = partial(CausalLM, self.pretrained)

    def _decoder(self, sizes: Message, base: Message | None, parameters: Parameters) -> Network:
        """All models share one upload of their base, which waits until a session needs it."""
        frozen = None
        if base is not None:
            if self.base is None or self.base[0] != base:
                self.base = base, Base(self.device, **base)
            frozen = self.base[1]
        if "family" not in sizes:
            return Decoder(sizes, parameters, frozen)
        from skein.trainer.family import Family

        return Family(sizes, parameters, frozen)

    def describe(self) -> Message:
        return describe(self.device)

    def peak(self) -> Message:
        return {"bytes": peak_bytes(self.device)}

    def speed(self, size: int, bf16: bool) -> Message:
        return {"flops": product_speed(self.device, torch.bfloat16 if bf16 else torch.float32, size)}

    def measure(self, length: int) -> Any:
        return self.pretrained.measure(length)

    def model(self, model: int, sizes: Message, base: Message | None = None, **rest: Any) -> None:
        network = self.causal_lm if self.pretrained else partial(self._decoder, sizes, base)
        self.models[model] = Model(self.device, self.group, network, sizes, **rest)

    def train(self, session: int, model: int) -> None:
        self.sessions[session] = Training(self.models[model])

    def infer(self, session: int, model: int, file: str | None = None) -> None:
        """Without a file of parameters, it reads with the model as it was loaded."""
        own = self.models[model]
        if file is None:
            parameters = self.pretrained.uploaded() if self.pretrained else {}
        else:
            read(file, [flat := own.zeros()])
            parameters = own.tensors(flat)
        self.sessions[session] = Inference(own, own.network(parameters))

    def end(self, session: int) -> None:
        self.sessions.pop(session, None)

    def unload(self) -> None:
        """Gives the device's memory back to the system. The next session uploads the base again."""
        self.base = None
        if self.pretrained:
            self.pretrained.module.cpu()
        release(self.device)

    def load(self, session: int, vector: str, file: str) -> None:
        read(file, [getattr(self.sessions[session], vector)])

    def write(self, file: str, session: int | None = None, vector: str = "theta") -> None:
        write(file, self.pretrained.initial.values() if session is None else [getattr(self.sessions[session], vector)])

    def subtract(self, session: int, vector: str, file: str) -> None:
        subtract(file, [getattr(self.sessions[session], vector)])

    def compile(self, session: int, attachment: bytearray, rows: int, micro_batch_size: int) -> Message:
        network, part = self.sessions[session].network, rows_of(attachment, rows)[:micro_batch_size]
        with torch.enable_grad():
            return {"failure": compile_in(partial(network.backward, part, 1))}

    def step(self, session: int, attachment: bytearray, rows: int, micro_batch_size: int, settings: Message) -> Any:
        """If loss or gradient is not finite, nothing changes."""
        metrics = self.gradient(session, attachment, rows, micro_batch_size)
        if all(map(math.isfinite, metrics.values())):
            self.sessions[session].update(metrics["norm"], settings)
        return metrics

    def gradient(self, session: int, attachment: bytearray, rows: int, micro_batch_size: int) -> Message:
        metrics: Message = self.sessions[session].differentiate(rows_of(attachment, rows), micro_batch_size)
        return metrics

    def update(self, session: int, settings: Message, file: str) -> Message:
        own = self.sessions[session]
        read(file, [own.gradient])
        norm = torch.linalg.vector_norm(own.gradient).item()
        if math.isfinite(norm):
            own.update(norm, settings)
        return {"norm": norm}

    def meet(self, entries: dict[str, str], plan: Message | None = None) -> Message:
        """A plan begins a new group, in place of the last."""
        if plan is not None:
            if self.team is not None:
                self.team.group.close("a new one replaces it")
            self.team = Meeting(self.device, **plan)
        assert self.team is not None
        return self.team.relay(entries)

    def share(self, session: int, attachment: bytearray, rows: int, micro_batch_size: int, turn: Message) -> Any:
        if self.team is None:
            return {"failure": "the trainer has restarted"}
        return self.sessions[session].share(rows_of(attachment, rows), micro_batch_size, self.team, turn)

    def adopt(self, session: int, settings: Message, norm: float, targets: int) -> None:
        """Updates with the mean of the gradients that `share` has added up."""
        self.sessions[session].update(norm, settings, 1 / max(1, targets))

    def pull(self, session: int, share: float, file: str) -> None:
        own = self.sessions[session]
        read(file, [own.gradient])
        own.theta.lerp_(own.gradient, share)

    def evaluate(self, session: int, attachment: bytearray, rows: int, micro_batch_size: int) -> Message:
        own, batch = self.sessions[session], rows_of(attachment, rows)
        row_of_target = own.model.is_target(batch).nonzero()[:, 0]
        own_targets = torch.isin(row_of_target, torch.arange(rows)[own.model.share(batch)]).nonzero().flatten()
        with together():
            total = torch.zeros((), device=self.device)
            likeliest, places = torch.zeros_like(row_of_target, device=self.device), own_targets.to(self.device)
            for part in own.model.micro_batches(batch, micro_batch_size):
                loss, found = own.network.predict(part)
                total += loss
                likeliest[places[: len(found)]] = found
                places = places[len(found) :]
        total, likeliest = (torch.stack(of_all_ranks(one.cpu())).sum(0) for one in (total, likeliest))
        return {"loss": total.item() / max(1, len(likeliest)), "likeliest": likeliest.tolist()}

    def logits(self, session: int, tokens: list[int], file: str) -> None:
        if rank() == 0:
            # Model and tokenizer may each have tokens that the other lacks.
            logits = self.sessions[session].network.next_logits(tokens)
            write(file, [F.pad(logits, (0, os.path.getsize(file) // 4 - len(logits)), value=-math.inf)])

    def lanes(
        self, session: int, at: int, tokens: list[int], places: list[int], attachment: bytearray, file: str
    ) -> None:
        piece = torch.tensor(tokens), torch.tensor(places), torch.frombuffer(attachment, dtype=torch.float32)
        write(file, self.sessions[session].network.read_lanes(at, *piece))

    def save(self, folder: str, merges: bool, file: str) -> None:
        parameters = {name: torch.empty(one.shape, device=self.device) for name, one in self.pretrained.initial.items()}
        read(file, parameters.values())
        self.pretrained.save(parameters, folder, merges)


def answer(server: Server, request: Message) -> Message:
    """The process survives running out of memory, so that the peer can try a smaller micro-batch."""
    with suppress(MemoryError):
        with together(), torch.no_grad():
            reply = getattr(server, request.pop("do"))(**request) or {}
        # JSON has only finite numbers.
        finite: Message = json.loads(json.dumps(reply), parse_constant=lambda _: None)
        return finite
    release(server.device)
    return {"outOfMemory": True}


def serve(index: int, count: int, settings: Message, meeting_file: str | None) -> None:
    """The ranks of a machine meet in a file and talk over loopback, so that nobody else reaches them."""
    store = meeting_file and dist.FileStore(meeting_file, count)
    if store:
        if sys.platform == "linux":
            os.environ["GLOO_SOCKET_IFNAME"] = "lo"
        dist.init_process_group("gloo", store=store, rank=index, world_size=count)
    # By the variable alone, MKL would use no more threads than it sees physical cores.
    torch.set_num_threads(max(1, int(os.environ["OMP_NUM_THREADS"]) // count))
    device = open_device(settings["needsGpu"])
    group = Group(device, rank(), ranks()) if store else None
    if store and group:
        group.connect(dist.PrefixStore("gradients", store), "127.0.0.1", PATIENCE_SECONDS)
        if group.failure:
            raise RuntimeError(f"the GPUs could not connect: {group.failure}")
    server = Server(device, settings.get("pretrained"), group)
    link = Link(
        {"tensors": server.pretrained.tensors if server.pretrained else [], "device": server.describe()["name"]}
    )
    with suppress(ConnectionError):
        while True:
            link.send(answer(server, link.receive()))
    # A group that hangs must not keep the process alive.
    os._exit(0)


def main() -> None:
    settings = json.loads(os.environ["SKEIN_SETTINGS"])
    count = settings["ranks"] or gpu_count()
    if count <= 1:
        return serve(0, 1, settings, None)
    meeting_file = os.path.join(tempfile.mkdtemp(dir=settings["folder"]), "ranks")
    spawn(serve, (count, settings, meeting_file), count)
