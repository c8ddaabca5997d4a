"""Lets a PyTorch training loop take part in a run of skein. The manual's page is docs/pytorch.md."""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from skein.checkpoint import load
from skein.swarm import Swarm, join

if TYPE_CHECKING:
    from skein.callback import Callback
    from skein.lightning_callback import LightningCallback as LightningCallback

__all__ = ["Callback", "Swarm", "join", "load"]


def __getattr__(name: str) -> Any:
    # Only those who use a callback need its library.
    modules = {"Callback": "skein.callback", "LightningCallback": "skein.lightning_callback"}
    if name not in modules:
        raise AttributeError(f"module 'skein' has no attribute '{name}'")
    return getattr(import_module(modules[name]), name)
