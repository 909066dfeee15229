"""Writes nodes.csv and jobs.csv for a multiserver-job queue with two classes and 100 servers.

Four of five jobs need one server, and the others 50. Run times and the times between arrivals are
exponential, with a mean of one second; `--load` changes the arrivals.
"""
import random

JOBS = 100_000

with open("nodes.csv", "w") as nodes:
    print("sn,cpu_milli,memory_mib", file=nodes)
    print("pool,100000,1024", file=nodes)

random.seed(1)
arrival = 0
with open("jobs.csv", "w") as jobs:
    print("arrival,duration,cpus", file=jobs)
    for _ in range(JOBS):
        arrival += random.expovariate(1)
        servers = 1 if random.random() < 0.8 else 50
        print(f"{arrival:.3f},{random.expovariate(1):.3f},{servers}", file=jobs)
