"""Answers the column `text` of a table with batched `generate`: python answers.py MODEL CSV TOKENS BATCH_SIZE"""

import csv
import json
import sys
from typing import Any

import torch
from transformers import AutoModelForCausalLM, AutoTokenizer

folder, table = sys.argv[1:3]
length, batch_size = map(int, sys.argv[3:])
tokenizer: Any = AutoTokenizer.from_pretrained(folder, padding_side="left")
model: Any = AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32)
with open(table, encoding="utf-8", newline="") as file:
    questions = [row["text"] for row in csv.DictReader(file)]
# Batches of similar lengths need the least padding.
ordered = sorted(questions, key=lambda question: len(tokenizer.encode(question)))
answers: dict[str, str] = {}
for start in range(0, len(ordered), batch_size):
    batch = ordered[start : start + batch_size]
    chats = [[{"role": "user", "content": question}] for question in batch]
    inputs = tokenizer.apply_chat_template(chats, add_generation_prompt=True, padding=True, return_tensors="pt")
    tokens = model.generate(**inputs, max_new_tokens=length, do_sample=False)[:, inputs["input_ids"].shape[1] :]
    answers.update(zip(batch, tokenizer.batch_decode(tokens, skip_special_tokens=True), strict=True))
print(json.dumps([answers[question].strip() for question in questions]))
