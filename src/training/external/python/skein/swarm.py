"""A training loop's part in a run: after each of its steps the peer decides whether the round goes on."""

from types import TracebackType
from typing import SupportsFloat

from torch import Tensor, nn
from torch.optim import Optimizer
from typing_extensions import Self

from skein.link import Message, is_under_skein
from skein.session import Session, finite


class Swarm:
    """Made by `join`. All ranks of a group see the same `done`, `progress` and `seed`."""

    done = False
    """Whether the run is over. The model then has the run's final parameters."""
    progress = 0.0
    """The share of the whole run that is over, from 0 to 1. It stays 0 if the run's end cannot be foreseen."""
    seed = 0
    """For the order of the data. It differs between peers, and after a restart."""

    def __init__(self, model: nn.Module, optimizer: Optimizer | None, steps: int | None) -> None:
        if steps is not None and steps < 1:
            raise ValueError(f"steps must be at least 1, not {steps}")
        self._model, self._optimizer, self._steps = model, optimizer, steps
        self._session: Session | None = None
        self._taken = 0
        self._losses: list[SupportsFloat] = []
        self._validation_loss: float | None = None
        self._final: str | None = None
        self._has_moved_on = False

    def __enter__(self) -> Self:
        if is_under_skein():
            self._session = Session(self._model, self._steps)
            self.seed = self._follow(self._session).get("seed", 0)
        if self._optimizer is not None:
            self._hook = self._optimizer.register_step_post_hook(lambda *_: self.step())
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None) -> None:
        if self._optimizer is not None:
            self._hook.remove()
        session, self._session = self._session, None
        if session is None:
            return
        try:
            if error is None or (isinstance(error, SystemExit) and not error.code):
                self._end(session)
        finally:
            session.link.close()

    def report(self, loss: SupportsFloat | None = None, validation_loss: SupportsFloat | None = None) -> None:
        """Gives the run losses to show. Several training losses within one step are averaged. Only rank 0's count."""
        if self._session is None or self.done:
            return
        if loss is not None:
            self._losses.append(loss.detach() if isinstance(loss, Tensor) else loss)
        if validation_loss is not None:
            self._validation_loss = finite(float(validation_loss))

    def step(self) -> None:
        """Counts one step, and exchanges parameters if it ends a round. Call it only if `join` got no optimizer."""
        self._taken += 1
        if self._session is None:
            if self._steps is not None:
                self.progress, self.done = min(1.0, self._taken / self._steps), self._taken >= self._steps
        elif self.done:
            self._has_moved_on = True
        else:
            self._session.link.send(self._reported())
            self._follow(self._session)

    def _follow(self, session: Session) -> Message:
        """Waits until the peer asks for another step, or ends the run."""
        request = session.next()
        if request["do"] == "finish":
            self.done, self._final = True, request["file"]
        self.progress = request["progress"]
        return request

    def _reported(self) -> Message:
        losses, self._losses = self._losses, []
        message = {"loss": finite(sum(map(float, losses)) / len(losses))} if losses else {}
        if self._validation_loss is not None:
            message["validationLoss"], self._validation_loss = self._validation_loss, None
        return message

    def _end(self, session: Session) -> None:
        if not self.done:
            session.link.send({**self._reported(), "ended": True})
            self._follow(session)
        elif self._has_moved_on and self._final is not None:
            session.theta.load(self._final)


def join(model: nn.Module, optimizer: Optimizer | None = None, *, steps: int | None = None) -> Swarm:
    """Trains `model` together with a run's other peers, inside a `with` block. Without skein it changes nothing.

    Every parameter that requires a gradient is shared. The block begins and ends with the run's parameters.

    Args:
        model: after it was moved to its device, and wrapped or sharded.
        optimizer: each of its steps counts; of several, pass the last to step. Without one, call `Swarm.step`.
        steps: the length of a run that this script founds, in steps of all peers together.
    """
    return Swarm(model, optimizer, steps)
