"""`make FOLDER...` turns tiny Llamas into random Gemmas, the first with a soft cap, which skein does not implement.

`answer FOLDER...` prints what each model there answers.
"""

import sys
from pathlib import Path
from typing import Any

import torch
from peft import AutoPeftModelForCausalLM
from transformers import AutoModelForCausalLM, AutoTokenizer, Gemma3ForCausalLM, Gemma3TextConfig, GenerationConfig

command, *folders = sys.argv[1:]
for folder in folders:
    tokenizer = AutoTokenizer.from_pretrained(folder)
    if command == "make":
        torch.manual_seed(0)
        sizes = {"hidden_size": 32, "intermediate_size": 64, "num_hidden_layers": 2, "head_dim": 16}
        heads = {"num_attention_heads": 2, "num_key_value_heads": 1, "initializer_range": 0.2}
        # As in a base model, its eos is not the end of answers.
        tokens = {"vocab_size": len(tokenizer), "bos_token_id": 258, "eos_token_id": 257, "pad_token_id": 257}
        config: dict[str, Any] = {**sizes, **heads, **tokens}
        config["final_logit_softcapping"] = 100.0 if folder == folders[0] else None
        Gemma3ForCausalLM(Gemma3TextConfig(**config)).save_pretrained(folder)
        continue
    is_adapter = (Path(folder) / "adapter_config.json").exists()
    model = (
        AutoPeftModelForCausalLM.from_pretrained(folder, generation_config=GenerationConfig.from_pretrained(folder))
        if is_adapter
        else AutoModelForCausalLM.from_pretrained(folder)
    )
    asked: Any = tokenizer.apply_chat_template(
        [{"role": "user", "content": "Bird 7?"}], add_generation_prompt=True, return_tensors="pt"
    )
    written = model.generate(**asked, max_new_tokens=12, do_sample=False)[0, asked["input_ids"].shape[1] :]
    print(tokenizer.decode(written))
