"""Loads any causal language model of transformers."""

from contextlib import nullcontext
from typing import Any

import torch
from torch import Tensor
from transformers import AutoModelForCausalLM

from skein.link import Message
from skein.theta import Theta
from skein.trainer.device import has_bf16, upload
from skein.trainer.model import Parameters, inputs_of, summed_loss


class Pretrained:
    """Only the frozen weights go to the device, since each session brings its own trained ones."""

    def __init__(self, device: torch.device, settings: Message) -> None:
        self.device = device
        # No self-check covers the operators of these models, so Metal stays in float32.
        self.has_bf16 = device.type == "cuda" and has_bf16(device)
        adapter = settings.get("adapter")
        self.module: Any = AutoModelForCausalLM.from_pretrained(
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
            self.module = get_peft_model(self.module, lora)
        # Without dropout, like skein's own models.
        self.module.eval()
        self.tensors = Theta(self.module).describe()
        trained = [tensor["name"] for tensor in self.tensors if "frozen" not in tensor]
        self.initial: Parameters = {name: self.module.get_parameter(name).data for name in trained}
        self._assign({name: torch.empty(0) for name in trained})
        self.module.to(device)

    def uploaded(self) -> Parameters:
        return {name: one.to(self.device).detach() for name, one in self.initial.items()}

    def measure(self, length: int) -> Message:
        """The bytes of the frozen weights, and of what a row keeps for its backward pass."""
        leaves = {name: one.requires_grad_() for name, one in self.uploaded().items()}
        frozen = [*self.module.parameters(), *self.module.buffers()]
        weights = {one.untyped_storage().data_ptr() for one in (*frozen, *leaves.values())}
        sizes: list[int] = []

        def count(tensor: Tensor) -> None:
            """Keeps nothing, so this works even if a row does not fit. Operations may share what they save."""
            if tensor.untyped_storage().data_ptr() not in weights and not hasattr(tensor, "is_counted"):
                vars(tensor)["is_counted"] = True
                sizes.append(tensor.nbytes)

        with torch.enable_grad(), torch.autograd.graph.saved_tensors_hooks(count, lambda nothing: nothing):
            logits, _ = CausalLM(self, leaves).logits(torch.zeros(1, length, dtype=torch.long))
        # Cross-entropy holds three tensors of the logits' size, in float32.
        return {"base": sum(one.nbytes for one in frozen), "row": sum(sizes) + 3 * 4 * logits.numel()}

    def save(self, parameters: Parameters, folder: str, merges: bool) -> None:
        self.module.to(self.device)
        self._assign(parameters)
        (self.module.merge_and_unload() if merges else self.module).save_pretrained(folder)

    def _assign(self, parameters: Parameters) -> None:
        for name, values in parameters.items():
            self.module.get_parameter(name).data = values


class CausalLM:
    def __init__(self, pretrained: Pretrained, parameters: Parameters) -> None:
        self.pretrained, self.parameters, self.device = pretrained, parameters, pretrained.device
        # A pause moves the frozen weights to main memory.
        pretrained.module.to(self.device)
        self.read: list[int] = []
        self.cache: Any = None

    def forward(self, ids: Tensor, **options: Any) -> Any:
        inputs = {"input_ids": upload(ids, self.device), **options}
        return torch.func.functional_call(self.pretrained.module, self.parameters, (), inputs)

    def logits(self, rows: Tensor) -> tuple[Tensor, Tensor]:
        """The logits for the targets that count, and those targets. Padding at the end of the rows is skipped."""
        last = max((rows[:, 1:] >= 0).any(0).nonzero().flatten().tolist(), default=0)
        rows = rows[:, : last + 2].long()
        with torch.autocast("cuda", torch.bfloat16) if self.pretrained.has_bf16 else nullcontext():
            logits = self.forward(inputs_of(rows), use_cache=False).logits
        targets = rows[:, 1:].flatten()
        at = (targets >= 0).nonzero().flatten()
        return logits.flatten(0, 1)[upload(at, self.device)], upload(targets[at], self.device)

    def backward(self, rows: Tensor, weight: float) -> Tensor:
        loss = summed_loss(*self.logits(rows))
        (loss * weight).backward()
        return loss.detach()

    def predict(self, rows: Tensor) -> tuple[Tensor, Tensor]:
        logits, targets = self.logits(rows)
        return summed_loss(logits, targets), logits.argmax(-1)

    def next_logits(self, tokens: list[int]) -> Tensor:
        if self.cache is None or tokens[:-1] != self.read:
            self.read, self.cache = [], None
        output = self.forward(torch.tensor([tokens[len(self.read) :]]), past_key_values=self.cache, use_cache=True)
        self.read, self.cache = tokens, getattr(output, "past_key_values", None)
        logits: Tensor = output.logits[0, -1]
        return logits
