"""The directions of Muon's updates, for stacks of matrices [G, rows, columns]."""

import math

import torch
from torch import Tensor

# src/training/model/whitening.ts explains these.
DECAY, VARIANCE_FLOOR, DAMPING, LEAK, WHITENED_RATE = 0.95, 0.1, 0.005, 0.1, 5


def normalized(x: Tensor) -> Tensor:
    return torch.div(x, torch.linalg.matrix_norm(x, keepdim=True).clamp(min=1e-7))


def orthogonalized(x: Tensor, dtype: torch.dtype = torch.float32) -> Tensor:
    """Five Newton-Schulz steps: src/training/model/newton-schulz.ts, unscaled. They are stable in bfloat16."""
    if x.shape[1] > x.shape[2]:
        return orthogonalized(x.mT, dtype).mT
    x = normalized(x).to(dtype)
    for _ in range(5):
        gram = x @ x.mT
        x = torch.baddbmm(x, torch.baddbmm(gram, gram, gram, beta=-4.775, alpha=2.0315), x, beta=3.4445)
    return x


def whitened(momentum: Tensor, sketch: Tensor) -> tuple[Tensor, Tensor]:
    """The whitened momentum and the next sketch, as in src/training/model/whitening.ts."""
    _, rank, inputs = momentum.shape
    identity = torch.eye(rank, device=momentum.device)
    n, s = normalized(momentum), sketch * math.sqrt(DECAY)
    variance = (s.square() + n.square()).sum(1, keepdim=True)
    weights = 1 / (DAMPING * inputs) / (variance + VARIANCE_FLOOR * variance.mean(2, keepdim=True) + 1e-12)
    weighted = s * weights
    root = inverse_root(weighted @ s.mT, identity)
    fit = n @ weighted.mT @ root @ root
    mix = fit + LEAK * identity
    return (n - fit @ s) * weights, inverse_root(mix.mT @ mix, identity) @ (s + mix.mT @ n)


def inverse_root(x: Tensor, identity: Tensor) -> Tensor:
    """(I + x)^(-1/2). Unlike a decomposition, products do not make the host wait for its GPU."""
    root, inverse = 2 * DAMPING * (x + identity), identity.expand_as(x)
    for _ in range(10):
        factor = torch.baddbmm(identity, inverse, root, beta=1.5, alpha=-0.5)
        root, inverse = root @ factor, factor @ inverse
    return inverse * math.sqrt(2 * DAMPING)
