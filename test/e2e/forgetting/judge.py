"""Counts the general questions that a model answers correctly: python judge.py QUESTIONS BASE [ADAPTERS ...]

Each line of QUESTIONS has a question, a tab, and a pattern that a word in the first 32 tokens of the greedy answer has to
begin with. Those in general-questions.tsv are model-labelled. transformers writes all answers, whoever trained the adapters.
They go to standard error.
"""

import re
import sys
from typing import Any

import torch
from peft import PeftModel
from transformers import AutoModelForCausalLM, AutoTokenizer


def judge(questions: str, base: str, adapters: str | None) -> str:
    with open(questions, encoding="utf-8") as lines:
        cases = [line.rstrip("\n").split("\t") for line in lines]
    tokenizer = AutoTokenizer.from_pretrained(base, padding_side="left")
    model = AutoModelForCausalLM.from_pretrained(base, dtype=torch.float32)
    if adapters is not None:
        model = PeftModel.from_pretrained(model, adapters).merge_and_unload()
    chats = [[{"role": "user", "content": question}] for question, _ in cases]
    prompts: Any = tokenizer.apply_chat_template(chats, add_generation_prompt=True, padding=True, return_tensors="pt")
    written = model.generate(**prompts, do_sample=False, max_new_tokens=32)[:, prompts["input_ids"].shape[1] :]
    right = 0
    answers = tokenizer.batch_decode(written, skip_special_tokens=True)
    for (question, pattern), answer in zip(cases, answers, strict=True):
        is_right = re.search(rf"\b({pattern})", answer, re.IGNORECASE) is not None
        right += is_right
        print("right" if is_right else "wrong", question, repr(answer), file=sys.stderr)
    return f"{adapters or base}: {right} of {len(cases)}"


if __name__ == "__main__":
    for folder in sys.argv[3:] or (None,):
        print(judge(sys.argv[1], sys.argv[2], folder))
