"""The head and the loss of a language model whose parameters and base have skein's layout."""

from abc import ABC, abstractmethod
from collections.abc import Iterator

import torch
import torch.nn.functional as F
from torch import Tensor

from skein.link import Message
from skein.trainer.base import Base
from skein.trainer.device import upload
from skein.trainer.model import Parameters, concatenated, inputs_of, summed_loss
from skein.trainer.packing import PackedBatch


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
    def read_packed(self, batch: PackedBatch) -> tuple[Tensor, Tensor]:
        """The inputs of the head, [n, D], and the indexes of those that predict a target or a token of replay."""

    def embed(self, tokens: Tensor) -> Tensor:
        table = self.base.table("embedding.tokens") if self.base else self.p["embedding.tokens"]
        return F.embedding(tokens, table).float()

    def logits(self, x: Tensor) -> Tensor:
        if self.base:
            return self.base.logits(x.to(self.dtype))
        return x.to(self.dtype) @ self.p.get("embedding.head", self.p["embedding.tokens"]).to(self.dtype).T

    def hidden(self, rows: Tensor) -> tuple[Tensor, Tensor, PackedBatch | None]:
        """The residual stream [n, D] that predicts each target and then each token of replay, and the targets."""
        if self.sizes["slots"] is None:
            batch, following = None, rows[:, 1:].flatten().long()
            sources, targets = (following >= 0).nonzero().flatten(), following[following >= 0]
            x = self.read(upload(inputs_of(rows), self.device)).flatten(0, 1)
        else:
            batch = PackedBatch(rows, self.sizes)
            (x, sources), targets = self.read_packed(batch), batch.targets
        return x.index_select(0, upload(sources, self.device)), upload(targets, self.device), batch

    def blocks(self, x: Tensor, targets: Tensor) -> Iterator[tuple[Tensor, Tensor]]:
        """The logits of all tokens at once would take more memory than many layers."""
        return zip(x.detach()[: len(targets)].split(self.head_tokens), targets.split(self.head_tokens), strict=True)

    def backward(self, rows: Tensor, weight: float) -> Tensor:
        x, targets, batch = self.hidden(rows)
        total, gradients = x.new_zeros(()), []
        for block, wanted in self.blocks(x, targets):
            loss = summed_loss(self.logits(block.requires_grad_()), wanted)
            (loss * weight).backward()
            total += loss.detach()
            assert block.grad is not None
            gradients.append(block.grad)
        if batch is not None and len(batch.weights) > 0:
            gradients.append(self.replay_gradient(x.detach()[len(targets) :], batch, weight))
        x.backward(concatenated(gradients, 0))
        return total

    def replay_gradient(self, x: Tensor, batch: PackedBatch, weight: float) -> Tensor:
        """Replay adds only a gradient, as in src/training/model/operations/replay-divergence.ts."""
        assert self.base is not None
        units: dict[str, float] = self.sizes["replay"]["units"]
        own = concatenated([self.base.mean_embedding(self.logits(block)) for block in x.split(self.head_tokens)], 0)
        dx = own - upload(batch.means, self.device).view_as(own) * units["mean"]
        return dx * upload(batch.weights[:, None] * (units["weight"] * weight), self.device)

    def predict(self, rows: Tensor) -> tuple[Tensor, Tensor]:
        x, targets, _ = self.hidden(rows)
        total, likeliest = x.new_zeros(()), []
        for block, wanted in self.blocks(x, targets):
            logits = self.logits(block)
            total += summed_loss(logits, wanted)
            likeliest.append(logits.argmax(-1))
        return total, torch.cat(likeliest)
