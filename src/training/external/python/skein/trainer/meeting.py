"""Forms a team's group without a store on the network. Each rank has a store in its memory, and the peers copy them."""

import threading
from base64 import b64decode, b64encode

import torch
import torch.distributed as dist

from skein.link import Message, rank
from skein.trainer.device import of_all_ranks
from skein.trainer.group import Group

POLL_SECONDS = 0.01


class Meeting:
    def __init__(self, device: torch.device, ranks: list[int], place: int, address: str, seconds: float) -> None:
        """`ranks` has the number of each member, and `place` is this one's."""
        self.place, self.members = place, len(ranks)
        self.group = Group(device, sum(ranks[:place]) + rank(), sum(ranks))
        self._store = dist.HashStore()
        self._known: set[str] = set()
        self._thread = threading.Thread(target=self.group.connect, args=(self._store, address, seconds), daemon=True)
        self._thread.start()

    def relay(self, entries: dict[str, str]) -> Message:
        """Takes the entries of other ranks, and returns the new ones of this machine."""
        for key in entries.keys() - self._known:
            self._store.set(key, b64decode(entries[key]))  # type: ignore[arg-type]
        self._known.update(entries)
        self._thread.join(POLL_SECONDS)
        # gloo may go on dialling long after its time is up.
        is_over = not self._thread.is_alive() or self.group.failure is not None
        new = {key: b64encode(self._store.get(key)).decode() for key in set(self._store.list_keys()) - self._known}
        self._known.update(new)
        each = of_all_ranks((new, is_over, self.group.failure))
        return {
            "entries": {key: value for own, _, _ in each for key, value in own.items()},
            "isOver": all(own for _, own, _ in each),
            "failure": next((own for _, _, own in each if own), None),
        }
