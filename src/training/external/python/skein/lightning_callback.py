"""Lets Lightning's trainer take part in a run."""

import math
import sys
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

from skein.link import is_under_skein
from skein.schedule import follow
from skein.swarm import Swarm, join

# Lightning is published under two names, whose classes do not mix.
if TYPE_CHECKING or "lightning" in sys.modules or "pytorch_lightning" not in sys.modules:
    from lightning.pytorch import Callback
else:
    from pytorch_lightning import Callback


class LightningCallback(Callback):
    """`Trainer(callbacks=[skein.LightningCallback()])`. Without skein it changes nothing."""

    def __init__(self) -> None:
        self._block = ExitStack()
        self._swarm: Swarm | None = None
        self._steps: int | None = None
        self._counted = 0

    def on_train_start(self, trainer: Any, pl_module: Any) -> None:
        if not is_under_skein():
            return
        if "DeepSpeed" in type(trainer.strategy).__name__:
            raise ValueError("skein cannot reach DeepSpeed's own copy of the parameters: use DDP or FSDP2")
        steps = trainer.estimated_stepping_batches
        self._steps, self._counted = int(steps) if 0 < steps < math.inf else None, trainer.global_step
        self._swarm = self._block.enter_context(join(pl_module, steps=self._steps))
        loaders = trainer.fit_loop._combined_loader.flattened
        self._swarm.shuffle(*loaders)
        # A loader with workers has already drawn the order of the first epoch.
        if self._swarm._has_own_order and any(getattr(loader, "num_workers", 0) for loader in loaders):
            iter(trainer.fit_loop._data_fetcher)
        trainer.should_stop |= self._swarm.done

    def on_train_batch_start(self, trainer: Any, pl_module: Any, *_: Any, **__: Any) -> None:
        # With manual optimization, only the module knows what its schedulers count.
        if self._swarm is None or not pl_module.automatic_optimization:
            return
        ends = {"step": (trainer.global_step, self._steps), "epoch": (trainer.current_epoch, trainer.max_epochs)}
        for config in trainer.lr_scheduler_configs:
            own, length = ends[config.interval]
            if length is not None:
                follow(self._swarm, config.scheduler, own // config.frequency, length // config.frequency)

    def on_train_batch_end(self, trainer: Any, pl_module: Any, outputs: Any, *_: Any, **__: Any) -> None:
        if self._swarm is None:
            return
        if outputs and (loss := outputs.get("loss")) is not None:
            # Lightning has divided it by this.
            self._swarm.report(loss=loss * trainer.accumulate_grad_batches)
        if trainer.global_step > self._counted:
            self._counted = trainer.global_step
            self._swarm.step()
        trainer.should_stop |= self._swarm.done

    def on_validation_end(self, trainer: Any, pl_module: Any) -> None:
        if self._swarm is not None:
            self._swarm.report(validation_loss=trainer.callback_metrics.get("val_loss"))

    def on_train_end(self, trainer: Any, pl_module: Any) -> None:
        self._swarm = None
        self._block.close()
