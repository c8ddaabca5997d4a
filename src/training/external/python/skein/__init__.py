"""Lets a PyTorch training loop take part in a run of skein. The manual's page is docs/pytorch.md."""

from typing import TYPE_CHECKING, Any

from skein.swarm import Swarm, join

if TYPE_CHECKING:
    from skein.callback import Callback

__all__ = ["Callback", "Swarm", "join"]


def __getattr__(name: str) -> Any:
    # Only those who use the callback need transformers.
    if name != "Callback":
        raise AttributeError(f"module 'skein' has no attribute '{name}'")
    from skein.callback import Callback

    return Callback
