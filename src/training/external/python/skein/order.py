"""Gives each peer its own order of the data."""

import random
import sys
from collections.abc import Iterable
from typing import Any

import torch


def reseed(loaders: Iterable[Any], seed: int) -> bool:
    """Returns whether the order of every loader now depends on the seed.

    It is added to the seeds that are there, as ranks have to agree on some, and differ in others: those of GRPO draw
    the same prompts, but their own completions.
    """
    torch.manual_seed((torch.initial_seed() + seed) % 2**63)
    random.seed(random.getrandbits(32) + seed)
    if numpy := sys.modules.get("numpy"):
        numpy.random.seed(numpy.random.randint(2**30) + seed)
    reseeded = [reseed_sampler(loader, seed) for loader in loaders]
    return all(reseeded)


def reseed_sampler(part: Any, seed: int) -> bool:
    # A loader with a batch sampler ignores its other one.
    for name in "batch_sampler", "sampler":
        if (inner := getattr(part, name, None)) is not None:
            return reseed_sampler(inner, seed)
    seeds = [name for name in ("seed", "initial_seed") if isinstance(getattr(part, "__dict__", {}).get(name), int)]
    for name in seeds:
        setattr(part, name, getattr(part, name) + seed)
    generator = getattr(part, "generator", False)
    if isinstance(generator, torch.Generator):
        generator.manual_seed((generator.initial_seed() + seed) % 2**63)
    # None stands for the global generator.
    is_seeded = bool(seeds) or generator is None or isinstance(generator, torch.Generator)
    return is_seeded and bool(getattr(part, "shuffle", True))
