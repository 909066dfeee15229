"""The twin of every_call.ts."""
import math

state = 1
kept = []


def mix(*values):
    global state
    for value in values:
        if isinstance(value, str):
            value = len(value) + ord(value[-1:] or " ")
        value = 7 if value is None or value == math.inf else math.floor(value)
        state = (state * 31 + value % 1000003) % 1000003


def draw(count):
    mix(17)
    return state % count


def see(job):
    mix(job.id, job.name, job.tenant, job.priority, job.pods, job.min_pods, job.state)
    mix(job.requests.cpu_milli, job.pod_requests["gpu_milli"], job.requests["example.com/none"])
    mix(job.arrival_millis, job.estimate_millis, job.start_millis, job.is_evictable)
    mix(job.ran_millis, job.done_millis, job.remaining_millis, *job.nodes, *sum(job.gpus, []))


def order(job):
    see(job)
    return [draw(3), job.remaining_millis]


def queue(job):
    return job.tenant


def treat(cluster, job):
    see(job)
    choice = draw(12)
    if choice == 0:
        cluster.estimate(job, float("inf") if job.id % 3 == 0 else 1000 * job.id)
        cluster.hold(job)
        kept.append(job)
    elif choice == 1:
        reservation = cluster.reserve(job)
        mix(*([reservation.start_millis, *reservation.nodes] if reservation else []))
        cluster.unreserve(job)
    elif choice == 2:
        for victim in cluster.victims(job, cluster.running()[-2:]) or []:
            cluster.evict(victim)
            see(victim)
        mix(cluster.start(job))
    elif choice == 3:
        for it in cluster.scores(job):
            mix(it.node, it.score)
            if job.state == "pending" and cluster.fits(job, it.node):
                cluster.bind(job, it.node)
    elif choice == 4:
        mix(cluster.start(job, job.min_pods))
    elif choice == 5 and job.id % 2:
        cluster.rank(job, -math.inf, "front")


def schedule(cluster):
    mix(cluster.now_millis, cluster.capacity.cpu_milli, cluster.usage("a").gpu_milli)
    for change in cluster.changes:
        mix(change.kind)
        if change.job:
            see(change.job)
    while kept:
        job = kept.pop()
        see(job)
        if job.state == "held":
            cluster.release(job)
    for job in [cluster.pending, cluster.contenders, cluster.preemptors, cluster.fitting][draw(4)]():
        if draw(4) == 0:
            treat(cluster, job)
    for name in cluster.queues():
        mix(name, getattr(cluster.first(name), "id", None))
    for node in cluster.nodes():
        mix(node.name, node.free.cpu_milli, *node.free_gpu_milli, len(cluster.node(node.name).jobs))
        for job in node.jobs:
            see(job)
    for job in cluster.running()[:1]:
        mix(cluster.job(job.id) is job, cluster.resize(job, job.min_pods + draw(job.pods - job.min_pods + 1)))
        names = cluster.filter(job)
        try:
            cluster.migrate(job, names[-1] if names and draw(2) else "n0")
        except Exception as error:
            mix(str(error))
    for job in cluster.start_fitting():
        see(job)
        kept.append(job)
    if cluster.running() and draw(5) == 0:
        cluster.wake(cluster.now_millis + 1500)
    print(state)
