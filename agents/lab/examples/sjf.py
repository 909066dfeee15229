"""Shortest job first, within each priority: balsa simulate --policy sjf.py."""


def order(job):
    return -job.priority, job.estimate_millis
