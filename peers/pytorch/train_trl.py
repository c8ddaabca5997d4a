"""TRL's SFTTrainer with LoRA as a peer. The callback is all that it takes.

skein up solo -- python train_trl.py HuggingFaceTB/SmolLM2-135M-Instruct chats.jsonl
"""

import argparse

import skein
import torch
from datasets import load_dataset
from peft import LoraConfig
from trl import SFTConfig, SFTTrainer

parser = argparse.ArgumentParser()
parser.add_argument("model")
parser.add_argument("chats")
parser.add_argument("--epochs", type=float, default=5)
args = parser.parse_args()

has_gpu = torch.cuda.is_available()
trainer = SFTTrainer(
    model=args.model,
    train_dataset=load_dataset("json", data_files=args.chats, split="train"),
    peft_config=LoraConfig(r=16, lora_alpha=32, target_modules="all-linear"),
    args=SFTConfig("tuned", num_train_epochs=args.epochs, learning_rate=1e-3, bf16=has_gpu, use_cpu=not has_gpu),
    callbacks=[skein.Callback()],
)
trainer.train()
trainer.save_model()
