"""make_tables.py CHECKOUT GPUS: writes nodes.csv and jobs.csv from a clone of pkusys/ElasticFlow."""
import csv
import math
import sys

source, gpus = sys.argv[1] + "/ElasticFlow", int(sys.argv[2])


def rates_of(job):
    """Iterations per second, by the number of GPUs."""
    with open(f"{source}/scheduler/throughputs_A100/{job['model_name']}.csv") as file:
        row = next(it for it in csv.DictReader(file) if it["global_batch_size"] == job["batch_size"])
    return {int(size): float(rate) for size, rate in row.items() if size.isdigit() and rate}


with open("nodes.csv", "w") as nodes:
    print("sn,cpu_milli,memory_mib,gpu,model", file=nodes)
    for at in range(gpus // 8):
        print(f"node-{at},64000,262144,8,A100", file=nodes)

with open(f"{source}/traces_for_ElasticFlow/philly_103959.csv") as trace, open("jobs.csv", "w") as jobs:
    print("name,arrival,duration,gpus,pods,min_pods,max_pods,resize_cost,deadline,speeds", file=jobs)
    for job in csv.DictReader(trace):
        rates, size = rates_of(job), int(job["num_gpu"])
        duration = int(job["iteration"]) / rates[size]
        speeds = "|".join(str(rates[it] / rates[size]) for it in sorted(rates))
        # The authors' estimate for a job that keeps one of its GPUs, here by its requested size.
        cost = (7 if gpus >= 256 else 2) + 2 * (math.log2(size) + 1)
        cells = [job["job_id"], job["submit_time"], duration, size, size, 1, max(rates), cost]
        print(*cells, job["ddl"], speeds, sep=",", file=jobs)
