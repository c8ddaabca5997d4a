"""Saves small models with transformers, and PyTorch's results for them: python steps.py FOLDER

FOLDER/given.json has the batches, and what the optimizers take their steps with. Each model goes to a folder there, with outcome.json
and outcome.safetensors beside its own files: logits and gradient of the first batch, and what the steps made of the model,
with AdamW and with Muon.
"""

import copy
import json
import sys
from pathlib import Path
from typing import Any
from unittest import mock

import torch
from safetensors.torch import save_file
from transformers import (
    GPT2Config,
    GPT2LMHeadModel,
    LlamaConfig,
    LlamaForCausalLM,
    Qwen2Config,
    Qwen2ForCausalLM,
    Qwen3Config,
    Qwen3ForCausalLM,
)

folder = Path(sys.argv[1])
given = json.loads((folder / "given.json").read_text())
batches = torch.tensor(given["batches"])
context = batches.shape[2] - 1

# The usual end-of-text token does not fit in such a small vocabulary.
common: dict[str, Any] = {"vocab_size": given["vocabulary"], "bos_token_id": None, "eos_token_id": None}
like_llama: dict[str, Any] = {
    **common,
    "max_position_embeddings": context,
    "hidden_size": 32,
    "intermediate_size": 48,
    "num_hidden_layers": 2,
    "num_attention_heads": 4,
    "num_key_value_heads": 2,
}
no_dropout: dict[str, Any] = {"resid_pdrop": 0.0, "embd_pdrop": 0.0, "attn_pdrop": 0.0}
models = {
    "gpt2": lambda: GPT2LMHeadModel(
        GPT2Config(**common, **no_dropout, n_positions=context, n_embd=32, n_layer=2, n_head=4)
    ),
    "llama": lambda: LlamaForCausalLM(LlamaConfig(**like_llama)),
    "qwen2": lambda: Qwen2ForCausalLM(Qwen2Config(**like_llama, tie_word_embeddings=True)),
    "qwen3": lambda: Qwen3ForCausalLM(Qwen3Config(**like_llama, head_dim=8, tie_word_embeddings=True)),
}


def loss_of(model, batch):
    logits = model(batch[:, :-1]).logits
    return torch.nn.functional.cross_entropy(logits.flatten(0, 1), batch[:, 1:].flatten()), logits


def gradients_of(model: Any, prefix: str) -> dict[str, torch.Tensor]:
    return {f"{prefix}.{key}": p.grad.clone() for key, p in model.named_parameters()}


def each_alone(model: torch.nn.Module) -> dict[str, torch.Tensor]:
    """Loss and gradient of the conversations, read one by one. A token t < 0 is the id -1 - t, and is no target."""
    rows = [torch.tensor([tokens]) for tokens in given["conversations"]]
    targets = sum(int((row >= 0).sum()) for row in rows)
    loss: Any = sum(
        model(row.where(row >= 0, -1 - row), labels=row.where(row >= 0, -100), num_items_in_batch=targets).loss
        for row in rows
    )
    loss.backward()
    return {"alone": loss.detach()[None], **gradients_of(model, "alone")}


def adamw_of(parameters):
    groups = [
        {"params": [p for p in parameters if p.dim() > 1], "weight_decay": given["weightDecay"]},
        {"params": [p for p in parameters if p.dim() == 1], "weight_decay": 0.0},
    ]
    return torch.optim.AdamW(groups, betas=given["betas"], eps=given["epsilon"])


def muon_and_adamw_of(model):
    matrices, others = [], []
    for key, p in model.named_parameters():
        if p.dim() == 1 or not (".h." in key or ".layers." in key):
            others.append(p)
            continue
        # GPT-2 has queries, keys and values in one tensor.
        parts = 3 if key.endswith("c_attn.weight") else 1
        for matrix, gradient in zip(p.detach().chunk(parts, 1), p.grad.chunk(parts, 1), strict=True):
            matrix.grad = gradient
            matrices.append(matrix)
    options = {"momentum": given["betas"][0], "weight_decay": given["weightDecay"]}
    return [torch.optim.Muon(matrices, **options, adjust_lr_fn="match_rms_adamw"), adamw_of(others)]


def train(model, optimizers, rates):
    """Returns the loss of each step."""
    losses = []
    for batch, rate in zip(batches, rates, strict=True):
        loss, _ = loss_of(model, batch)
        model.zero_grad(set_to_none=False)
        loss.backward()
        torch.nn.utils.clip_grad_norm_(model.parameters(), given["clip"])
        for optimizer in optimizers:
            for group in optimizer.param_groups:
                group["lr"] = rate
            # Muon has no option for float32, and versions of PyTorch differ in how they convert.
            with (
                mock.patch.object(torch, "bfloat16", torch.float32),
                mock.patch.object(torch.Tensor, "bfloat16", torch.Tensor.clone),
            ):
                optimizer.step()
        losses.append(loss.item())
    return losses


for name, make in models.items():
    torch.manual_seed(1)
    model = make()
    # Parameters far from their small initial values, so that every part matters.
    with torch.no_grad():
        for parameter in model.parameters():
            parameter.add_(0.1 * torch.randn_like(parameter))
    model.save_pretrained(folder / name)
    tensors, losses = each_alone(copy.deepcopy(model)), {}
    for method in ["adamw", "muon"]:
        own = copy.deepcopy(model)
        loss, logits = loss_of(own, batches[0])
        loss.backward()
        tensors["logits"] = logits.detach()[0].clone()
        tensors.update(gradients_of(own, "gradient"))
        optimizers = muon_and_adamw_of(own) if method == "muon" else [adamw_of(list(own.parameters()))]
        losses[method] = train(own, optimizers, given["learningRates"][method])
        tensors.update({f"{method}.{key}": p.detach().clone() for key, p in own.named_parameters()})
    save_file(tensors, folder / name / "outcome.safetensors")
    (folder / name / "outcome.json").write_text(json.dumps({"losses": losses}) + "\n")
