"""Makes a trainer's schedule end with the run or with the trainer, whichever comes first."""

from bisect import bisect_right
from typing import Any

from torch.optim import lr_scheduler as schedulers

from skein.swarm import SCHEDULE_SLACK, Swarm


def follow(swarm: Swarm, scheduler: Any, own: int, length: int) -> None:
    """For a trainer that has taken `own` of its `length` steps, or epochs."""
    scheduler = getattr(scheduler, "scheduler", scheduler)
    # Those with patience react to a metric, and have no end.
    if scheduler is None or hasattr(scheduler, "patience") or own >= length:
        return
    position = min(length - 1, max(own, int(swarm._progress * length + 1e-6)))
    if position == getattr(scheduler, "last_epoch", own):
        return
    if not move(scheduler, position) and position - own > SCHEDULE_SLACK * length:
        swarm._warn(f"{type(scheduler).__name__} cannot follow the run, which will end before it does. Use LambdaLR.")


def move(scheduler: Any, position: int) -> bool:
    """Returns False for a scheduler that derives each rate from the one before."""
    if isinstance(scheduler, schedulers.SequentialLR):
        at = bisect_right(scheduler._milestones, position)
        if not move(scheduler._schedulers[at], position - [0, *scheduler._milestones][at]):
            return False
        scheduler.last_epoch, scheduler._last_lr = position, scheduler._schedulers[at].get_last_lr()
    elif isinstance(scheduler, schedulers.LambdaLR | schedulers.OneCycleLR | schedulers.CyclicLR):
        scheduler.last_epoch = position - 1
        scheduler.step()
    elif hasattr(scheduler, "_get_closed_form_lr"):
        scheduler.last_epoch = position
        scheduler._last_lr = scheduler._get_closed_form_lr()
        for group, rate in zip(scheduler.optimizer.param_groups, scheduler._last_lr, strict=True):
            group["lr"] = rate
    else:
        return False
    return True
