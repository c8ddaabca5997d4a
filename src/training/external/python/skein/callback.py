"""Lets the trainers of transformers and TRL take part in a run."""

from contextlib import ExitStack
from typing import Any

from transformers import TrainerCallback, TrainerControl, TrainerState, TrainingArguments

from skein.link import is_under_skein
from skein.schedule import follow
from skein.swarm import Swarm, join


class Callback(TrainerCallback):
    """`Trainer(..., callbacks=[skein.Callback()])`. Without skein it changes nothing."""

    def __init__(self) -> None:
        self._block = ExitStack()
        self._swarm: Swarm | None = None

    def on_train_begin(self, args: TrainingArguments, state: TrainerState, control: TrainerControl, **of: Any) -> None:
        if not is_under_skein():
            return
        if args.deepspeed:
            raise ValueError(
                "DeepSpeed keeps its own copy of the parameters, which skein cannot reach: use DDP or FSDP2"
            )
        if args.load_best_model_at_end:
            raise ValueError("load_best_model_at_end would replace the model of the run with this peer's: turn it off")
        self._swarm = self._block.enter_context(join(of["model"], steps=state.max_steps))
        # All peers start with the same `args.seed`, and would read the same examples.
        self._swarm.shuffle(of["train_dataloader"])
        self._follow(self._swarm, state, control, of["lr_scheduler"])

    def on_step_end(self, args: TrainingArguments, state: TrainerState, control: TrainerControl, **of: Any) -> None:
        if self._swarm is not None:
            self._swarm.step()
            self._follow(self._swarm, state, control, of["lr_scheduler"])

    def on_log(self, args: TrainingArguments, state: TrainerState, control: TrainerControl, **of: Any) -> None:
        if self._swarm is not None:
            self._swarm.report(loss=of["logs"].get("loss"), validation_loss=of["logs"].get("eval_loss"))

    def on_train_end(self, args: TrainingArguments, state: TrainerState, control: TrainerControl, **of: Any) -> None:
        self._swarm = None
        self._block.close()

    @staticmethod
    def _follow(swarm: Swarm, state: TrainerState, control: TrainerControl, scheduler: Any) -> None:
        control.should_training_stop |= swarm.done
        follow(swarm, scheduler, state.global_step, state.max_steps)
