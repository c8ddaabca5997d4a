"""Compiles a model's step once, before any round. A compilation in the middle of one would miss its deadline."""

import sys
from collections.abc import Callable
from functools import cache

import torch
from torch import Tensor

from skein.trainer.device import OUT_OF_MEMORY

is_on = False


def compiled(function: Callable[..., Tensor], *arguments: object) -> Tensor:
    """Its tensors may have any number of rows, since a team's members divide their batch anew in each round."""
    if not is_on:
        return function(*arguments)
    for one in arguments:
        if isinstance(one, Tensor):
            torch._dynamo.maybe_mark_dynamic(one, 0)
    return _compiled(function)(*arguments)


@cache
def _compiled(function: Callable[..., Tensor]) -> Callable[..., Tensor]:
    return torch.compile(function, dynamic=False)


def compile_in(trial: Callable[[], object]) -> str | None:
    """Compiles what the trial calls, and from then on nothing else. Returns why that failed, if it did."""
    global is_on
    try:
        is_on = True
        torch.compiler.set_stance("default")
        trial()
        torch.compiler.set_stance("eager_on_recompile")
    except Exception as error:
        is_on = False
        if OUT_OF_MEMORY.search(str(error)):
            raise
        print(error, file=sys.stderr)
        return str(getattr(error, "inner_exception", error)).strip().partition("\n")[0]
    return None
