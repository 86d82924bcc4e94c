"""Runs a number of short tasks with avmesos, and prints how each has ended.

Usage: avmesos_tasks.py COUNT URL...
"""
import sys

from avmesos.client import MesosClient

ENDS = {"TASK_FINISHED", "TASK_FAILED", "TASK_KILLED", "TASK_LOST", "TASK_ERROR"}
PER_AGENT = 5

count = int(sys.argv[1])
client = MesosClient(mesos_urls=sys.argv[2:], frameworkName="avmesos", max_reconnect=20)
running = {}  # the agent of each task that has not ended
launched = 0


def subscribed(driver):
    print("SUBSCRIBED", driver.frameworkId, flush=True)
    driver.reconcile([{"task_id": {"value": t}, "agent_id": {"value": a}} for t, a in running.items()])


def offers(offered):
    global launched
    for offer in offered:
        agent = offer.get_offer()["agent_id"]["value"]
        amounts = {r["name"]: r["scalar"]["value"] for r in offer.get_offer()["resources"] if "scalar" in r}
        room = min(int(amounts.get("cpus", 0) * 10), int(amounts.get("mem", 0) / 32))
        tasks = []
        for _ in range(min(room, count - launched, PER_AGENT - list(running.values()).count(agent))):
            launched += 1
            name = "task-%d" % launched
            running[name] = agent
            tasks.append({
                "name": name, "task_id": {"value": name}, "agent_id": {"value": agent},
                "command": {"value": "sleep 2"},
                "resources": [
                    {"name": "cpus", "type": "SCALAR", "scalar": {"value": 0.1}},
                    {"name": "mem", "type": "SCALAR", "scalar": {"value": 32}},
                ],
            })
        if tasks:
            offer.accept(tasks)
        else:
            offer.decline()


def update(event):
    status = event["status"]
    name = status["task_id"]["value"]
    if status["state"] in ENDS and running.pop(name, None):
        print("END", name, status["state"], flush=True)
    if launched == count and not running:
        client.tearDown()


client.on(MesosClient.SUBSCRIBED, subscribed)
client.on(MesosClient.OFFERS, offers)
client.on(MesosClient.UPDATE, update)
client.register()
sys.exit(0 if launched == count and not running else 1)
