"""What transformers makes of models: python exported.py QUESTION PROMPT FOLDER...

Prints, for each folder, its special tokens, the ids of a padded batch, and what it answers or writes.
"""

import json
import sys

import torch
from transformers import pipeline

question, prompt, *folders = sys.argv[1:]
torch.set_num_threads(1)


def described(folder: str) -> dict[str, object]:
    writer = pipeline("text-generation", folder, device="cpu")
    tokenizer, config = writer.tokenizer, writer.model.config
    assert tokenizer is not None
    asked = prompt if tokenizer.chat_template is None else [{"role": "user", "content": question}]
    [written] = writer(asked, do_sample=False, max_new_tokens=80, return_full_text=False)
    return {
        "tokens": [tokenizer.bos_token, tokenizer.eos_token, tokenizer.pad_token],
        "ids": [config.bos_token_id, config.eos_token_id],
        "batch": tokenizer(["ab", "a"], padding=True).input_ids,
        "text": written["generated_text"],
    }


print(json.dumps({folder: described(folder) for folder in folders}))
