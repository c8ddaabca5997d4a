"""Makes the folders beside this file: small models as Hugging Face's transformers saves them, and the logits it computes.

pip install torch transformers && python make.py
"""

import json
from pathlib import Path
from typing import Any

import torch
from transformers import (
    GPT2Config,
    GPT2LMHeadModel,
    GPTNeoConfig,
    GPTNeoForCausalLM,
    LlamaConfig,
    LlamaForCausalLM,
    Qwen2Config,
    Qwen2ForCausalLM,
    Qwen3Config,
    Qwen3ForCausalLM,
)

here = Path(__file__).parent
vocabulary = 40
# The usual end-of-text token is beyond so small a vocabulary.
without_end: dict[str, Any] = {"bos_token_id": None, "eos_token_id": None}

like_llama: dict[str, Any] = {
    "vocab_size": vocabulary,
    "max_position_embeddings": 64,
    "hidden_size": 16,
    "intermediate_size": 24,
    "num_hidden_layers": 2,
    "num_attention_heads": 4,
    "num_key_value_heads": 2,
    **without_end,
}
stretched = {
    "rope_type": "llama3",
    "rope_theta": 500.0,
    "factor": 4.0,
    "low_freq_factor": 1.0,
    "high_freq_factor": 4.0,
    "original_max_position_embeddings": 16,
}

models = {
    "gpt2": (
        GPT2LMHeadModel(
            GPT2Config(vocab_size=vocabulary, n_positions=12, n_embd=16, n_layer=2, n_head=2, **without_end)
        ),
        torch.float16,
        12,
    ),
    # Longer than the window of 256 positions that its second layer sees.
    "gpt-neo": (
        GPTNeoForCausalLM(
            GPTNeoConfig(
                vocab_size=vocabulary,
                max_position_embeddings=270,
                hidden_size=16,
                num_layers=3,
                num_heads=2,
                attention_types=[[["global", "local"], 1], [["global"], 1]],
                **without_end,
            )
        ),
        torch.bfloat16,
        270,
    ),
    "llama": (
        LlamaForCausalLM(LlamaConfig(**like_llama, head_dim=6, rope_parameters=stretched)),
        torch.float32,
        64,
    ),
    "qwen2": (Qwen2ForCausalLM(Qwen2Config(**like_llama, tie_word_embeddings=True)), torch.bfloat16, 64),
    "qwen3": (
        Qwen3ForCausalLM(Qwen3Config(**like_llama, head_dim=8, tie_word_embeddings=True)),
        torch.bfloat16,
        64,
    ),
}

for name, (model, dtype, length) in models.items():
    torch.manual_seed(1)
    # Far from their small initial values, so that every part matters.
    with torch.no_grad():
        for parameter in model.parameters():
            parameter.add_(0.3 * torch.randn_like(parameter))
    model = model.to(dtype)
    model.save_pretrained(here / name)
    # Read again: wavelengths that were rounded with the rest are not saved.
    model = type(model).from_pretrained(here / name, dtype=torch.float32).eval()
    tokens = [(7 * i * i + i) % vocabulary for i in range(length)]
    with torch.no_grad():
        logits = model(torch.tensor([tokens])).logits[0]
    rows = {row: logits[row].tolist() for row in (0, length // 2, length - 1)}
    (here / name / "logits.json").write_text(json.dumps({"tokens": tokens, "logits": rows}) + "\n")
