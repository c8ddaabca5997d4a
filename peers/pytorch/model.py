"""A small transformer that predicts the bytes of a text, for the examples in this folder."""

from collections.abc import Iterator
from pathlib import Path

import torch
import torch.nn.functional as F
from torch import Tensor, nn
from torch.utils.data import DataLoader

CONTEXT = 64


class Transformer(nn.Module):
    def __init__(self, width: int = 64, layers: int = 2) -> None:
        super().__init__()
        self.tokens = nn.Embedding(256, width)
        self.positions = nn.Embedding(CONTEXT, width)
        self.blocks = nn.ModuleList(
            nn.TransformerEncoderLayer(width, 4, 4 * width, dropout=0.0, batch_first=True, norm_first=True)
            for _ in range(layers)
        )
        self.head = nn.Sequential(nn.LayerNorm(width), nn.Linear(width, 256))

    def forward(self, rows: Tensor) -> Tensor:
        """The mean loss of rows [batch, CONTEXT + 1]."""
        x = self.tokens(rows[:, :-1]) + self.positions.weight
        mask = nn.Transformer.generate_square_subsequent_mask(CONTEXT, device=rows.device)
        for block in self.blocks:
            x = block(x, mask, is_causal=True)
        return F.cross_entropy(self.head(x).flatten(0, 1), rows[:, 1:].flatten())


def batches(path: str, seed: int, size: int = 8) -> Iterator[Tensor]:
    """Rows from random places of a text, without end."""
    rows = torch.frombuffer(bytearray(Path(path).read_bytes()), dtype=torch.uint8).unfold(0, CONTEXT + 1, 1)
    chance = torch.Generator().manual_seed(seed)
    while True:
        yield rows[torch.randint(len(rows), (size,), generator=chance)].long()


def loader_of(path: str, size: int = 8) -> DataLoader[Tensor]:
    """One pass over a text, in random order."""
    text = torch.frombuffer(bytearray(Path(path).read_bytes()), dtype=torch.uint8).long()
    return DataLoader(text.unfold(0, CONTEXT + 1, CONTEXT), size, shuffle=True)  # type: ignore[arg-type]
