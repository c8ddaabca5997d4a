"""skein's own architectures, which let PyTorch train beside peers with other engines.

Weights are [in, out]. Shapes: B sequences, n tokens, D residual width.
src/training/engine/torch/footprint.ts counts the tensors that a block keeps for the backward pass.
"""

from collections.abc import Iterator, Sequence

import torch
import torch.nn.functional as F
from torch import Tensor
from torch.utils.checkpoint import checkpoint

from skein.link import Message
from skein.trainer.base import Base
from skein.trainer.model import Parameters, inputs_of, summed_loss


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
        self.kept = {name: [part[:, :, :length] for part in parts] for name, parts in self.kept.items()}

    def remember(self, name: str, k: Tensor, v: Tensor) -> tuple[Tensor, Tensor]:
        if name in self.kept:
            k, v = (torch.cat(pair, 2) for pair in zip(self.kept[name], (k, v), strict=True))
        self.kept[name] = [k, v]
        return k, v


class Decoder:
    """GPT-2, GPT-Neo and the Llama family. Their parameters are defined in src/training/model/gpt.ts and llama.ts."""

    def __init__(self, sizes: Message, parameters: Parameters, base: Base | None = None) -> None:
        self.p = parameters if base is None else {**parameters, **base.others}
        self.base, self.recomputes = base, sizes.get("recomputes", False)
        self.adapters = sizes.get("adapters", {}) if parameters else {}
        self.layers, self.epsilon, self.scale = sizes["layers"], sizes["epsilon"], sizes["scale"]
        self.heads, self.key_heads, self.head_size = sizes["heads"], sizes["keyHeads"], sizes["headSize"]
        # GPT-Neo: number of positions that every second layer sees.
        self.window = sizes["window"]
        self.device = self.p["norm.gain"].device
        # Of a packed row, which src/protocol/inner/packed-row.ts describes; None if a row is one text.
        self.slots, self.predictions, self.replay = sizes["slots"], sizes["predictions"], sizes.get("replay")
        self.context, self.head_tokens, self.text = sizes["context"], sizes["headTokens"], KeyValueCache()
        # Only the products of training are rounded. Norms and the residual stream stay in float32.
        is_trained = any(one.requires_grad for one in parameters.values())
        self.dtype = torch.bfloat16 if is_trained and sizes.get("bf16") else torch.float32
        self.turns = None
        if sizes["frequencies"] is not None:
            frequencies = torch.tensor(sizes["frequencies"], dtype=torch.float64)
            angles = torch.outer(torch.arange(sizes["context"], dtype=torch.float64), frequencies)
            self.turns = [turn.float().to(self.device) for turn in (angles.cos(), angles.sin())]

    def read(
        self, tokens: Tensor, text: KeyValueCache | None = None, tree: tuple[Tensor, Tensor] | None = None
    ) -> Tensor:
        """Maps ids [B, n] to the last residual stream [B, n, D], normalised. With `text`, they continue it.

        `tree` has the positions and the reaches of packed rows.
        """
        windows = (None, self.window)
        if tree is not None:
            return self.decode(tokens, tree[0], [tree_attention_mask(*tree, one) for one in windows], text)
        first = 0 if text is None else text.length
        places = slice(first, first + tokens.shape[1])
        return self.decode(tokens, places, [attention_mask(places, one, self.device) for one in windows], text)

    def decode(
        self, tokens: Tensor, places: slice | Tensor, masks: Sequence[Tensor | None], text: KeyValueCache | None
    ) -> Tensor:
        """`masks` has that of the even layers and that of the odd ones."""
        x = F.embedding(
            tokens, self.base.table("embedding.tokens") if self.base else self.p["embedding.tokens"]
        ).float()
        if "embedding.positions" in self.p:
            x = x + self.p["embedding.positions"][places]
        for layer in range(self.layers):
            given = f"block.{layer}", x, places, masks[layer % 2], text
            is_twice = self.recomputes and torch.is_grad_enabled()
            x = checkpoint(self.block, *given, use_reentrant=False) if is_twice else self.block(*given)
        return self.norm("norm", x)

    def block(
        self, name: str, x: Tensor, places: slice | Tensor, mask: Tensor | None, text: KeyValueCache | None
    ) -> Tensor:
        x = x + self.attend(f"{name}.attention", x, places, mask, text)
        return x + self.expand(f"{name}.mlp", x)

    def logits(self, x: Tensor) -> Tensor:
        if self.base:
            return self.base.logits(x.to(self.dtype))
        return x.to(self.dtype) @ self.p.get("embedding.head", self.p["embedding.tokens"]).to(self.dtype).T

    def attend(
        self, name: str, x: Tensor, places: slice | Tensor, mask: Tensor | None, text: KeyValueCache | None
    ) -> Tensor:
        widths = [heads * self.head_size for heads in (self.heads, self.key_heads, self.key_heads)]
        parts = self.linear(f"{name}.in", self.norm(f"{name}.norm", x)).split(widths, -1)
        q, k, v = (part.unflatten(-1, (-1, self.head_size)).transpose(1, 2) for part in parts)
        if f"{name}.query.gain" in self.p:
            q, k = self.norm(f"{name}.query", q), self.norm(f"{name}.key", k)
        if self.turns is not None:
            cos, sin = (turn[places].unsqueeze(-3) for turn in self.turns)
            q, k = apply_rope(q, cos, sin), apply_rope(k, cos, sin)
        q, k = q.to(self.dtype), k.to(self.dtype)
        if text is not None:
            k, v = text.remember(name, k, v)
        if self.key_heads < self.heads:
            k, v = (part.repeat_interleave(self.heads // self.key_heads, 1) for part in (k, v))
        y = F.scaled_dot_product_attention(q, k, v, mask, is_causal=mask is None, scale=self.scale)
        return self.linear(f"{name}.out", y.transpose(1, 2).flatten(2))

    def expand(self, name: str, x: Tensor) -> Tensor:
        hidden = self.linear(f"{name}.in", self.norm(f"{name}.norm", x))
        if self.turns is None:
            return self.linear(f"{name}.out", F.gelu(hidden, approximate="tanh"))
        gate, up = hidden.chunk(2, -1)
        return self.linear(f"{name}.out", F.silu(gate) * up)

    def linear(self, name: str, x: Tensor) -> Tensor:
        x, weight = x.to(self.dtype), f"{name}.weight"
        y = self.base.product(weight, x, self.adapters, self.p) if self.base else x @ self.p[weight].to(self.dtype)
        bias = self.p.get(f"{name}.bias")
        return y if bias is None else y + bias.to(self.dtype)

    def norm(self, name: str, x: Tensor) -> Tensor:
        gain, offset = self.p[f"{name}.gain"], self.p.get(f"{name}.offset")
        x = x.float()
        if offset is not None:
            return F.layer_norm(x, gain.shape, gain, offset, self.epsilon)
        return x * torch.rsqrt(x.square().mean(-1, keepdim=True) + self.epsilon) * gain

    def hidden(self, rows: Tensor) -> tuple[Tensor, Tensor, Tensor]:
        """The residual stream [B, n, D], the targets that count, and for each its source among those B n."""
        if self.slots is None:
            x, targets = self.read(inputs_of(rows).to(self.device)), rows[:, 1:]
            sources = torch.arange(x.shape[1])
        else:
            sources, targets = rows[:, -2 * self.predictions :].chunk(2, 1)
            # The slots after the last one that predicts are padding.
            replayed = rows[:, 3 * self.slots :][:, : self.replay["targets"] if self.replay else 0]
            used = int(torch.cat([sources, replayed], 1).max()) + 1
            ids, positions, reaches = (one[:, :used].to(self.device) for one in rows[:, : 3 * self.slots].chunk(3, 1))
            x = self.read(ids, tree=(positions, reaches))
        sources = sources + x.shape[1] * torch.arange(len(rows))[:, None]
        return x, targets[targets >= 0].to(self.device), sources[targets >= 0].to(self.device)

    def blocks(self, targets: Tensor, sources: Tensor) -> Iterator[tuple[Tensor, Tensor]]:
        """The logits of all tokens at once would take more memory than many layers."""
        return zip(targets.split(self.head_tokens), sources.split(self.head_tokens), strict=True)

    def backward(self, rows: Tensor, weight: float) -> Tensor:
        x, targets, sources = self.hidden(rows)
        end, total = x.detach().requires_grad_(), x.new_zeros(())
        for wanted, at in self.blocks(targets, sources):
            loss = summed_loss(self.logits(end.flatten(0, 1)[at]), wanted)
            (loss * weight).backward()
            total += loss.detach()
        if self.replay is not None:
            self.backward_replay(end, rows, weight)
        x.backward(end.grad)
        return total

    def backward_replay(self, x: Tensor, rows: Tensor, weight: float) -> None:
        """Replay adds only a gradient, as in src/training/model/operations/replay-divergence.ts."""
        assert self.base is not None and self.replay is not None
        count, width, units = (self.replay[key] for key in ("targets", "width", "units"))
        replayed = rows[:, 3 * self.slots : -2 * self.predictions].to(self.device)
        sources, weights, means = replayed.split([count, count, count * width], 1)
        x = x.take_along_dim(sources[..., None], 1)
        blocks = x.detach().flatten(0, 1).split(self.head_tokens)
        own = torch.cat([self.base.mean_embedding(self.logits(block)) for block in blocks])
        dx = own.view(x.shape) - means.reshape(x.shape) * units["mean"]
        x.backward(dx * weights[..., None] * (units["weight"] * weight))

    def predict(self, rows: Tensor) -> tuple[Tensor, Tensor]:
        x, targets, sources = self.hidden(rows)
        total, likeliest = x.new_zeros(()), []
        for wanted, at in self.blocks(targets, sources):
            logits = self.logits(x.flatten(0, 1)[at])
            total += summed_loss(logits, wanted)
            likeliest.append(logits.argmax(-1))
        return total, torch.cat(likeliest)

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
        masks = [distances < window for window in (self.context, self.window or self.context)]
        self.text.cut(at)
        logits = self.logits(self.decode(tokens.long()[None], places.long()[None], masks, self.text)[0])
        return logits, self.base.mean_embedding(logits)


def apply_rope(x: Tensor, cos: Tensor, sin: Tensor) -> Tensor:
    """Rotary positions: rotates each value of the first half with its counterpart in the second half."""
    a, b = x.chunk(2, -1)
    return torch.cat((a * cos - b * sin, b * cos + a * sin), -1)


def attention_mask(places: slice, window: int | None, device: torch.device) -> Tensor | None:
    """The mask [n, keys] of keys that each query sees. None means plain causal attention, which is faster."""
    if places.start == 0 and (window is None or places.stop <= window):
        return None
    queries = torch.arange(places.start, places.stop, device=device)[:, None]
    keys = torch.arange(places.stop, device=device)
    near = keys <= queries
    return near if window is None else near & (keys > queries - window)


def tree_attention_mask(positions: Tensor, reaches: Tensor, window: int | None) -> Tensor:
    """The mask [B, 1, n, n] that lets a query see only the keys of its own conversation."""
    slots = torch.arange(positions.shape[1], device=positions.device)
    back = slots[:, None] - slots
    own = (back >= 0) & (back <= reaches[:, None])
    return (own if window is None else own & (positions[:, :, None] - positions[:, None] < window))[:, None]
