"""Prints the mean reward on the task of letters.py, without and with the adapters in the given folder."""

import json
import sys
from difflib import SequenceMatcher
from pathlib import Path
from statistics import mean
from typing import Any

import torch
from peft import PeftModel
from transformers import AutoModelForCausalLM, AutoTokenizer

rows = [json.loads(line) for line in Path("letters.jsonl").read_text().splitlines()]
tokenizer: Any = AutoTokenizer.from_pretrained("letters")
prompts = tokenizer([row["prompt"] for row in rows], return_tensors="pt").input_ids


def mean_reward(model: Any) -> float:
    """Samples a completion for every prompt, and scores it as train_grpo.py does."""
    torch.manual_seed(0)
    tokens = model.generate(input_ids=prompts, do_sample=True, max_new_tokens=32, pad_token_id=tokenizer.pad_token_id)
    texts = tokenizer.batch_decode(tokens[:, prompts.shape[1] :], skip_special_tokens=True)
    return mean(SequenceMatcher(None, text, row["answer"]).ratio() for text, row in zip(texts, rows, strict=True))


base = AutoModelForCausalLM.from_pretrained("letters")
before = mean_reward(base)
print(json.dumps({"before": before, "after": mean_reward(PeftModel.from_pretrained(base, sys.argv[1]))}))
