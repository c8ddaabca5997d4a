"""The other contestants of `skein bench peers`, each set up as its documentation recommends.

  python contestants.py ddp|diloco|opendiloco|hivemind --job FOLDER --out FOLDER --worker N [--join ADDRESS] [options]

runs one machine. The first one prints its address, {"type": "address"}, which the others receive as --join.
Each machine prints {"type": "began"} before its first step, and {"type": "step"} after each step of the shared model.
The first one also prints the held-out loss. Everything listens on --host only.

All but `hivemind` are started by torchrun with elastic restarts. If a machine is lost, the others continue from the last
checkpoint, provided that the first machine, which hosts the rendezvous, is still running. Their slower workers do
less between two exchanges, so that the fast ones wait little.
"""

import argparse
import json
import logging
import os
import re
import socket
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any, cast

try:
    import torch
    import torch.distributed as dist
    from job import Inner, Job, Net, Pace, say
except ImportError as error:
    print(json.dumps({"error": f"torch failed to load: {error} (in {sys.executable})"}), flush=True)
    sys.exit(1)

CHECKPOINT_SECONDS = 5
# How long torchrun waits for further machines once it has the minimum; 30 by default.
LAST_CALL_SECONDS = 5


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("method", choices=("look", "ddp", "diloco", "opendiloco", "hivemind"))
    parser.add_argument("--job", help="folder written by peers-bench.ts")
    parser.add_argument("--out", help="folder that the machines share")
    parser.add_argument("--host", default="127.0.0.1", help="address of this machine")
    parser.add_argument("--device", default="lo", help="network device with that address")
    parser.add_argument("--worker", type=int, default=0)
    parser.add_argument("--join", help="address of the first machine")
    parser.add_argument("--rate", type=float, default=3e-3, help="peak learning rate")
    parser.add_argument("--steps", type=int, default=1000, help="steps of the fastest worker until the rate has fallen")
    parser.add_argument("--accumulate", type=float, default=1, help="batches of the fastest worker in a step of DDP")
    parser.add_argument("--local-steps", type=int, default=50, help="diloco: steps of the fastest worker in a round")
    parser.add_argument("--momentum", type=float, default=0.5, help="diloco: of the outer optimizer")
    parser.add_argument("--target-batch", type=int, default=2048, help="hivemind: sequences per epoch")
    parser.add_argument("--matchmaking", type=float, default=3, help="hivemind: seconds to form a group")
    parser.add_argument("--refresh", type=float, default=0.5, help="hivemind: seconds between uses of the DHT")
    parser.add_argument("--averaging-timeout", type=float, default=15, help="hivemind: seconds")
    parser.add_argument("--validate-every", type=float, default=4, help="seconds between validations")
    return parser.parse_args()


def launch(job: Job, options: argparse.Namespace) -> None:
    """Starts a machine under torchrun. The first machine hosts the rendezvous store."""
    from torch.distributed import run

    address = options.join
    if address is None:
        listener = socket.create_server((options.host, 0))
        port = listener.getsockname()[1]
        # If torchrun created the store, it would listen on every interface. It serves while this name holds it.
        _store = dist.TCPStore(
            options.host, port, is_master=True, wait_for_workers=False, master_listen_fd=listener.detach()
        )
        address = f"{options.host}:{port}"
        say("address", address=address)
    os.environ["TORCH_DISABLE_SHARE_RDZV_TCP_STORE"] = "1"
    os.environ["GLOO_SOCKET_IFNAME"] = options.device
    job.wait_for_others()
    run.main(
        [
            f"--nnodes=2:{job.workers}",
            "--nproc-per-node=1",
            "--rdzv-backend=c10d",
            f"--rdzv-endpoint={address}",
            "--rdzv-id=bench",
            f"--rdzv-conf=is_host=0,last_call_timeout={LAST_CALL_SECONDS}",
            f"--local-addr={options.host}",
            "--max-restarts=100",
            *sys.argv,
        ]
    )


class SharedModel:
    """Counts the steps of the shared model, and handles its checkpoints and validation."""

    def __init__(self, job: Job, net: Net, options: argparse.Namespace, **stateful: Any) -> None:
        self.job, self.net, self.stateful, self.step = job, net, stateful, 0
        self.path = job.out / "checkpoint.pt"
        self.every, self.validated, self.saved = options.validate_every, time.monotonic(), time.monotonic()
        if self.path.exists():
            state = torch.load(self.path)
            self.step = state.pop("step")
            net.load_state_dict(state.pop("net"))
            for name, value in state.items():
                stateful[name].load_state_dict(value)

    def stepped(self) -> None:
        self.step += 1
        say("step", step=self.step, worker=self.job.worker)
        if dist.get_rank() > 0:
            return
        now = time.monotonic()
        if now - self.validated >= self.every:
            self.job.validate(self.net, step=self.step)
            self.validated = time.monotonic()
        if now - self.saved >= CHECKPOINT_SECONDS:
            state = {name: part.state_dict() for name, part in self.stateful.items()}
            torch.save({"step": self.step, "net": self.net.state_dict(), **state}, f"{self.path}.new")
            os.replace(f"{self.path}.new", self.path)
            self.saved = now
            say("settled")


def join_group(job: Job) -> tuple[int, int]:
    # The workers find each other through a file. Its name has the port, which torchrun changes at every restart.
    meeting = (job.out / f"gloo-{os.environ['MASTER_PORT']}").resolve()
    rank, workers = int(os.environ["RANK"]), int(os.environ["WORLD_SIZE"])
    dist.init_process_group("gloo", init_method=f"file://{meeting}", rank=rank, world_size=workers)
    # torchrun starts the worker in a separate process group, so the bench needs its id to kill the machine.
    say("worker", pid=os.getpid())
    return rank, workers


def clip(net: Net, job: Job) -> None:
    torch.nn.utils.clip_grad_norm_(net.parameters(), job.inner["clip"])


def data_parallel(
    job: Job, net: Net, batches: float, seed: int, group: dist.ProcessGroup | None = None
) -> Iterator[None]:
    """Yields whenever `net` has the clipped mean gradient of the group's next batch, which is divided by speed."""
    from torch.distributed.algorithms.ddp_comm_hooks import default_hooks

    size = job.rows_within(batches)
    pace = Pace(job.seconds_for(size))
    total = torch.tensor(size)
    dist.all_reduce(total, group=group)
    # Every sequence has the same weight, whichever worker reads it.
    weight = size * dist.get_world_size(group) / total.item()
    # One bucket, so that no part of the gradient leaves before the emulated step has ended.
    parallel = torch.nn.parallel.DistributedDataParallel(
        net, process_group=group, gradient_as_bucket_view=True, bucket_cap_mb=25
    )

    def all_reduce(state: dist.ProcessGroup, bucket: dist.GradBucket) -> torch.futures.Future[torch.Tensor]:
        # Emulates a slower device, which would have its gradient later.
        if bucket.is_last():
            pace.rest()
        return default_hooks.fp16_compress_hook(state, bucket)

    parallel.register_comm_hook(group, all_reduce)
    say("began")
    for rows in job.batches(dist.get_rank(), dist.get_world_size(), seed, size):
        pace.begin()
        net.zero_grad(set_to_none=True)
        (parallel(rows) * weight).backward()
        clip(net, job)
        began = time.perf_counter()
        yield
        # The emulated step includes the optimizer, but not an exchange between the clusters.
        pace.late += min(time.perf_counter() - began, job.seconds_for(0))


def ddp(job: Job, options: argparse.Namespace) -> None:
    join_group(job)
    net = Net(job)
    optimizer = Inner(net.groups, job.inner, options.rate)
    shared = SharedModel(job, net, options, optimizer=optimizer)
    for _ in data_parallel(job, net, options.accumulate, shared.step):
        optimizer.schedule(shared.step, options.steps)
        optimizer.step()
        shared.stepped()


class Outer:
    """DiLoCo's outer optimizer, with the shared model. The paper's rate of 0.7 and momentum of 0.9 are slower here."""

    def __init__(self, job: Job, net: Net, inner: Inner, options: argparse.Namespace) -> None:
        self.net = net
        self.anchor = torch.nn.Parameter(self.weights())
        self.optimizer = torch.optim.SGD([self.anchor], lr=1, momentum=options.momentum, nesterov=True)
        self.shared = SharedModel(job, net, options, optimizer=inner, outer=self.optimizer)
        self.anchor.data = self.weights()

    def weights(self) -> torch.Tensor:
        return torch.nn.utils.parameters_to_vector(self.net.parameters()).detach()

    def change(self) -> torch.Tensor:
        """This worker's pseudo-gradient, in 16 bits."""
        return (self.anchor.data - self.weights()).half()

    def step(self, mean_change: torch.Tensor) -> None:
        self.anchor.grad = mean_change
        self.optimizer.step()
        torch.nn.utils.vector_to_parameters(self.anchor.data.clone(), self.net.parameters())
        self.shared.stepped()


def diloco(job: Job, options: argparse.Namespace) -> None:
    """Algorithm 1 of arXiv 2311.08105, with every machine as a worker."""
    rank, workers = join_group(job)
    net, pace, local_steps = Net(job), Pace(job.step_seconds), job.share_of(options.local_steps)
    optimizer = Inner(net.groups, job.inner, options.rate)
    outer = Outer(job, net, optimizer, options)
    say("began")
    for step, rows in enumerate(job.batches(rank, workers, seed=outer.shared.step)):
        pace.begin()
        optimizer.zero_grad(set_to_none=True)
        net(rows).backward()
        clip(net, job)
        rounds = outer.shared.step + step % local_steps / local_steps
        optimizer.schedule(rounds * options.local_steps, options.steps)
        optimizer.step()
        pace.rest()
        if (step + 1) % local_steps == 0:
            change = outer.change()
            dist.all_reduce(change)
            outer.step(change.float() / workers)


def opendiloco(job: Job, options: argparse.Namespace) -> None:
    """DiLoCo with each cluster as one data-parallel worker, as in arXiv 2407.07852.

    Only the first machine of each cluster exchanges pseudo-gradients, and passes their sum on to the others.
    """
    rank, workers = join_group(job)
    is_north = [False] * workers
    dist.all_gather_object(is_north, job.worker < job.workers // 2)
    clusters = [[one for one in range(workers) if is_north[one] == side] for side in sorted(set(is_north))]
    cluster = cast(dist.ProcessGroup, dist.new_subgroups_by_enumeration(clusters)[0])
    heads = cast(dist.ProcessGroup, dist.new_group([ranks[0] for ranks in clusters]))
    head = is_north.index(is_north[rank])
    net = Net(job)
    optimizer = Inner(net.groups, job.inner, options.rate)
    outer = Outer(job, net, optimizer, options)
    first = outer.shared.step * options.local_steps
    for step, _ in enumerate(data_parallel(job, net, options.accumulate, first, cluster), first):
        optimizer.schedule(step, options.steps)
        optimizer.step()
        if (step + 1) % options.local_steps == 0:
            change = outer.change()
            if rank == head:
                dist.all_reduce(change, group=heads)
            dist.broadcast(change, head, group=cluster)
            outer.step(change.float() / len(clusters))


def hivemind(job: Job, options: argparse.Namespace) -> None:
    """hivemind.Optimizer, with the settings that its documentation recommends for slow workers and small local runs."""
    import hivemind
    from hivemind.compression import Uniform8BitQuantization

    here = {"host_maddrs": [f"/ip4/{options.host}/tcp/0"], "nat_port_map": False, "auto_nat": False, "use_relay": False}
    dht = hivemind.DHT(initial_peers=options.join and [options.join], start=True, **here)
    if options.join is None:
        say("address", address=str(dht.get_visible_maddrs()[0]))
    net, pace = Net(job), Pace(job.step_seconds)
    optimizer = hivemind.Optimizer(
        dht=dht,
        run_id="bench",
        params=net.groups,
        optimizer=lambda groups: Inner(groups, job.inner, options.rate),
        batch_size_per_step=job.inner["batch"],
        target_batch_size=options.target_batch,
        # Each peer takes its own steps, and parameters are averaged in the background.
        use_local_updates=True,
        state_averaging_compression=Uniform8BitQuantization(),
        matchmaking_time=options.matchmaking,
        averaging_timeout=options.averaging_timeout,
        tracker_opts={"min_refresh_period": options.refresh},
        verbose=True,
    )
    throttle(optimizer.tracker.should_report_progress, options.refresh)
    # The emulated step includes the inner optimizer, but not what hivemind does around it.
    optimizer.opt.register_step_post_hook(lambda *_: pace.rest())
    logging.getLogger("hivemind").addHandler(AveragingMonitor(job.worker))
    began = job.wait_for_others()
    say("began")
    say("settled")
    validated = time.monotonic()
    for rows in job.batches(seed=job.worker):
        pace.begin()
        optimizer.zero_grad()
        net(rows).backward()
        clip(net, job)
        # By the clock, so that all workers reach the end of the schedule together, also those that have been away.
        optimizer.opt.schedule((time.time() - began) / (job.step_seconds * job.speed), options.steps)
        optimizer.step()
        if job.worker == 0 and time.monotonic() - validated >= options.validate_every:
            job.validate(net, step=optimizer.local_epoch)
            validated = time.monotonic()


def throttle(event: threading.Event, seconds: float) -> None:
    """Lets an event be set at most once in this time.

    hivemind stores its progress in the DHT after every step. With steps as short as these, that alone fills a slow link.
    """
    set_event, last = event.set, -seconds

    def set_if_due() -> None:
        nonlocal last
        if time.monotonic() - last >= seconds:
            last = time.monotonic()
            set_event()

    event.set = set_if_due  # type: ignore[method-assign]


class AveragingMonitor(logging.Handler):
    """Reports a step whenever hivemind logs that peers have averaged."""

    def __init__(self, worker: int) -> None:
        super().__init__()
        self.worker, self.steps = worker, 0

    def emit(self, record: logging.LogRecord) -> None:
        found = re.search(r"Averaged parameters with (\d+) peers", record.getMessage())
        if found and int(found[1]) > 1:
            self.steps += 1
            say("step", step=self.steps, worker=self.worker, peers=int(found[1]))


def look() -> None:
    """Prints the installed versions."""
    found, reason = None, None
    try:
        import hivemind
        from hivemind.compression import Uniform8BitQuantization

        # With a newer NumPy this fails, and hivemind would train on without averaging.
        codec = Uniform8BitQuantization()
        codec.extract(codec.compress(torch.arange(4.0), None))
        found = hivemind.__version__
    except Exception as error:  # noqa: BLE001 - it uses functions that newer versions of PyTorch have removed
        reason = f"it fails ({error}); it works with Python 3.13, torch==2.9.1, hivemind==1.1.12 and numpy==2.2.6"
    print(json.dumps({"ready": True, "torch": torch.__version__, "hivemind": found, "reason": reason}), flush=True)


def main() -> None:
    options = parse_arguments()
    if options.method == "look":
        return look()
    job = Job(options.job, options.out, options.worker)
    if options.method != "hivemind" and "RANK" not in os.environ:
        return launch(job, options)
    {"ddp": ddp, "diloco": diloco, "opendiloco": opendiloco, "hivemind": hivemind}[options.method](job, options)


if __name__ == "__main__":
    main()
