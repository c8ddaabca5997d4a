"""TRL's DPOTrainer with LoRA as a peer. Each line of the data has a `prompt`, and a `chosen` and a `rejected` answer.

skein up solo -- python train_dpo.py HuggingFaceTB/SmolLM2-135M-Instruct preferences.jsonl
"""

import argparse

import skein
import torch
from datasets import load_dataset
from peft import LoraConfig
from trl import DPOConfig, DPOTrainer

parser = argparse.ArgumentParser()
parser.add_argument("model")
parser.add_argument("preferences")
parser.add_argument("--steps", type=int, default=200)
parser.add_argument("--rate", type=float, default=5e-5)
args = parser.parse_args()

has_gpu = torch.cuda.is_available()
# The reference is the model without its adapters, and so the same on every peer, whenever it joins.
trainer = DPOTrainer(
    model=args.model,
    train_dataset=load_dataset("json", data_files=args.preferences, split="train"),
    peft_config=LoraConfig(r=16, lora_alpha=32, target_modules="all-linear"),
    args=DPOConfig("tuned", max_steps=args.steps, learning_rate=args.rate, bf16=has_gpu, use_cpu=not has_gpu),
    callbacks=[skein.Callback()],
)
trainer.train()
trainer.save_model()
