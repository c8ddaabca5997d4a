"""Lightning's trainer as a peer. The callback is all that it takes.

skein up solo -- python train_lightning.py book.txt
"""

import argparse
from typing import Any

import lightning
import skein
import torch
from model import Transformer, loader_of

parser = argparse.ArgumentParser()
parser.add_argument("text")
parser.add_argument("--steps", type=int, default=1000)
args = parser.parse_args()


class Model(Transformer, lightning.LightningModule):
    def training_step(self, batch: torch.Tensor) -> torch.Tensor:
        return self.forward(batch)

    def configure_optimizers(self) -> Any:
        optimizer = torch.optim.AdamW(self.parameters(), 3e-3)
        schedule = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, args.steps)
        return [optimizer], [{"scheduler": schedule, "interval": "step"}]


lightning.seed_everything(0)
model = Model()
trainer = lightning.Trainer(max_steps=args.steps, callbacks=[skein.LightningCallback()])
trainer.fit(model, loader_of(args.text))
if trainer.is_global_zero:
    torch.save(model.state_dict(), "model.pt")
