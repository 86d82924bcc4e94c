"""Makes each kind of demand, and checks what Ray believes of its workers.

After each step it prints a line, and waits for a file with the step's name.
"""

import os
import time

import ray
from ray._common.utils import get_system_memory
from ray.util.placement_group import placement_group, remove_placement_group

MIB = 1 << 20


def reached(step, *words):
    print(step, *words, flush=True)
    while not os.path.exists("/tmp/" + step):
        time.sleep(0.2)


def name():
    return os.environ["RAY_CLOUD_INSTANCE_ID"]


@ray.remote(num_cpus=0.6)
class Counter:
    def __init__(self):
        self.count = 0

    def add(self):
        self.count += 1
        return self.count

    def name(self):
        return name()


@ray.remote(num_cpus=0.6, max_retries=0, num_returns=2)
def produce():
    return name(), b"x" * (100 * MIB)  # more than the usual /dev/shm of a container


@ray.remote(num_cpus=1)
def sizes():
    shm = os.statvfs("/dev/shm")
    return get_system_memory() // MIB, shm.f_blocks * shm.f_frsize // MIB


@ray.remote(num_gpus=1)
def train():
    pass


ray.init()

memory, shm = ray.get(sizes.remote())
(node,) = [n["Resources"] for n in ray.nodes() if n["Alive"] and "CPU" in n["Resources"]]
reached("task", "cpus", node["CPU"], "limit", memory, "shm", shm, "memory", node["memory"] // MIB, "objects", node["object_store_memory"] // MIB)

group = placement_group([{"CPU": 0.4}] * 3, strategy="STRICT_SPREAD")
ray.get(group.ready())
reached("group")

# The group keeps all three workers until two of them hold something, however slowly that starts.
counter = Counter.remote()
holder = ray.get(counter.name.remote())
producer, data = produce.remote()
maker = ray.get(producer)
remove_placement_group(group)
reached("held", ray.get(counter.add.remote()), holder, maker)

print("kept", ray.get(counter.add.remote()), len(ray.get(data)) // MIB, flush=True)
ray.kill(counter)
del data
waiting = train.remote()
reached("gpu")
ray.cancel(waiting)
