"""Turns packed rows (src/protocol/inner/packed-row.ts) into one sequence without padding.

Flash attention accepts no mask. So the sequence consists of segments that do not attend to each other, and a long
conversation gets a segment of its own, for which causal attention is enough.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise

import torch
from torch import Tensor

from skein.link import Message
from skein.trainer.device import upload

# For shorter conversations, a mask costs less than another call of the attention kernel.
LONG_CONVERSATION = 256
# A segment needs its own copy of a shared prefix. Copies may add this much to a row, as footprint.ts expects.
COPIED_SHARE = 1 / 16

# The length and the attention mask of each segment. None stands for causal attention.
Masks = list[tuple[int, Tensor | None]]


class PackedRow:
    """The lists of a row on the CPU, without their padding."""

    def __init__(self, row: Tensor, sizes: Message) -> None:
        slots, predictions = sizes["slots"], sizes["predictions"]
        replay = sizes.get("replay") or {"targets": 0, "width": 0}
        sources, targets = row[-2 * predictions :].long().chunk(2)
        used = (targets >= 0).nonzero().flatten()
        self.sources, self.targets = sources.index_select(0, used), targets.index_select(0, used)
        replay_sources, weights, means = row[3 * slots :].tensor_split([replay["targets"], 2 * replay["targets"]])
        count = int(weights.count_nonzero())
        self.replay_sources, self.weights = replay_sources[:count].long(), weights[:count]
        self.means = means[: count * replay["width"]]
        # The slots after the last one that predicts are padding.
        self.length = int(torch.cat([sources, self.replay_sources]).max()) + 1
        self.ids, self.positions, reaches = row[: 3 * slots].view(3, -1)[:, : self.length].long()
        # The last slot that attends to each slot.
        self.ends = torch.arange(self.length) + reaches

    def conversations(self) -> Iterator[Tensor]:
        """The slots on the path from the root to each leaf."""
        leaves = ((self.positions.diff() != 1).nonzero().flatten()).tolist()
        for leaf in [*leaves, self.length - 1]:
            yield (self.ends[: leaf + 1] >= leaf).nonzero().flatten()

    def segments(self) -> Iterator[tuple[Tensor, Tensor]]:
        """For each segment, the earlier slots that it needs a copy of, and its own slots."""
        branches = ((self.positions.diff() != 1).nonzero().flatten() + 1).tolist()
        spans = pairwise([0, *branches, self.length])
        wanted = {slot for span in spans if span[1] - span[0] >= LONG_CONVERSATION for slot in span}
        cuts, room = {0, self.length}, COPIED_SHARE * self.length
        for prefix, slot in sorted((int(self.positions[slot]), slot) for slot in wanted - cuts):
            room -= prefix
            if room >= 0:
                cuts.add(slot)
        for start, stop in pairwise(sorted(cuts)):
            yield (self.ends[:start] >= start).nonzero().flatten(), torch.arange(start, stop)


@dataclass
class Segment:
    row: PackedRow
    slots: Tensor

    def mask(self, window: int | None, device: torch.device) -> Tensor | None:
        """Lets a query see only the keys of its own conversation."""
        positions, ends = self.row.positions[self.slots], self.row.ends[self.slots]
        is_one_conversation = bool((ends >= self.slots[-1]).all())
        if is_one_conversation and (window is None or len(self.slots) <= window):
            return None
        slots, positions, ends = upload(torch.stack([self.slots, positions, ends]), device)
        own: Tensor = (slots[:, None] >= slots) & (slots[:, None] <= ends)
        if window is not None:
            own &= positions[:, None] - window < positions
        return own


class PackedBatch:
    """`sources` indexes the tokens that predict `targets`, followed by those that predict for replay."""

    def __init__(self, rows: Tensor, sizes: Message) -> None:
        self.rows = [PackedRow(row, sizes) for row in rows]
        self.segments: list[Segment] = []
        sources, replay_sources, length = [], [], 0
        for row in self.rows:
            index = torch.empty(row.length, dtype=torch.long)
            for copied, own in row.segments():
                self.segments.append(Segment(row, torch.cat([copied, own])))
                length += len(copied) + len(own)
                index[own] = torch.arange(length - len(own), length)
            sources.append(index[row.sources])
            replay_sources.append(index[row.replay_sources])
        self.sources = torch.cat(sources + replay_sources)
        self.targets = torch.cat([row.targets for row in self.rows])
        self.weights = torch.cat([row.weights for row in self.rows])
        self.ids = torch.cat([one.row.ids[one.slots] for one in self.segments])
        self.positions = torch.cat([one.row.positions[one.slots] for one in self.segments])

    @property
    def means(self) -> Tensor:
        """These are megabytes, so they are copied only when needed, by which time the device has work queued."""
        return torch.cat([row.means for row in self.rows])

    def masks(self, window: int | None, device: torch.device) -> Masks:
        return [(len(one.slots), one.mask(window, device)) for one in self.segments]
