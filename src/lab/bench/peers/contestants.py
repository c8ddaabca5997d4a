"""The rivals of `skein bench peers`: torchft's DiLoCo, in which the machines of a cluster average every gradient.

  python contestants.py diloco --job FOLDER --out FOLDER --worker N [--join ADDRESS] [options]

runs one machine. The first one prints its address, {"type": "address"}, which the others receive as --join.
Each machine prints {"type": "began"} before its first step, and {"type": "step"} after each step of the shared model.
The first one also prints the held-out loss. Everything listens on --host or on the loopback device.
"""

import argparse
import importlib.metadata
import json
import sys

try:
    import torch
    from job import Job
except ImportError as error:
    print(json.dumps({"error": f"torch failed to load: {error} (in {sys.executable})"}), flush=True)
    sys.exit(1)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("method", choices=("look", "diloco"))
    parser.add_argument("--job", help="folder written by peers-bench.ts")
    parser.add_argument("--out", help="folder that the machines share")
    parser.add_argument("--host", default="127.0.0.1", help="address of this machine")
    parser.add_argument("--device", default="lo", help="network device with that address")
    parser.add_argument("--worker", type=int, default=0)
    parser.add_argument("--join", help="address of the first machine")
    parser.add_argument("--rejoin", action="store_true", help="the others are training already")
    parser.add_argument("--rate", type=float, default=0.025, help="peak learning rate")
    parser.add_argument("--steps", type=int, default=250, help="steps until the rate has fallen")
    parser.add_argument("--batches", type=float, default=1, help="batches of the fastest worker in a step")
    parser.add_argument("--local-steps", type=int, default=25, help="steps until every parameter was exchanged once")
    parser.add_argument("--outer-rate", type=float, default=1)
    parser.add_argument("--momentum", type=float, default=0.2, help="of the outer optimizer")
    parser.add_argument("--bits", type=int, choices=(8, 16), default=16, help="of each value between the clusters")
    parser.add_argument("--fragments", type=int, default=1, help="parts of the model that are exchanged in turn")
    parser.add_argument("--delay", type=int, default=0, help="steps that are taken while a fragment travels")
    parser.add_argument("--alpha", type=float, default=0, help="share of its own fragment that a machine then keeps")
    parser.add_argument("--heartbeat", type=float, default=0.25, help="seconds between signs of life")
    parser.add_argument("--validate-every", type=float, default=4, help="seconds between validations")
    return parser.parse_args()


def look() -> None:
    """Prints the installed versions."""
    torchft = next((found.version for found in importlib.metadata.distributions(name="torchft")), None)
    print(json.dumps({"ready": True, "torch": torch.__version__, "torchft": torchft}), flush=True)


def main() -> None:
    options = parse_arguments()
    if options.method == "look":
        return look()
    from diloco import train

    train(Job(options.job, options.out, options.worker), options)


if __name__ == "__main__":
    main()
