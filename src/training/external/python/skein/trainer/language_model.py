"""The head and the loss of a language model whose parameters and base have skein's layout."""

import math
from abc import ABC, abstractmethod
from collections.abc import Iterator
from dataclasses import dataclass

import torch
import torch.nn.functional as F
from torch import Tensor

from skein.link import Message
from skein.trainer.base import Base
from skein.trainer.compiling import compiled
from skein.trainer.device import upload
from skein.trainer.model import Parameters, concatenated, inputs_of, summed_loss
from skein.trainer.packing import PackedBatch


@dataclass
class Part:
    """What one forward pass computes of a micro-batch."""

    x: Tensor
    """The residual stream [n, D] that predicts each of its targets, and then each of its tokens of replay."""
    targets: Tensor
    places: Tensor
    """The indexes of its targets among those of the micro-batch."""
    replayed: Tensor
    """The same for its tokens of replay."""
    batch: PackedBatch | None


class NarrowHead:
    """A trained head in bfloat16, which is cast once for all blocks of tokens.

    The fast products of a GPU need sizes that are multiples of a power of two, unlike GPT-2's 50,257 tokens. So the
    vocabulary is padded with tokens that have no probability.
    """

    def __init__(self, weight: Tensor, dtype: torch.dtype) -> None:
        self.weight, padding = weight, -len(weight) % 64
        self.padded = F.pad(weight.detach().to(dtype), (0, 0, 0, padding)).requires_grad_()
        self.bias = F.pad(self.padded.new_zeros(len(weight)), (0, padding), value=-math.inf)

    def logits(self, x: Tensor) -> Tensor:
        return F.linear(x.to(self.padded.dtype), self.padded, self.bias)

    def pass_on_gradient(self) -> None:
        """Call this after each block, so that the gradients are added up in float32."""
        assert self.weight.grad is not None and self.padded.grad is not None
        self.weight.grad += self.padded.grad[: len(self.weight)]
        self.padded.grad = None


class LanguageModel(ABC):
    def __init__(self, sizes: Message, parameters: Parameters, base: Base | None) -> None:
        self.p = parameters if base is None else {**parameters, **base.others}
        self.base, self.recomputes = base, sizes.get("recomputes", False)
        self.adapters = sizes.get("adapters", {}) if parameters else {}
        self.sizes, self.device = sizes, next(iter(self.p.values())).device
        self.context, self.head_tokens = sizes["context"], sizes["headTokens"]
        # Norms and the residual stream stay in float32.
        self.dtype = torch.bfloat16 if sizes.get("bf16") else torch.float32

    @abstractmethod
    def read(self, tokens: Tensor) -> Tensor:
        """Maps ids [B, n] to the inputs of the head, [B, n, D]."""

    @abstractmethod
    def read_packed(self, batch: PackedBatch) -> Iterator[tuple[Tensor, Tensor]]:
        """Reads the batch in one or more parts.

        Each has the inputs of the head, [n, D], and the index of the one that predicts each target and each token of
        replay. An index is out of range if another part has that input.
        """

    def embed(self, tokens: Tensor) -> Tensor:
        table = self.base.table("embedding.tokens") if self.base else self.p["embedding.tokens"]
        return F.embedding(tokens, table).float()

    def logits(self, x: Tensor) -> Tensor:
        if self.base:
            return self.base.logits(x.to(self.dtype))
        return x.to(self.dtype) @ self.head.to(self.dtype).T

    @property
    def head(self) -> Tensor:
        return self.p.get("embedding.head", self.p["embedding.tokens"])

    def parts(self, rows: Tensor) -> Iterator[Part]:
        """A part is computed only when it is needed, so its backward pass can free memory for the next."""
        if self.sizes["slots"] is None:
            batch, following = None, rows[:, 1:].flatten().long()
            sources, targets = (following >= 0).nonzero().flatten(), following[following >= 0]
            outputs = iter([(self.read(upload(inputs_of(rows), self.device)).flatten(0, 1), sources)])
        else:
            batch = PackedBatch(rows, self.sizes)
            outputs, targets = self.read_packed(batch), batch.targets
        for x, sources in outputs:
            is_here = (sources >= 0) & (sources < len(x))
            places, replayed = (one.nonzero().flatten() for one in is_here.tensor_split([len(targets)]))
            x = x.index_select(0, upload(sources[is_here], self.device))
            yield Part(x, upload(targets[places], self.device), places, replayed, batch)

    def blocks(self, part: Part) -> Iterator[tuple[Tensor, Tensor]]:
        """The logits of all tokens at once would take more memory than many layers."""
        x = part.x.detach()[: len(part.targets)]
        return zip(x.split(self.head_tokens), part.targets.split(self.head_tokens), strict=True)

    def backward(self, rows: Tensor, weight: float) -> Tensor:
        total = torch.zeros((), device=self.device)
        for part in self.parts(rows):
            gradients = []
            head = NarrowHead(self.head, self.dtype) if self.base is None and self.dtype != torch.float32 else None
            for block, wanted in self.blocks(part):
                block.requires_grad_()
                loss = compiled(summed_loss, head.logits(block) if head else self.logits(block), wanted)
                (loss * weight).backward()
                if head:
                    head.pass_on_gradient()
                total += loss.detach()
                assert block.grad is not None
                gradients.append(block.grad)
            del head
            if len(part.replayed) > 0:
                gradients.append(self.replay_gradient(part, weight))
            part.x.backward(concatenated(gradients, 0))
        return total

    def replay_gradient(self, part: Part, weight: float) -> Tensor:
        """Replay adds only a gradient, as in src/training/model/operations/replay-divergence.ts."""
        assert self.base is not None and part.batch is not None
        units: dict[str, float] = self.sizes["replay"]["units"]
        x = part.x.detach()[len(part.targets) :]
        own = concatenated([self.base.mean_embedding(self.logits(block)) for block in x.split(self.head_tokens)], 0)
        means, weights = part.batch.means.view(-1, x.shape[1])[part.replayed], part.batch.weights[part.replayed]
        dx = own - upload(means, self.device) * units["mean"]
        return dx * upload(weights[:, None] * (units["weight"] * weight), self.device)

    def predict(self, rows: Tensor) -> tuple[Tensor, Tensor]:
        total, likeliest, places = torch.zeros((), device=self.device), [], []
        for part in self.parts(rows):
            places.append(part.places)
            for block, wanted in self.blocks(part):
                logits = self.logits(block)
                total += summed_loss(logits, wanted)
                likeliest.append(logits.argmax(-1))
        return total, torch.cat(likeliest)[upload(torch.cat(places).argsort(), self.device)]
