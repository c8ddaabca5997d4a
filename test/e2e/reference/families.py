"""What transformers and PEFT compute for tiny models: python families.py make|load FOLDER

FOLDER/given.json has the configurations by name, and a batch. `make` saves each model to NAME/base, random adapters to
NAME/adapter, and its results to NAME/outcome.safetensors. `load` prints the logits of skein's exports NAME/merged and NAME/peft.
"""

import json
import sys
from pathlib import Path
from typing import Any

import torch
from peft import LoraConfig, PeftModel, get_peft_model
from safetensors.torch import save_file
from transformers import AutoConfig, AutoModelForCausalLM, AutoModelForImageTextToText

command, root = sys.argv[1], Path(sys.argv[2])
given = json.loads((root / "given.json").read_text())
batch = torch.tensor(given["batch"])
torch.set_num_threads(1)


def shake(model: Any) -> None:
    """Moves all trained parameters, norms too, far from their initial values, to numbers that 16 bits hold."""
    for name, parameter in model.named_parameters():
        if parameter.requires_grad:
            moved = parameter + (0.5 if parameter.dim() == 3 else 0.1) * torch.randn_like(parameter)
            # Some heads of the delta rule forget slowly, and others at once.
            parameter.data = (torch.linspace(-4, 3, len(moved)) if "A_log" in name else moved).half().float()


def gradients(model: Any) -> dict[str, torch.Tensor]:
    model.zero_grad()
    logits = model(batch[:, :-1], use_cache=False).logits
    torch.nn.functional.cross_entropy(logits.flatten(0, 1), batch[:, 1:].flatten()).backward()
    named = {name.replace(".default", ""): p.grad for name, p in model.named_parameters() if p.grad is not None}
    return {"logits": logits.detach()[0], **named}


def make(folder: Path, config: dict[str, Any]) -> None:
    torch.manual_seed(1)
    loader = AutoModelForImageTextToText if "vision_config" in config else AutoModelForCausalLM
    whole = loader.from_config(AutoConfig.for_model(**config))
    shake(whole)
    whole.save_pretrained(folder / "base")
    base = AutoModelForCausalLM.from_pretrained(folder / "base")
    of_weights = gradients(base)
    model = get_peft_model(
        base, LoraConfig(r=4, lora_alpha=6, target_modules="all-linear", exclude_modules=".*vision.*")
    )
    shake(model)
    model.save_pretrained(str(folder / "adapter"))
    save_file(
        {name: one.contiguous() for name, one in (of_weights | gradients(model)).items()},
        folder / "outcome.safetensors",
    )


def load(folder: Path) -> list[list[float]]:
    merged = AutoModelForCausalLM.from_pretrained(folder / "merged")
    adapted = PeftModel.from_pretrained(AutoModelForCausalLM.from_pretrained(folder / "base"), folder / "peft")
    return [model(batch[:1, :-1], use_cache=False).logits.flatten().tolist() for model in (merged, adapted)]


if command == "make":
    for name, config in given["configs"].items():
        make(root / name, config)
else:
    print(json.dumps({name: load(root / name) for name in given["configs"]}))
