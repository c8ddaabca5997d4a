"""A rank that times gloo's all-reduce of as many values as the argument says, in bfloat16. It prints ns per value."""

import statistics
import sys
import time

import torch
import torch.distributed as dist

dist.init_process_group("gloo")
values, seconds = torch.zeros(int(sys.argv[1]), dtype=torch.bfloat16), []
for _ in range(40):
    dist.barrier()
    began = time.perf_counter()
    dist.all_reduce(values)
    seconds.append(time.perf_counter() - began)
print(1e9 * statistics.median(seconds) / len(values))
