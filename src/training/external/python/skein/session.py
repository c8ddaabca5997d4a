"""What every trainer does for its peer: it introduces its model, and passes theta in and out."""

import math
from collections.abc import Callable

from torch import nn

from skein.link import Link, Message
from skein.theta import Theta


def finite(value: float) -> float | None:
    """JSON has no other numbers."""
    return value if math.isfinite(value) else None


class Session:
    def __init__(self, model: nn.Module, steps: int | None = None) -> None:
        self.theta = Theta(model)
        self.link = Link({"tensors": self.theta.describe(), "device": self.theta.device, "steps": steps})

    def next(self, after: Callable[[str, bool | None], None]) -> Message:
        """Carries out requests about theta, and returns the first other one. `after` gets their kinds and results."""
        while (request := self.link.receive())["do"] in ("write", "load", "subtract", "rebase"):
            result = getattr(self.theta, request["do"])(*(request[key] for key in ("file", "since") if key in request))
            self.link.send({})
            after(request["do"], result)
        return request
