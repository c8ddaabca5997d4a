"""skein's own architectures, which let PyTorch train beside peers with other engines.

Weights are [in, out]. Shapes: B sequences, n tokens, D residual width.
src/training/engine/torch/footprint.ts counts the tensors that a block keeps for the backward pass.
"""

from collections.abc import Iterator, Sequence
from copy import copy

import torch
import torch.nn.functional as F
from torch import Tensor
from torch.utils.checkpoint import checkpoint

from skein.link import Message
from skein.trainer import compiling
from skein.trainer.base import Base
from skein.trainer.device import upload
from skein.trainer.language_model import LanguageModel
from skein.trainer.model import Parameters, concatenated, split
from skein.trainer.packing import Masks, PackedBatch


class KeyValueCache:
    """The tokens of a text that have been read, with the cached keys and values of every layer."""

    def __init__(self) -> None:
        self.tokens: list[int] = []
        self.kept: dict[str, list[Tensor]] = {}

    @property
    def length(self) -> int:
        return len(self.tokens)

    def cut(self, length: int) -> None:
        self.tokens = self.tokens[:length]
        self.kept = {name: [part[:, :length] for part in parts] for name, parts in self.kept.items()}

    def remember(self, name: str, k: Tensor, v: Tensor) -> tuple[Tensor, Tensor]:
        if name in self.kept:
            k, v = (torch.cat(pair, 1) for pair in zip(self.kept[name], (k, v), strict=True))
        self.kept[name] = [k, v]
        return k, v


class Decoder(LanguageModel):
    """GPT-2, GPT-Neo, Llama, Qwen2 and Qwen3, which need no transformers. See src/training/model/."""

    def __init__(self, sizes: Message, parameters: Parameters, base: Base | None = None) -> None:
        super().__init__(sizes, parameters, base)
        self.layers, self.epsilon, self.scale = sizes["layers"], sizes["epsilon"], sizes["scale"]
        self.heads, self.key_heads, self.head_size = sizes["heads"], sizes["keyHeads"], sizes["headSize"]
        # The number of positions that the layers see, in turn. Only every second layer of GPT-Neo has a limit.
        self.windows = [None] if sizes["window"] is None else [None, sizes["window"]]
        self.text = KeyValueCache()
        self.turns = None
        if sizes["frequencies"] is not None:
            frequencies = torch.tensor(sizes["frequencies"], dtype=torch.float64)
            angles = torch.outer(torch.arange(sizes["context"], dtype=torch.float64), frequencies)
            angles = torch.cat((-angles, angles), 1)[:, None]
            self.turns = [turn.to(self.dtype).to(self.device) for turn in (angles.cos(), angles.sin())]

    def read(self, tokens: Tensor, text: KeyValueCache | None = None) -> Tensor:
        """Maps ids [B, n] to the last residual stream [B, n, D], normalised. With `text`, they continue it."""
        first, length = 0 if text is None else text.length, tokens.shape[1]
        places = slice(first, first + length)
        masks = [[(length, attention_mask(places, window, self.device))] for window in self.windows]
        return self.decode(tokens, places, masks, text)

    def decode(self, tokens: Tensor, places: slice | Tensor, masks: list[Masks], text: KeyValueCache | None) -> Tensor:
        """`masks` has an entry for each of `windows`."""
        x = self.embed(tokens)
        if "embedding.positions" in self.p:
            x = x + self.p["embedding.positions"][places]
        turns = [turn[places] for turn in self.turns or []]
        for layer in range(self.layers):
            given = f"block.{layer}", x, turns, masks[layer % len(masks)], text
            is_twice = self.recomputes and torch.is_grad_enabled()
            block = self.compiled_block if compiling.is_on and torch.is_grad_enabled() else self.block
            x = checkpoint(block, *given, use_reentrant=False) if is_twice else block(*given)
        return self.norm("norm", x)

    def compiled_block(self, name: str, x: Tensor, turns: list[Tensor], masks: Masks, _: object) -> Tensor:
        """Gives the weights of every block the same names, so that one compiled function serves them all."""
        alike = copy(self)
        alike.p = {key.removeprefix(name): value for key, value in self.p.items() if key.startswith(f"{name}.")}
        return compiling.compiled(block_of, x, alike, turns, masks)

    def block(self, name: str, x: Tensor, turns: list[Tensor], masks: Masks, text: KeyValueCache | None) -> Tensor:
        x = x + self.attend(f"{name}.attention", x, turns, masks, text)
        return x + self.expand(f"{name}.mlp", x)

    def attend(self, name: str, x: Tensor, turns: list[Tensor], masks: Masks, text: KeyValueCache | None) -> Tensor:
        parts = self.linear(f"{name}.in", self.norm(f"{name}.norm", x), (self.heads, self.key_heads, self.key_heads))
        q, k, v = (part.unflatten(-1, (-1, self.head_size)) for part in parts)
        if f"{name}.query.gain" in self.p:
            q, k = self.norm(f"{name}.query", q).to(self.dtype), self.norm(f"{name}.key", k).to(self.dtype)
        if turns:
            q, k = apply_rope(q, *turns), apply_rope(k, *turns)
        if text is not None:
            k, v = text.remember(name, k, v)
        if self.key_heads < self.heads:
            k, v = (part.repeat_interleave(self.heads // self.key_heads, 2) for part in (k, v))
        lengths, ys = [length for length, _ in masks], []
        for (_, mask), *segment in zip(masks, *(split(part, lengths, 1) for part in (q, k, v)), strict=True):
            q, k, v = (part.transpose(1, 2) for part in segment)
            y = F.scaled_dot_product_attention(q, k, v, mask, is_causal=mask is None, scale=self.scale)
            ys.append(y.transpose(1, 2))
        return self.linear(f"{name}.out", concatenated(ys, 1).flatten(2))[0]

    def expand(self, name: str, x: Tensor) -> Tensor:
        x = self.norm(f"{name}.norm", x)
        if self.turns is None:
            return self.linear(f"{name}.out", F.gelu(self.linear(f"{name}.in", x)[0], approximate="tanh"))[0]
        gate, up = self.linear(f"{name}.in", x, (1, 1))
        return self.linear(f"{name}.out", F.silu(gate) * up)[0]

    def linear(self, name: str, x: Tensor, ratios: Sequence[int] = (1,)) -> Sequence[Tensor]:
        """Returns the output in parts whose widths have these ratios. A base may have a matrix for each part."""
        x, weight = x.to(self.dtype), f"{name}.weight"
        if self.base:
            ys = self.base.products(self.base.matrices[weight], x, self.adapters, self.p)
        else:
            ys = [x @ self.p[weight].to(self.dtype)]
        widths = [y.shape[-1] for y in ys]
        if (bias := self.p.get(f"{name}.bias")) is not None:
            ys = [y + part for y, part in zip(ys, split(bias.to(self.dtype), widths, 0), strict=True)]
        return ys if len(ys) > 1 else split(ys[0], [widths[0] * ratio // sum(ratios) for ratio in ratios], -1)

    def norm(self, name: str, x: Tensor) -> Tensor:
        gain, offset = self.p[f"{name}.gain"], self.p.get(f"{name}.offset")
        x = x.float()
        if offset is not None:
            return F.layer_norm(x, gain.shape, gain, offset, self.epsilon)
        return F.rms_norm(x, list(gain.shape), gain, self.epsilon)

    def read_packed(self, batch: PackedBatch) -> Iterator[tuple[Tensor, Tensor]]:
        ids, positions = upload(torch.stack([batch.ids, batch.positions]), self.device)
        x = self.decode(ids[None], positions, [batch.masks(one, self.device) for one in self.windows], None)
        yield x.flatten(0, 1), batch.sources

    def next_logits(self, tokens: list[int]) -> Tensor:
        known = [one == other for one, other in zip(tokens, self.text.tokens, strict=False)] + [False]
        self.text.cut(min(known.index(False), len(tokens) - 1))
        x = self.read(torch.tensor([tokens[self.text.length :]]).to(self.device), self.text)
        self.text.tokens = tokens
        return self.logits(x[0, -1])

    def read_lanes(self, at: int, *piece: Tensor) -> tuple[Tensor, Tensor]:
        """Reads several texts side by side: BaseSession in src/training/engine/engine.ts."""
        assert self.base is not None
        tokens, places, distances = (one.to(self.device) for one in piece)
        distances = distances.view(len(tokens), -1)
        distances = torch.cat((distances[:, :at], distances[:, -len(tokens) :]), 1)
        masks: list[Masks] = [[(len(tokens), distances < (window or self.context))] for window in self.windows]
        self.text.cut(at)
        logits = self.logits(self.decode(tokens[None], places, masks, self.text)[0])
        return logits, self.base.mean_embedding(logits)


def block_of(x: Tensor, decoder: Decoder, turns: list[Tensor], masks: Masks) -> Tensor:
    return decoder.block("", x, turns, masks, None)


def apply_rope(x: Tensor, cos: Tensor, sin: Tensor) -> Tensor:
    """Rotary positions: rotates each value of the first half with its counterpart in the second half."""
    return torch.addcmul(x * cos, x.roll(x.shape[-1] // 2, -1), sin)


def attention_mask(places: slice, window: int | None, device: torch.device) -> Tensor | None:
    """The mask [n, keys] of keys that each query sees. None means plain causal attention, which is faster."""
    if places.start == 0 and (window is None or places.stop <= window):
        return None
    queries = torch.arange(places.start, places.stop, device=device)[:, None]
    keys = torch.arange(places.stop, device=device)
    near = keys <= queries
    return near if window is None else near & (keys > queries - window)
