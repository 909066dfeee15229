"""Shortest job first: balsa simulate --policy sjf.py, or balsa up --policy sjf.py."""


def order(job):
    return job.estimate_millis
