"""Writes the cluster and the trace "continuous-single" of Gavel (Narayanan et al., OSDI 2020).

    python3 make_tables.py simulation_throughputs.json JOBS_PER_HOUR
"""
import json
import random
import sys

GPUS = ("v100", "p100", "k80")
steps = json.load(open(sys.argv[1]))
kinds = [it for it in steps["v100"] if it.endswith(", 1)")]
# The order and the seeds are those of the authors' generator for its seed 0.
kinds.sort(key=lambda it: ("A3C" in it) + 2 * ("CycleGAN" in it))
jobs, gaps, arrival = random.Random(2), random.Random(3), 0

with open("nodes.csv", "w") as nodes:
    print("sn,cpu_milli,memory_mib,gpu,model", file=nodes)
    for at in range(27):
        print("%s-%d,4000,4,4,%s" % (GPUS[at % 3], at, GPUS[at % 3]), file=nodes)

with open("pods.csv", "w") as pods:
    print("name,cpu_milli,memory_mib,num_gpu,gpu_milli,creation_time,deletion_time", *GPUS, sep=",", file=pods)
    for number in range(5001):
        jobs.random()  # The number of GPUs, which is 1 in this trace.
        seconds = 60 * 10 ** (jobs.uniform(3, 4) if jobs.random() >= 0.8 else jobs.uniform(1.5, 3))
        kind = jobs.choice(kinds)
        speeds = [steps[it][kind]["null"] / steps["v100"][kind]["null"] for it in GPUS]
        print(number, 1000, 1, 1, 1000, arrival, arrival + seconds, *speeds, sep=",", file=pods)
        arrival += gaps.expovariate(float(sys.argv[2]) / 3600)
