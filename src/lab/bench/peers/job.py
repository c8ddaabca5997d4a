"""What the rivals of `skein bench peers` share: model, text, validation and emulated device speeds.

peers-bench.ts writes the folder of the job. The model is the one in skein's engine `torch`.
"""

import contextlib
import json
import math
import pathlib
import sys
import time
from collections.abc import Iterator
from typing import Any

import torch

sys.path.insert(0, str(pathlib.Path(__file__).parents[3] / "training" / "external" / "python"))
from skein.trainer.decoder import Decoder
from skein.trainer.muon import orthogonalized


def say(kind: str, **fields: object) -> None:
    """Prints a message as a single write, because several processes may share the output."""
    sys.stdout.write(json.dumps({"type": kind, "time": time.time() * 1000, **fields}) + "\n")
    sys.stdout.flush()


class Job:
    def __init__(self, folder: str, out: str, worker: int):
        torch.set_num_threads(1)
        self.folder, self.out, self.worker = pathlib.Path(folder), pathlib.Path(out), worker
        described = json.loads((self.folder / "job.json").read_text())
        self.described, self.inner = described["model"], described["inner"]
        steps = described["secondsPerStep"]
        self.workers, self.step_seconds = len(steps), steps[worker] * described["muonCost"]
        # Only this part of a step grows with the batch size, as for skein's workers.
        self.gradient_seconds = self.step_seconds * (1 - described["fixedShare"])
        self.speed = min(steps) / steps[worker]
        self.changes, self.began = described["paceChanges"][worker], time.time()
        self.context = self.described["sizes"]["context"]
        self.train = self.read("train.i32", torch.int32)
        self.held_out = self.read("held-out.i32", torch.int32).long().view(-1, self.inner["batch"], self.context + 1)

    def read(self, name: str, kind: torch.dtype) -> torch.Tensor:
        return torch.frombuffer(bytearray((self.folder / name).read_bytes()), dtype=kind)

    def batches(self, size: int, seed: int) -> Iterator[torch.Tensor]:
        """Yields batches forever. In an epoch, the workers together visit each window of the text once."""
        generator = torch.Generator().manual_seed(seed)
        while True:
            offset = int(torch.randint(self.context, (1,), generator=generator))
            starts = torch.arange(offset, len(self.train) - self.context, self.context)
            order = starts[torch.randperm(len(starts), generator=generator)][self.worker :: self.workers]
            for rows in order.split(size):
                if len(rows) == size:
                    yield torch.stack([self.train[row : row + self.context + 1] for row in rows.tolist()]).long()

    def wait_for_others(self) -> None:
        """Waits until every worker is ready, so that startup time does not count."""
        marks = [self.out / f"ready-{worker}" for worker in range(self.workers)]
        if not marks[self.worker].exists():
            marks[self.worker].touch()
        while not all(mark.exists() for mark in marks):
            time.sleep(0.01)
        self.began = max(mark.stat().st_mtime for mark in marks)

    def age(self) -> float:
        """Seconds since all workers were ready for the first time."""
        return time.time() - self.began

    def rows_within(self, batches: float) -> int:
        """The sequences that this worker finishes with the fastest one's `batches` batches, at their first speeds."""
        seconds = self.seconds_for(batches * self.inner["batch"]) * self.speed
        return max(1, round((seconds - self.seconds_for(0)) / self.gradient_seconds * self.inner["batch"]))

    def seconds_for(self, rows: float) -> float:
        """The emulated duration of a step with this many sequences, before any speed has changed."""
        return float(self.step_seconds + (rows / self.inner["batch"] - 1) * self.gradient_seconds)

    def validate(self, model: torch.nn.Module) -> None:
        with torch.inference_mode():
            loss = sum(model(batch).item() for batch in self.held_out) / len(self.held_out)
        say("loss", loss=loss)


class Net(torch.nn.Module):
    """The decoder of the engine `torch`, with its parameters registered in PyTorch by name."""

    def __init__(self, job: Job) -> None:
        super().__init__()
        theta = job.read("theta.f32", torch.float32)
        decay = job.inner["weightDecay"]
        columns = {tensor["name"]: tensor["columns"] for tensor in job.described["muon"]["tensors"]}
        # The parameter groups of the optimizer. Only matrices decay.
        self.groups = []
        named: dict[str, torch.Tensor] = {}
        for tensor in job.described["layout"]:
            first, size = tensor["offset"], tensor["size"]
            parameter = torch.nn.Parameter(theta[first : first + size].clone().view(tensor["shape"]))
            self.register_parameter(tensor["name"].replace(".", "-"), parameter)
            named[tensor["name"]] = parameter
            group = {"params": [parameter], "weight_decay": decay if tensor["decayed"] else 0.0}
            self.groups.append({**group, "columns": columns.get(tensor["name"], [])})
        self.decoder = Decoder(job.described["sizes"], named)

    def forward(self, rows: torch.Tensor) -> torch.Tensor:
        """Mean loss of rows [B, T + 1] in nats per token; here, a token is a byte."""
        logits = self.decoder.logits(self.decoder.read(rows[:, :-1]))
        return torch.nn.functional.cross_entropy(logits.flatten(0, 1), rows[:, 1:].flatten())


class Inner(torch.optim.AdamW):
    """skein's inner optimizer: Muon for the groups with `columns`, AdamW for the others.

    torch.optim.Muon has the same rule, but cannot take fused matrices apart, and torchft expects one optimizer.
    """

    def __init__(self, groups: list[dict[str, Any]], inner: dict[str, Any], rate: float):
        super().__init__(groups, lr=rate, betas=(inner["beta1"], inner["beta2"]), eps=inner["epsilon"], fused=True)
        self.peak, self.warmup = rate, inner["warmupSteps"]

    def schedule(self, step: float, steps: int) -> None:
        """The shape of the recipe: warm-up, constant until 40 %, then a line down. It stays at a tenth, and trains on."""
        for group in self.param_groups:
            group["lr"] = self.peak * min((step + 1) / self.warmup, 1, max(0.1, (1 - step / steps) / 0.6))

    @torch.no_grad()
    def step(self, closure: None = None) -> None:  # type: ignore[override]
        for group in (group for group in self.param_groups if group["columns"]):
            (weights,), (beta, _), rate, columns = group["params"], group["betas"], group["lr"], group["columns"]
            state = self.state[weights]
            if not state:
                state.update(step=torch.tensor(0.0), momentum=torch.zeros_like(weights))
            ahead = weights.grad.lerp(state["momentum"].lerp_(weights.grad, 1 - beta), beta)
            weights *= 1 - rate * group["weight_decay"]
            for matrix, momentum in zip(weights.split(columns, 1), ahead.split(columns, 1), strict=True):
                matrix.sub_(orthogonalized(momentum[None])[0], alpha=rate * 0.2 * math.sqrt(max(matrix.shape)))
            # AdamW skips what has no gradient.
            weights.grad = None
        super().step()


class Pace:
    """Emulates a device whose steps take a given time. As in src/training/engine/pace.ts, shorter sleeps make up for a step that
    was delayed on this machine."""

    def __init__(self, job: Job, rows: int) -> None:
        self.job, self.seconds, self.began, self.late = job, job.seconds_for(rows), time.perf_counter(), 0.0

    def begin(self) -> None:
        self.began = time.perf_counter()

    def rest(self) -> None:
        factors = [1, *(change["factor"] for change in self.job.changes if change["atMs"] <= 1000 * self.job.age())]
        due = self.began + self.seconds * factors[-1] - self.late
        time.sleep(max(0, due - time.perf_counter()))
        self.late = time.perf_counter() - due

    @contextlib.contextmanager
    def optimizing(self) -> Iterator[None]:
        """The emulated step includes the optimizer, but not a wait for the other cluster."""
        began = time.perf_counter()
        yield
        self.late += min(time.perf_counter() - began, self.job.seconds_for(0))
