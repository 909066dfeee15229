"""The arguments of a workload model in Python, from the messages of `python_model.ts`."""
import math

from balsa_policy import Amounts, Record


def _job(job, **more):
    amounts = {name: Amounts(job[name]) for name in ("requests", "podRequests")}
    duration = math.inf if job["durationMillis"] is None else job["durationMillis"]
    return Record({**job, **amounts, "durationMillis": duration, **more})


def _node(node, **more):
    return Record({**node, "capacity": Amounts(node["capacity"]), **more})


def _speed(result):
    if not isinstance(result, dict):
        return result
    names = {"until_done_millis": "untilDoneMillis"}
    return {names.get(name, name): value for name, value in result.items()}


def speed(function, message):
    jobs = [_job(it) for it in message["jobs"]]
    nodes = [_node(it, jobs=[jobs[at] for at in it["jobs"]]) for it in message["nodes"]]
    placements = message["placements"]
    return [_speed(function(jobs[job], [nodes[at] for at in own])) for job, own in placements]


def metrics(functions, run):
    def intervals(job):
        return [Record({**it, "requests": Amounts(it["requests"])}) for it in job["intervals"]]

    jobs = [_job(it, intervals=intervals(it)) for it in run["jobs"]]
    nodes = {
        name: _node(node, intervals=[Record(it) for it in node["intervals"]])
        for name, node in run["nodes"].items()
    }
    record = Record({**run, "jobs": jobs, "nodes": nodes})
    return {name: function(record) for name, function in functions.items()}
