"""Balsa's policy interface for Python 3.8 and later. It needs only the standard library.

A policy does not import this module: its functions receive these objects. A program that learns a
policy imports `Environment`. Names are those of `scheduler/policy/queue_policy.ts`, in snake_case.
"""
import functools
import json
import math
import re
import sys

if sys.version_info < (3, 8):
    raise ImportError("Balsa needs Python 3.8 or later; python3 is %d.%d" % sys.version_info[:2])


class ClusterError(Exception):
    """An invalid call. It has changed nothing."""


@functools.lru_cache(maxsize=4096)
def _snake(name):
    return re.sub("[A-Z]", lambda it: "_" + it[0].lower(), name) if name.isalpha() else name


def _missing(kind, name, known):
    names = ", ".join(sorted(it for it in known if not it.startswith("_")))
    return AttributeError("%s has no attribute %s; it has %s" % (kind, name, names))


class Record:
    """An object with the members of a JSON object."""

    def __init__(self, members):
        self.__dict__ = {_snake(name): value for name, value in members.items()}

    def __getattr__(self, name):
        raise _missing("the object", name, self.__dict__)

    def __repr__(self):
        return repr(self.__dict__)


class Amounts(Record):
    """`cpu_milli`, `memory_bytes`, `gpu_milli`; other resources by name, as in a dict with default 0."""

    def __getitem__(self, name):
        return self.__dict__.get(name, 0)

    def __iter__(self):
        return iter(self.__dict__)

    def items(self):
        return self.__dict__.items()


def _unbounded(millis):
    return math.inf if millis is None else millis


def _progress(name):
    """A field that changes with the clock while its job runs."""

    def get(job):
        if job.state == "running" and job._at_millis != job._cluster.now_millis:
            job._cluster.running()
        return _unbounded(job._record[name])

    return property(get)


_JOB_FIELDS = frozenset(
    """id name tenant priority labels pods min_pods max_pods requests pod_requests arrival_millis
    start_millis estimate_millis duration_millis ran_millis done_millis remaining_millis state nodes
    gpus is_evictable""".split()
)


class Job:
    """A pod, or the pods of a gang. One object represents it until it ends."""

    ran_millis = _progress("ranMillis")
    done_millis = _progress("doneMillis")
    remaining_millis = _progress("remainingMillis")

    def __init__(self, cluster):
        self.__dict__["_cluster"] = cluster

    @functools.cached_property
    def requests(self):
        return Amounts(self._demands["requests"])

    @functools.cached_property
    def pod_requests(self):
        return Amounts(self._demands["podRequests"])

    def _update(self, record):
        own = self.__dict__
        own["_record"], own["_at_millis"] = record, self._cluster.now_millis
        own["state"], own["start_millis"] = record["state"], record["startMillis"]
        own["nodes"], own["gpus"] = record["nodes"], record["gpus"]
        if "name" not in record:
            return
        own["id"], own["name"], own["tenant"] = record["id"], record["name"], record["tenant"]
        own["priority"], own["labels"] = record["priority"], record["labels"]
        own["pods"], own["min_pods"] = record["pods"], record["minPods"]
        own["max_pods"] = record["maxPods"]
        own["_demands"] = record
        own.pop("requests", None)
        own.pop("pod_requests", None)
        own["arrival_millis"] = record["arrivalMillis"]
        own["estimate_millis"] = _unbounded(record["estimateMillis"])
        own["is_evictable"] = record["isEvictable"]
        if "durationMillis" in record:
            own["duration_millis"] = _unbounded(record["durationMillis"])

    def __setattr__(self, name, value):
        """A policy can add its own attributes. The scheduler would not see a change of a field."""
        if name in _JOB_FIELDS:
            raise AttributeError("%s of a job is read-only; use a method of the cluster, such as estimate" % name)
        self.__dict__[name] = value

    def __getattr__(self, name):
        if name == "duration_millis":
            raise AttributeError("duration_millis is visible only to a policy with oracle = True")
        raise _missing("a job", name, dir(self))

    def __hash__(self):
        # Unlike an address, it gives a set of jobs the same order in every run.
        return self.id

    def __lt__(self, other):
        return self.id < other.id

    def __repr__(self):
        return "<job %d %s, %s>" % (self.id, self.name, self.state)


def _id(call, job):
    if isinstance(job, Job):
        return job.id
    raise ClusterError("%s needs a job, not %r" % (call, job))


class Cluster:
    """The argument of `schedule`, and the observation of an `Environment`."""

    def __init__(self, exchange):
        self.now_millis, self.changes, self.capacity = 0, [], None
        self._exchange = exchange
        self._jobs = {}
        # Calls without a value, which are sent with the next one.
        self._deferred = []
        # Iterations that read ahead, by number: name, queue, and the count of jobs that they gave.
        self._ahead = {}
        self._iterations = 0
        # The ID of the first job of `fitting()` in a list, which can be empty; None = unknown.
        self._fitting = None

    def __getattr__(self, name):
        raise _missing("the cluster", name, dir(self))

    def _update(self, message):
        changes, self._fitting = message.get("changes"), message.get("fitting")
        if changes is not None:
            self.now_millis = message["nowMillis"]
            self._ahead.clear()
            for change in self.changes:
                if change.kind == "end":
                    del self._jobs[change.job.id]
            if "capacity" in message:
                self.capacity = Amounts(message["capacity"])
        for record in message.get("jobs", ()):
            if record["id"] not in self._jobs:
                self._jobs[record["id"]] = Job(self)
            self._jobs[record["id"]]._update(record)
        if changes is not None:
            self.changes = [self._change_of(it) for it in changes]

    def _change_of(self, change):
        record = Record.__new__(Record)
        record.kind, record.node = change["kind"], change.get("node")
        record.job = self._jobs.get(change.get("job"))
        return record

    def _node_of(self, node):
        jobs = [self._jobs[it] for it in node["jobs"]]
        amounts = {name: Amounts(node[name]) for name in ("capacity", "free")}
        return Record({**node, **amounts, "jobs": jobs})

    def _call(self, *call):
        calls, self._deferred = self._deferred + [call], []
        response = self._exchange({"calls": calls})
        if "error" in response:
            raise ClusterError(response["error"])
        return response["value"]

    def _list(self, *call):
        return [self._jobs[it] for it in self._call(*call)]

    def _flush(self):
        if self._deferred:
            self._call(*self._deferred.pop())

    def _before_action(self):
        """An action can change the jobs that follow, so iterations continue one job at a time."""
        self._fitting = None
        self._open_iterations()

    def _open_iterations(self):
        if self._ahead:
            self._deferred += [("open", number, *it) for number, it in self._ahead.items()]
            self._ahead.clear()

    def _act(self, name, job, *args):
        self._before_action()
        return self._call(name, _id(name, job), *args)

    def _iterate(self, name, queue, count):
        """`count`: the number of jobs to read ahead at first."""
        self._iterations += 1
        number, progress = self._iterations, [name, queue, 0]
        self._ahead[number] = progress
        try:
            if count == 0:
                if name == "fitting" and queue is None and self._fitting is not None:
                    if not self._fitting:
                        return
                    progress[2] = 1
                    yield self._jobs[self._fitting[0]]
                self._open_iterations()
            while number in self._ahead:
                jobs = self._list(name, queue, progress[2], count)
                for job in jobs:
                    progress[2] += 1
                    yield job
                    if number not in self._ahead:
                        break
                else:
                    if len(jobs) < count:
                        return
                count *= 8
            while name != "fitting" or queue is not None or self._fitting != []:
                job = self._jobs.get(self._call("next", number))
                if job is None:
                    return
                yield job
        finally:
            self._ahead.pop(number, None)

    def pending(self, queue=None):
        return self._iterate("pending", queue, 8)

    def contenders(self, queue=None):
        return self._iterate("contenders", queue, 8)

    def preemptors(self, queue=None):
        return self._iterate("preemptors", queue, 0)

    def fitting(self, queue=None):
        return self._iterate("fitting", queue, 0)

    def first(self, queue=None):
        return self._jobs.get(self._call("first", queue))

    def queues(self):
        return self._call("queues")

    def running(self):
        return self._list("running")

    def job(self, id):
        return self._jobs.get(self._call("job", id))

    def nodes(self):
        return [self._node_of(it) for it in self._call("nodes")]

    def node(self, name):
        return self._node_of(self._call("node", name))

    def usage(self, tenant=None):
        return Amounts(self._call("usage", tenant))

    def fits(self, job, nodes=None, gpus=None):
        return self._call("fits", _id("fits", job), nodes, gpus)

    def filter(self, job):
        return self._call("filter", _id("filter", job))

    def scores(self, job):
        return [Record(it) for it in self._call("scores", _id("scores", job))]

    def victims(self, job, candidates):
        ids = self._call("victims", _id("victims", job), [_id("victims", it) for it in candidates])
        return None if ids is None else [self._jobs[it] for it in ids]

    def start(self, job, pods=None):
        return self._act("start", job, pods)

    def start_fitting(self, queue=None):
        if queue is None and self._fitting == []:
            return []
        self._before_action()
        return self._list("startFitting", queue)

    def bind(self, job, nodes, gpus=None):
        self._act("bind", job, nodes, gpus)

    def evict(self, job):
        return self._act("evict", job)

    def migrate(self, job, nodes, gpus=None):
        return self._act("migrate", job, nodes, gpus)

    def resize(self, job, pods):
        return self._act("resize", job, pods)

    def reserve(self, job):
        reservation = self._act("reserve", job)
        return reservation and Record(reservation)

    def unreserve(self, job):
        self._before_action()
        self._deferred.append(("unreserve", _id("unreserve", job)))

    def hold(self, job):
        self._act("hold", job)

    def release(self, job):
        self._act("release", job)

    def rank(self, job, rank, queue=None):
        """It is sent with the next call, which raises its error."""
        self._before_action()
        self._deferred.append(("rank", _id("rank", job), rank, queue))

    def estimate(self, job, millis):
        self._act("estimate", job, millis)

    def wake(self, at_millis):
        self._call("wake", at_millis)

    def configure(self, job, settings):
        self._call("configure", _id("configure", job), settings)

    def reject(self, job):
        self._act("reject", job)

    def switch_off(self, node):
        self._before_action()
        self._call("switchOff", node)

    def switch_on(self, node):
        self._before_action()
        self._call("switchOn", node)


def _plain(value):
    """Converts the numbers and arrays of numpy, and other iterables. Other values become texts."""
    if hasattr(value, "tolist"):
        return value.tolist()
    return list(value) if hasattr(value, "__iter__") else repr(value)


def _spelled(value):
    """Replaces the numbers that JSON lacks."""
    if isinstance(value, float) and not math.isfinite(value):
        return {"$number": json.dumps(value)}
    if isinstance(value, dict):
        return {name: _spelled(it) for name, it in value.items()}
    if value is None or isinstance(value, (str, int, float)):
        return value
    return [_spelled(it) for it in value] if isinstance(value, list) else _spelled(_plain(value))


_encode = json.JSONEncoder(allow_nan=False, separators=(",", ":"), default=_plain).encode


_decode = json.JSONDecoder().raw_decode


def _parse(line):
    return _decode(line.decode())[0]


def _format(message):
    try:
        return _encode(message).encode() + b"\n"
    except ValueError:
        return _encode(_spelled(message)).encode() + b"\n"


class Environment:
    """Episodes of `balsa experiment env`, with Gymnasium's conventions.

    The observation is the `Cluster` at a moment at which something has changed. Its calls take
    effect immediately, as in a policy. The reward is minus the seconds that all pending and running
    jobs have spent since the last step.
    """

    def __init__(self, command):
        """`command`: such as ["balsa", "experiment", "env", "--trace", "jobs.swf"]."""
        # Policies start faster without them.
        import random
        import subprocess

        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._cluster = None
        self._seeds = random.Random()

    def reset(self, *, seed=None, options=None):
        """Returns observation and info. The info has the episode's "seed".

        Without a seed, it draws one from a generator that the last given seed has initialised, or
        else the system. `options`: "workload", "placement", "oracle".
        """
        if seed is None:
            seed = self._seeds.getrandbits(32)
        else:
            self._seeds.seed(int(seed))
        self._cluster = Cluster(self._exchange)
        self._checked({"reset": {**(options or {}), "seed": seed, "interface": "queue"}})
        return self._cluster, {"seed": seed}

    def step(self, action=None):
        """Starts the jobs of `action` that fit, in order, and advances to the next moment.

        Returns observation, reward, terminated, truncated and info. An episode is truncated if it
        ends with pending jobs. At its end, info has the "metrics".
        """
        if self._cluster is None:
            raise ClusterError("no episode is running; call reset")
        for job in action or ():
            self._cluster.start(job)
        self._cluster._flush()
        response = self._checked({"result": None})
        is_done, is_cut = response.get("done", False), response.get("truncated", False)
        info = {"metrics": response["metrics"]} if is_done else {}
        return self._cluster, response["reward"], is_done and not is_cut, is_cut, info

    def close(self):
        self._process.stdin.close()
        self._process.wait()
        self._process.stdout.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def _checked(self, message):
        response = self._exchange(message)
        if "error" in response:
            raise ClusterError(response["error"])
        return response

    def _exchange(self, message):
        self._process.stdin.write(_format(message))
        self._process.stdin.flush()
        line = self._process.stdout.readline()
        if not line:
            raise EOFError("the environment has exited with code %d" % self._process.wait())
        response = _parse(line)
        self._cluster._update(response)
        return response
