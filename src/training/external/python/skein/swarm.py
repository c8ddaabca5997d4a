"""A training loop's part in a run: the peer grants it a few steps at a time, and decides when a round ends."""

from contextlib import ExitStack
from pathlib import Path
from types import TracebackType
from typing import Any, Self, SupportsFloat

from torch import Tensor, nn
from torch.optim import Optimizer
from torch.optim.optimizer import register_optimizer_step_pre_hook

from skein.checkpoint import save
from skein.link import Message, from_first_rank, is_under_skein
from skein.order import reseed
from skein.session import Session, finite
from skein.watch import Watch

# The share of a schedule by which its end may miss the end of training.
SCHEDULE_SLACK = 0.1


class Swarm:
    """Made by `join`. All ranks of a group see the same `done`, `progress` and `seed`."""

    done = False
    """Whether the run is over. The model then has the run's final parameters."""

    def __init__(self, model: nn.Module, optimizer: Optimizer | None, steps: int | None) -> None:
        if steps is not None and steps < 1:
            raise ValueError(f"steps must be at least 1, not {steps}")
        self._model, self._steps = model, steps
        self._optimizer = None if optimizer is None else unwrapped(optimizer)
        self._hooks = ExitStack()
        self._session: Session | None = None
        self._taken = 0
        self._progress, self._was_progress_read = 0.0, False
        self._seed, self._has_own_order = 0, False
        # The progress at each further step that the peer has granted, and the losses of each step since its request.
        self._granted: list[float] = []
        self._losses: list[list[SupportsFloat]] = [[]]
        self._validation_loss: float | None = None
        self._final: str | None = None
        self._has_moved_on = False
        self._warned: set[str] = set()

    @property
    def progress(self) -> float:
        """The share of the whole run that is over, from 0 to 1. It stays 0 if the run's end cannot be foreseen."""
        self._was_progress_read = True
        return self._progress

    @progress.setter
    def progress(self, progress: float) -> None:
        self._progress = progress

    @property
    def seed(self) -> int:
        """For the order of the data. It differs between peers, and after a restart."""
        self._has_own_order = True
        return self._seed

    @seed.setter
    def seed(self, seed: int) -> None:
        self._seed = seed

    def __enter__(self) -> Self:
        if is_under_skein():
            self._session = Session(self._model, self._steps)
            self._watch = Watch(self._model)
            self._seed = self._follow(self._session).get("seed", 0)
            self._hooks.enter_context(register_optimizer_step_pre_hook(self._before_step))
        if self._optimizer is not None:
            self._hooks.enter_context(self._optimizer.register_step_post_hook(lambda *_: self._count()))
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None) -> None:
        self._hooks.close()
        if self._session is None:
            return
        try:
            if error is None or (isinstance(error, SystemExit) and not error.code):
                self._end(self._session)
            if self.done:
                self._session.link.send({})
        finally:
            self._session.link.close()
            self._session = None

    def shuffle(self, *loaders: Any) -> None:
        """Gives this peer its own order in data loaders that shuffle, and its own global random numbers."""
        if self._session is not None:
            self._has_own_order |= reseed(loaders, self._seed)

    def report(self, loss: SupportsFloat | None = None, validation_loss: SupportsFloat | None = None) -> None:
        """Gives the run losses to show. Several training losses within one step are averaged. Only rank 0's count."""
        if self._session is None or self.done:
            return
        if loss is not None:
            # Reading a tensor would wait for the GPU, and the loop may reuse it.
            self._losses[-1].append(loss.detach().clone() if isinstance(loss, Tensor) else loss)
        if validation_loss is not None:
            self._validation_loss = finite(float(validation_loss))

    def step(self) -> None:
        """Counts one step, and exchanges parameters if it ends a round. Call it only if `join` got no optimizer."""
        if self._optimizer is not None:
            self._warn("Steps count twice, as skein.join got the optimizer. Remove swarm.step().")
        self._count()

    def _count(self) -> None:
        self._taken += 1
        if self._session is None:
            if self._steps is not None:
                self._progress, self.done = min(1.0, self._taken / self._steps), self._taken >= self._steps
            return
        self._watch.counted()
        if self.done:
            self._move_on()
        elif self._granted:
            self._progress = self._granted.pop(0)
            self._losses.append([])
        else:
            self._session.link.send(self._reported())
            self._follow(self._session)

    def _before_step(self, optimizer: Optimizer, *_: Any) -> None:
        if self._session is not None and not self.done:
            self._warn(*self._watch.before_step(optimizer))

    def _warn(self, *texts: str) -> None:
        for text in texts:
            if self._session is not None and text not in self._warned:
                self._warned.add(text)
                # The live view would cut a single line off.
                self._session.link.warn(text.replace(". ", ".\n", 1))

    def _follow(self, session: Session) -> Message:
        """Waits until the peer asks for more steps, or ends the run."""
        warnings: list[str] = []
        request = session.next(lambda kind, has_moved: warnings.extend(self._watch.after(kind, has_moved)))
        self._warn(*warnings)
        if request["do"] == "finish":
            self.done, self._final = True, request["file"]
        self._progress, self._granted = request["progress"], request.get("later", [])
        if self._taken > 0 and request.get("hasCompany") and not self._has_own_order:
            self._warn(
                "Peers with the same data may read it in the same order, and repeat each other's work. Shuffle it with "
                "swarm.seed or swarm.shuffle(loader); with a callback, choose a sampler that shuffles."
            )
        if self._is_schedule_apart():
            self._warn(
                "Your scheduler counts this peer's steps, so it does not end with the run. Base it on swarm.progress."
            )
        return request

    def _is_schedule_apart(self) -> bool:
        # PyTorch's schedulers leave this key in their optimizer.
        if self._was_progress_read or self._optimizer is None or "initial_lr" not in self._optimizer.param_groups[0]:
            return False
        if self._steps is None:
            return self._taken > 0
        return self._taken > 0 and abs(self._taken / self._steps - self._progress) > SCHEDULE_SLACK

    def _reported(self) -> Message:
        *earlier, loss = (finite(sum(map(float, one)) / len(one)) if one else None for one in self._losses)
        message: Message = {"earlier": earlier, "loss": loss}
        if self._validation_loss is not None:
            message["validationLoss"] = self._validation_loss
        self._losses, self._validation_loss = [[]], None
        return message

    def _move_on(self) -> None:
        self._has_moved_on = True
        self._warn(
            "The run is over, but your loop trains on. Further steps are not shared, and the end of the block discards "
            "them. Leave the loop once swarm.done is true, or make the run longer with skein.join(..., steps=N)."
        )

    def _end(self, session: Session) -> None:
        if not self.done and self._taken == 0 and from_first_rank(self._watch.has_moved()):
            # Not raised, so that the rest of the program can still save what it has trained.
            session.link.send({"mistake": self._watch.never_counted(), "ended": True})
            return
        if not self.done and self._watch.uncounted:
            self._count()
        if not self.done:
            if self._was_progress_read and self._progress + 1 / max(1, self._taken) < 1 - SCHEDULE_SLACK:
                self._warn(
                    f"Your loop ended when swarm.progress was {self._progress:.2f}, so a schedule based on it was cut "
                    "short. Loop until swarm.done, or use max(swarm.progress, step / steps)."
                )
            session.link.send({**self._reported(), "ended": True})
            self._follow(session)
        elif self._has_moved_on and self._final is not None:
            path = Path(self._final).with_name("after-the-end.safetensors")
            save(self._watch.shared, path)
            session.theta.load(self._final)
            self._warn(f"Your model has the run's parameters again. Those that it had are in {path}, for skein.load.")


def unwrapped(optimizer: Any) -> Optimizer:
    """The optimizer inside those of accelerate and Lightning, which steps only when the parameters change."""
    inner = optimizer
    while "_optimizer_step_post_hooks" not in getattr(inner, "__dict__", ()) and hasattr(inner, "optimizer"):
        inner = inner.optimizer
    if isinstance(inner, Optimizer) and hasattr(inner, "_optimizer_step_post_hooks"):
        return inner
    raise TypeError(
        f"skein cannot see the steps of {type(optimizer).__name__}: leave it out, and call swarm.step() after each"
    )


def join(model: nn.Module, optimizer: Optimizer | None = None, *, steps: int | None = None) -> Swarm:
    """Trains `model` together with a run's other peers, inside a `with` block. Without skein it changes nothing.

    Every parameter that requires a gradient is shared. The block begins and ends with the run's parameters.

    Args:
        model: after it was moved to its device, and wrapped or sharded.
        optimizer: each of its steps counts; of several, pass the last to step. Without one, call `Swarm.step`.
        steps: the length of a run that this script founds, in steps of all peers together.
    """
    return Swarm(model, optimizer, steps)
