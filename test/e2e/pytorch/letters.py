"""Writes `letters`, an untrained Llama that knows eight letters, and `letters.jsonl`, a task for GRPO.

A prompt is three letters, and its answer is `abcd`, eight times.
"""

import itertools
import json
from pathlib import Path

import torch
from tokenizers import Tokenizer, decoders, models
from transformers import AutoConfig, AutoModelForCausalLM, PreTrainedTokenizerFast

LETTERS = "abcdefgh"
core = Tokenizer(models.BPE({token: at for at, token in enumerate(f".{LETTERS}")}, []))
core.decoder = decoders.Fuse()
PreTrainedTokenizerFast(tokenizer_object=core, eos_token=".", pad_token=".").save_pretrained("letters")

torch.manual_seed(0)
sizes = {"hidden_size": 64, "intermediate_size": 128, "num_hidden_layers": 1, "num_attention_heads": 2}
config = AutoConfig.for_model("llama", vocab_size=9, bos_token_id=None, eos_token_id=0, initializer_range=0.08, **sizes)
AutoModelForCausalLM.from_config(config).save_pretrained("letters")

rows = ({"prompt": "".join(three), "answer": "abcd" * 8} for three in itertools.product(LETTERS, repeat=3))
Path("letters.jsonl").write_text("".join(f"{json.dumps(row)}\n" for row in rows))
