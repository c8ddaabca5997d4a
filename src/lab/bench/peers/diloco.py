"""One machine of torchft's DiLoCo. torchft finds the quorum, heals returning machines and takes the outer steps.

The others train on when a machine is lost, unless it is the first one, which runs torchft's lighthouse.
"""

import argparse
import os
import time
from datetime import timedelta
from unittest import mock

import torch
import torch.distributed as dist
import torchft.manager
from clusters import TIMEOUT, Checkpoints, Clusters
from job import Inner, Job, Net, Pace, say
from torchft.coordination import LighthouseServer, ManagerServer
from torchft.local_sgd import DiLoCo

# A machine is lost when it has missed this many heartbeats.
MISSED_HEARTBEATS = 4


def start_lighthouse(job: Job, options: argparse.Namespace) -> tuple[LighthouseServer, str]:
    """Its quorum needs machines of both clusters, so that a full link does not part them."""
    lighthouse = LighthouseServer(
        bind=f"{options.host}:0",
        min_replicas=job.workers // 2 + 1,
        join_timeout_ms=TIMEOUT.seconds * 1000,
        heartbeat_timeout_ms=round(1000 * MISSED_HEARTBEATS * options.heartbeat),
    )
    address = f"http://{options.host}:{lighthouse.address().rpartition(':')[2]}"
    say("address", address=address)
    return lighthouse, address


def start_manager(job: Job, options: argparse.Namespace, lighthouse: str) -> tuple[torchft.Manager, Clusters]:
    os.environ["GLOO_SOCKET_IFNAME"] = options.device
    shared = dist.FileStore(str(job.out / "store"))
    clusters = Clusters(job, shared, options.bits)
    # Otherwise the manager would listen on every interface, and need a server for a store that no other process reads.
    with mock.patch.multiple(
        torchft.manager,
        ManagerServer=lambda **given: ManagerServer(**given | {"bind": f"{options.host}:0"}),
        TCPStore=lambda **_: dist.HashStore(),
    ):
        manager = torchft.Manager(
            pg=clusters,
            checkpoint_transport=Checkpoints(job, shared),
            load_state_dict=None,
            state_dict=None,
            min_replica_size=1,
            use_async_quorum=False,
            init_sync=False,
            rank=0,
            world_size=1,
            replica_id=str(job.worker),
            hostname=options.host,
            store_addr="unused",
            store_port=1,
            lighthouse_addr=lighthouse,
            heartbeat_interval=timedelta(seconds=options.heartbeat),
        )
    return manager, clusters


def fragments_of(net: Net, count: int) -> list[torch.nn.ParameterList]:
    """Divides the model into parts of about the same size."""
    fragments = [torch.nn.ParameterList() for _ in range(count)]
    for parameter in sorted(net.parameters(), key=torch.numel, reverse=True):
        min(fragments, key=lambda fragment: sum(map(torch.numel, fragment))).append(parameter)
    return fragments


def train(job: Job, options: argparse.Namespace) -> None:
    _lighthouse, address = (None, options.join) if options.join else start_lighthouse(job, options)
    net = Net(job)
    inner, fragments = Inner(net.groups, job.inner, options.rate), fragments_of(net, options.fragments)
    # The paper's rate of 0.7 and momentum of 0.9 are slower here.
    outer = [torch.optim.SGD(part, options.outer_rate, options.momentum, nesterov=True) for part in fragments]
    manager, clusters = start_manager(job, options, address)
    manager.register_state_dict_fn("net", net.load_state_dict, net.state_dict)
    manager.register_state_dict_fn("inner", inner.load_state_dict, inner.state_dict)
    streaming = {"fragment_sync_delay": options.delay, "fragment_update_alpha": options.alpha}
    with DiLoCo(manager, fragments, inner, outer, options.local_steps, use_bucketization=True, **streaming):
        job.wait_for_others()
        # A returning machine trains alone until its first exchange, when the others expect a quorum.
        if not options.rejoin:
            manager.start_quorum()
        say("began")
        say("settled")
        size, period = job.rows_within(options.batches), options.local_steps // options.fragments
        pace, validated = Pace(job, size), time.monotonic()
        for step, rows in enumerate(job.batches(size, seed=round(job.age()) if options.rejoin else 0)):
            pace.begin()
            net.zero_grad()
            net(rows).backward()
            pace.rest()
            clusters.average_gradients(net, size)
            torch.nn.utils.clip_grad_norm_(net.parameters(), job.inner["clip"])
            version = manager.current_step()
            inner.schedule(version * period + step % period, options.steps)
            with pace.optimizing():
                inner.step()
            if manager.current_step() > version:
                say("step")
                # With fragments, a machine's own model is newer than the shared one, and has a lower loss.
                if job.worker == 0 and time.monotonic() - validated >= options.validate_every:
                    job.validate(net)
                    validated = time.monotonic()
