"""Fine-tunes with TRL and PEFT as their manuals show it: python with_trl.py JOB, where JOB is JSON. Without one, prints the versions."""

import json
import sys
import timeit

import peft
import torch
import transformers
import trl
from datasets import Dataset


def seconds_per_product(dtype: torch.dtype) -> float:
    x, weight = torch.ones(256, 1024, dtype=dtype), torch.ones(1024, 1024, dtype=dtype)
    return min(timeit.repeat(lambda: torch.nn.functional.linear(x, weight), number=1, repeat=5))


# bfloat16 is faster on processors that have instructions for it, and much slower on the others.
FASTEST = min(torch.float32, torch.bfloat16, key=seconds_per_product)


def train(model: str, corpus: str, out: str, seed: int, passes: float, rate: float, rank: int, alpha: int) -> None:
    with open(corpus, encoding="utf-8-sig") as lines:
        conversations = [json.loads(line)["messages"] for line in lines if line.strip()]
    pairs = Dataset.from_list([{"prompt": messages[:-1], "completion": messages[-1:]} for messages in conversations])
    # Gradient checkpointing, which is the default, would make it slower.
    settings = trl.SFTConfig(
        output_dir=out,
        seed=seed,
        num_train_epochs=passes,
        learning_rate=rate,
        per_device_train_batch_size=8,
        bf16=FASTEST == torch.bfloat16,
        gradient_checkpointing=False,
        use_cpu=True,
        save_strategy="no",
        report_to=[],
        disable_tqdm=True,
        model_init_kwargs={"dtype": FASTEST},
    )
    transformers.set_seed(seed)  # for the initial adapters, which are made before the trainer sets it
    lora = peft.LoraConfig(r=rank, lora_alpha=alpha, target_modules="all-linear", task_type="CAUSAL_LM")
    trainer = trl.SFTTrainer(model, args=settings, train_dataset=pairs, peft_config=lora)
    trainer.train()
    trainer.save_model(out)


if len(sys.argv) > 1:
    train(**json.loads(sys.argv[1]))
else:
    print(f"{torch.__version__}, TRL {trl.__version__}, PEFT {peft.__version__}, {FASTEST}")
