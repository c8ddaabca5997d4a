"""The trainer that skein starts for a model of transformers. The peer sends the batches and the learning rates.

SKEIN_MODEL is JSON with the model's `folder`, the `seed`, whether it `needsGpu`, and perhaps an `adapter` and `isExact`.
Under torchrun, the ranks divide the rows of each batch.
"""

import contextlib
import json
import os
from collections.abc import Iterator
from typing import Any

import torch
import torch.distributed as dist
import torch.nn.functional as F
from torch import Tensor
from transformers import AutoModelForCausalLM

from skein.link import Message, rank, ranks
from skein.session import Session, finite
from skein.theta import mapped


def open_device(needs_gpu: bool) -> torch.device:
    if torch.cuda.is_available():
        torch.cuda.set_device(int(os.environ.get("LOCAL_RANK", "0")))
        return torch.device("cuda", torch.cuda.current_device())
    if needs_gpu:
        raise RuntimeError(f"PyTorch {torch.__version__} finds no GPU for --device")
    return torch.device("mps" if torch.backends.mps.is_available() and "RANK" not in os.environ else "cpu")


class CausalLM:
    def __init__(self, settings: Message) -> None:
        self.device = open_device(settings["needsGpu"])
        if "RANK" in os.environ:
            dist.init_process_group("nccl" if self.device.type == "cuda" else "gloo")
        self.has_bf16 = self.device.type == "cuda" and torch.cuda.is_bf16_supported(including_emulation=False)
        adapter = settings.get("adapter")
        self.model: Any = AutoModelForCausalLM.from_pretrained(
            settings["folder"],
            dtype=torch.bfloat16 if self.has_bf16 and adapter and not settings.get("isExact") else torch.float32,
            trust_remote_code=False,
            use_safetensors=True,
        )
        if adapter is not None:
            from peft import LoraConfig, get_peft_model

            torch.manual_seed(settings["seed"])
            targets = adapter.get("targets", "all-linear")
            lora = LoraConfig(
                r=adapter["rank"], lora_alpha=adapter["alpha"], target_modules=targets, task_type="CAUSAL_LM"
            )
            self.model = get_peft_model(self.model, lora)
        # Without dropout, like skein's own models.
        self.model.to(self.device).eval()
        self.trained = [one for one in self.model.parameters() if one.requires_grad]
        groups = [
            {"params": [one for one in self.trained if (one.ndim > 1) == is_matrix]} for is_matrix in (True, False)
        ]
        self.optimizer = torch.optim.AdamW(groups, weight_decay=0.0)
        self.read: list[int] = []
        self.cache: Any = None

    def losses(self, rows: list[list[int]], most: int, likeliest: Tensor | None = None) -> Iterator[Tensor]:
        """This rank's parts of a batch's mean loss. A token t < 0 stands for the id -1 - t, and is no target.

        `likeliest` has the shape of the rows, and gets the prediction for each token of this rank.
        """
        batch = torch.tensor(rows, device=self.device)
        targets = max(1, int((batch[:, 1:] >= 0).sum()))
        for own in torch.arange(len(rows), device=self.device)[rank() :: ranks()].split(most):
            part = batch[own]
            columns = (part[:, 1:] >= 0).any(0).nonzero()
            if len(columns) == 0:
                continue
            part = part[:, : int(columns[-1]) + 2]
            with torch.autocast("cuda", torch.bfloat16) if self.has_bf16 else contextlib.nullcontext():
                logits = self.model(input_ids=torch.where(part < 0, -1 - part, part)[:, :-1], use_cache=False).logits
            if likeliest is not None:
                likeliest[own, 1 : part.shape[1]] = logits.argmax(-1)
            counts = part[:, 1:] >= 0
            yield F.cross_entropy(logits[counts].float(), part[:, 1:][counts], reduction="sum") / targets

    def summed(self, value: Tensor) -> Tensor:
        if ranks() > 1:
            dist.all_reduce(value)
        return value

    def step(self, rows: list[list[int]], most: int, adamw: Message | None, **_: Any) -> Message:
        """Without `adamw` nothing changes, which lets the peer time a step."""
        total = torch.zeros((), device=self.device)
        for one in self.trained:
            one.grad = torch.zeros_like(one)
        for loss in self.losses(rows, most):
            loss.backward()
            total += loss.detach()
        for one in self.trained:
            self.summed(one.grad)
        norm = torch.nn.utils.clip_grad_norm_(self.trained, adamw["clip"] if adamw else 1.0)
        mean = finite(float(self.summed(total))) if norm.isfinite() else None
        if adamw is not None and mean is not None:
            for group in self.optimizer.param_groups:
                group.update(lr=adamw["rate"], betas=(adamw["beta1"], adamw["beta2"]), eps=adamw["epsilon"])
            self.optimizer.param_groups[0]["weight_decay"] = adamw["weightDecay"]
            self.optimizer.step()
        self.optimizer.zero_grad()
        return {"loss": mean}

    @torch.no_grad()
    def evaluate(self, rows: list[list[int]], most: int) -> Message:
        batch = torch.tensor(rows, device=self.device)
        likeliest = torch.zeros_like(batch)
        total = sum(self.losses(rows, most, likeliest), torch.zeros((), device=self.device))
        at_targets = self.summed(likeliest)[:, 1:][batch[:, 1:] >= 0]
        return {"loss": finite(float(self.summed(total))), "likeliest": at_targets.tolist()}

    @torch.no_grad()
    def logits(self, tokens: list[int], continues: bool, file: str) -> Message:
        if rank() == 0:
            if not continues or self.cache is None or tokens[:-1] != self.read:
                self.read, self.cache = [], None
            new = torch.tensor([tokens[len(self.read) :]], device=self.device)
            output = self.model(input_ids=new, past_key_values=self.cache, use_cache=True)
            self.read, self.cache = tokens, getattr(output, "past_key_values", None)
            # Model and tokenizer may each have tokens that the other lacks.
            stored, logits = mapped(file).fill_(-torch.inf), output.logits[0, -1]
            stored[: len(logits)] = logits[: len(stored)].to(stored)
        return {}

    def reset(self) -> Message:
        """Gives a model without adapters the weights in its folder again."""
        stored = AutoModelForCausalLM.from_pretrained(
            self.model.name_or_path, trust_remote_code=False, use_safetensors=True
        )
        self.model.load_state_dict(stored.state_dict())
        return {}

    def save(self, folder: str, merges: bool) -> Message:
        (self.model.merge_and_unload() if merges else self.model).save_pretrained(folder)
        return {}


def main() -> None:
    trainer = CausalLM(json.loads(os.environ["SKEIN_MODEL"]))
    session = Session(trainer.model)
    while True:
        request = session.next()
        session.link.send(getattr(trainer, request.pop("do"))(**request))


if __name__ == "__main__":
    main()
