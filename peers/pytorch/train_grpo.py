"""TRL's GRPOTrainer with LoRA as a peer. Each line of the data has a `prompt` as plain text, and its `answer`.

skein up solo -- python train_grpo.py HuggingFaceTB/SmolLM2-135M-Instruct questions.jsonl
"""

import argparse
from difflib import SequenceMatcher

import skein
import torch
from datasets import load_dataset
from peft import LoraConfig
from trl import GRPOConfig, GRPOTrainer

parser = argparse.ArgumentParser()
parser.add_argument("model")
parser.add_argument("questions")
parser.add_argument("--steps", type=int, default=200)
parser.add_argument("--rate", type=float, default=5e-5)
parser.add_argument("--tokens", type=int, default=32, help="the most that a completion has")
args = parser.parse_args()


def likeness(completions: list[str], answer: list[str], **_: object) -> list[float | None]:
    """The reward, from 0 to 1."""
    return [SequenceMatcher(None, own, right).ratio() for own, right in zip(completions, answer, strict=True)]


has_gpu = torch.cuda.is_available()
trainer = GRPOTrainer(
    model=args.model,
    reward_funcs=likeness,
    train_dataset=load_dataset("json", data_files=args.questions, split="train"),
    peft_config=LoraConfig(r=16, lora_alpha=32, target_modules="all-linear"),
    args=GRPOConfig(
        "tuned",
        max_steps=args.steps,
        learning_rate=args.rate,
        max_completion_length=args.tokens,
        bf16=has_gpu,
        use_cpu=not has_gpu,
    ),
    callbacks=[skein.Callback()],
)
trainer.train()
trainer.save_model()
