"""Prints PEFT's gradient of loss + weight * KL(base || model) as JSON: python replay.py BASE ADAPTERS JOB

JOB is JSON with the `weight`, the conversations of the `data` and a `replayed` one. A token t < 0 is the id -1 - t, and no target.
"""

import json
import sys

import torch
import torch.nn.functional as F
from peft import PeftModel
from transformers import AutoModelForCausalLM

job = json.loads(sys.argv[3])
base = AutoModelForCausalLM.from_pretrained(sys.argv[1], dtype=torch.float32)
model = PeftModel.from_pretrained(base, sys.argv[2], is_trainable=True)


def predictions(conversation: list[int]) -> torch.Tensor:
    tokens = torch.tensor(conversation)
    logits: torch.Tensor = model(torch.where(tokens < 0, -1 - tokens, tokens)[None, :-1]).logits[0]
    return logits[tokens[1:] >= 0].log_softmax(-1)


with torch.no_grad(), model.disable_adapter():
    of_base = predictions(job["replayed"])
targets = torch.tensor([token for one in job["data"] for token in one if token >= 0])
loss = F.nll_loss(torch.cat([predictions(one) for one in job["data"]]), targets)
divergence = F.kl_div(predictions(job["replayed"]), of_base, log_target=True, reduction="batchmean")
(loss + job["weight"] * divergence).backward()
trained = {name.replace(".default", ""): one.grad for name, one in model.named_parameters()}
print(json.dumps({name: one.flatten().tolist() for name, one in trained.items() if one is not None}))
