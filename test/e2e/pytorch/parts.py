"""The parts of the package that need no peer."""

import copy
import json
import tempfile
import unittest
from array import array
from collections.abc import Callable
from pathlib import Path
from typing import Any

import skein
import torch
from accelerate.data_loader import prepare_data_loader
from safetensors.torch import save_file
from skein.order import reseed
from skein.schedule import follow
from skein.theta import Theta, digests
from skein.vector_file import SLICE
from skein.watch import Watch
from torch import nn
from torch.optim import lr_scheduler as schedulers
from torch.utils.data import DataLoader, DistributedSampler
from transformers import get_linear_schedule_with_warmup
from transformers.trainer_pt_utils import BatchRebalanceSampler, LengthGroupedSampler
from trl.trainer.utils import RepeatSampler

ROWS: Any = list(range(1, 65))


class Orders(unittest.TestCase):
    def test_each_peer_has_its_own(self) -> None:
        ways: list[Callable[[], DataLoader[int]]] = [
            lambda: DataLoader(ROWS, 4, shuffle=True),
            lambda: DataLoader(ROWS, 4, shuffle=True, generator=torch.Generator().manual_seed(1)),
            lambda: DataLoader(ROWS, 4, sampler=DistributedSampler(ROWS, 2, 0)),
            lambda: DataLoader(ROWS, 4, sampler=RepeatSampler(ROWS, 2, seed=42)),
            lambda: DataLoader(ROWS, 4, sampler=LengthGroupedSampler(4, lengths=ROWS)),
            lambda: DataLoader(ROWS, batch_sampler=BatchRebalanceSampler(ROWS, 4, 1, 1)),
            lambda: prepare_data_loader(ways[0](), use_seedable_sampler=True),
            lambda: prepare_data_loader(ways[3](), num_processes=2, process_index=1),
        ]
        for at, way in enumerate(ways):
            orders = []
            for seed in 5, 5, 900:
                torch.manual_seed(0)
                self.assertTrue(reseed([loader := way()], seed), at)
                orders.append([batch.tolist() for batch in loader])
            self.assertEqual([orders[0] == other for other in orders], [True, True, False], at)

    def test_a_fixed_one_is_noticed(self) -> None:
        for sampler in None, ROWS, RepeatSampler(ROWS, 2, shuffle=False, seed=42):
            self.assertFalse(reseed([DataLoader(ROWS, 4, sampler=sampler)], 5))
        self.assertFalse(reseed([DataLoader(torch.utils.data.ChainDataset([]))], 5))

    def test_ranks_keep_their_own_random_numbers(self) -> None:
        drawn = set()
        for rank in 0, 1:
            torch.manual_seed(42 + rank)
            reseed([], 5)
            drawn.add(torch.rand(1).item())
        self.assertEqual(len(drawn), 2)


class Schedules(unittest.TestCase):
    def test_they_follow_the_end_that_comes_first(self) -> None:
        ways: list[Callable[[Any], Any]] = [
            lambda of: get_linear_schedule_with_warmup(of, 12, 120),
            lambda of: schedulers.CosineAnnealingLR(of, 120),
            lambda of: schedulers.OneCycleLR(of, 1.0, 120),
            lambda of: schedulers.SequentialLR(of, [schedulers.LinearLR(of, 0.1, 1, 12), ways[1](of)], [12]),
        ]
        for way in ways:
            alone = self.rates(way, 120, None)
            torch.testing.assert_close(self.rates(way, 120, 1e-6), alone)
            torch.testing.assert_close(self.rates(way, 40, 1 / 40), alone[::3])

    @staticmethod
    def rates(way: Callable[[Any], Any], steps: int, progress_per_step: float | None) -> list[float]:
        model = nn.Linear(1, 1)
        optimizer = torch.optim.SGD(model.parameters(), 1.0)
        scheduler, swarm, rates = way(optimizer), skein.join(model), []
        for step in range(steps):
            if progress_per_step is not None:
                swarm._progress = step * progress_per_step
                follow(swarm, scheduler, step, 120)
            rates.append(scheduler.get_last_lr()[0])
            assert optimizer.param_groups[0]["lr"] == rates[-1]
            optimizer.step()
            scheduler.step()
        return rates


class Tensors(unittest.TestCase):
    def test_a_base_has_one_digest_in_every_type(self) -> None:
        for stored in torch.bfloat16, torch.float16:
            base = torch.logspace(-9, 0, 4096).to(stored)
            types = torch.float32, torch.bfloat16, torch.float16
            self.assertEqual(len({digests(base.to(dtype))["frozenFloat16"] for dtype in types}), 1)
            self.assertNotEqual(digests(base)["frozenFloat16"], digests(1.01 * base)["frozenFloat16"])

    def test_stored_runs_keep_their_digest(self) -> None:
        self.assertEqual(digests(torch.tensor([1.0, 3e-7, -0.1]))["frozen"], "6c55ffa63ba93183")

    def test_a_replaced_layer_is_named(self) -> None:
        watch = Watch(model := nn.Sequential(nn.Linear(2, 2)))
        model[0] = nn.Linear(2, 2)
        (warning,) = watch.before_step(torch.optim.SGD(model.parameters(), 1.0))
        self.assertIn("0.bias was added or replaced", warning)


class Rounds(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)

    def file(self, name: str, values: torch.Tensor) -> str:
        (self.folder / name).write_bytes(array("f", values.tolist()).tobytes())
        return str(self.folder / name)

    def assert_holds(self, path: str, values: torch.Tensor) -> None:
        self.assertTrue(torch.tensor(array("f", Path(path).read_bytes())).equal(values.float()))

    def test_tensors_of_any_size_type_and_layout_pass(self) -> None:
        for dtype in torch.float32, torch.bfloat16, torch.float64:
            tensors = torch.empty(()), torch.empty(SLICE + 5), torch.empty(0, 2), torch.empty(3, 4).T
            model = nn.ParameterList(one.to(dtype) for one in tensors)
            theta, (first, second) = Theta(model), 1 + torch.rand(2, SLICE + 18) / 2
            start, mark = self.file("round", first), self.file("other", second)
            theta.load(start)
            theta.write(mark)
            self.assert_holds(mark, first.to(dtype))
            self.assertFalse(theta.subtract(start))
            self.assert_holds(start, torch.zeros_like(first))

            change = torch.zeros_like(first)
            change[SLICE + 5] = model[1].data[-1] = 0.25
            change[SLICE + 5] -= first.to(dtype)[SLICE + 5].float()
            theta.rebase(self.file("round", second), mark)
            moved = torch.cat([one.detach().flatten() for one in model])
            torch.testing.assert_close(moved, (second + change).to(dtype))
            self.assertTrue(theta.subtract(start))
            self.assert_holds(start, second.to(dtype).double() - moved)

    def test_a_short_file_is_refused(self) -> None:
        self.assertRaises(EOFError, Theta(nn.Linear(2, 2)).load, self.file("round", torch.ones(5)))

    def test_only_one_without_any_change_is_a_standstill(self) -> None:
        watch = Watch(nn.Linear(2, 2))
        for has_moved in True, False:
            for _ in range(30):
                watch.counted()
            self.assertEqual(len([*watch.after("rebase", None), *watch.after("subtract", has_moved)]), 1 - has_moved)


class Attributes(unittest.TestCase):
    def test_seed_and_progress_can_be_assigned(self) -> None:
        with skein.join(nn.Linear(2, 2)) as swarm:
            swarm.seed += 3
            swarm.progress = 0.5
            self.assertEqual((swarm.seed, swarm.progress), (3, 0.5))


class Checkpoints(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.model = nn.Sequential(nn.Linear(2, 2).requires_grad_(False), nn.Linear(2, 3, bias=False))
        (self.folder / "tensors.json").write_text(json.dumps(Theta(self.model).describe()))
        for version in 9, 10:
            self.file = self.folder / f"version-{version:06}.safetensors"
            save_file({"1.weight": torch.full((3, 2), float(version))}, self.file)

    def test_the_newest_loads_into_a_compiled_model(self) -> None:
        compiled: Any = torch.compile(self.model.requires_grad_(True), backend="eager")
        skein.load(compiled, self.folder)
        self.assertEqual(self.model.get_parameter("1.weight").unique().tolist(), [10])

    def test_another_model_is_refused_and_unchanged(self) -> None:
        base, head = self.model
        for layers, message in [
            ([base], "has no tensor 1.weight"),
            ([base, nn.Linear(2, 3)], "lacks 1.bias"),
            ([base, nn.Linear(3, 2, bias=False)], r"1.weight has the shape \[2, 3\] here"),
            ([nn.Linear(2, 2), head], "frozen tensor 0.bias has other values"),
        ]:
            model = nn.Sequential(*layers)
            before = copy.deepcopy(model.state_dict())
            self.assertRaisesRegex(ValueError, message, skein.load, model, self.file)
            torch.testing.assert_close(model.state_dict(), before)

    def test_a_damaged_or_missing_one_is_refused(self) -> None:
        for content in self.file.read_bytes()[:-4], b"geese and ganders", b"":
            self.file.write_bytes(content)
            self.assertRaisesRegex(ValueError, "not a complete", skein.load, self.model, self.file)
        self.assertRaisesRegex(FileNotFoundError, "has no checkpoint", skein.load, self.model, Path(__file__).parent)


unittest.main()
