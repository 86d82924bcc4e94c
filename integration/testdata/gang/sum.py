"""Does with PyTorch what sum.c does with MPI."""
import os
import signal
import socket
import sys

import torch
import torch.distributed as dist

dist.init_process_group("gloo")
rank, size = dist.get_rank(), dist.get_world_size()
print(f"rank {rank} is on {socket.gethostname()}", flush=True)
first, total = torch.load(sys.argv[1]) if os.path.exists(sys.argv[1]) else (0, 0)
for step in range(first, 6):
    part = torch.arange(step * 1000 + 1 + rank, (step + 1) * 1000 + 1, size).sum()
    dist.all_reduce(part)
    total += part.item()
    if rank == 0:
        torch.save((step + 1, total), sys.argv[1])
        print(f"step {step + 1} is saved", flush=True)
    while len(sys.argv) > 2 and first == 0 and step == 2:
        signal.pause()
if rank == 0:
    print(f"{size} ranks from step {first}: {total}", flush=True)
dist.destroy_process_group()
