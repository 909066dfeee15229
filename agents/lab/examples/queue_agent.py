"""An environment with fixed spaces, as libraries for reinforcement learning need, and an agent for it.

    balsa experiment env --print-python > balsa_policy.py
    python3 queue_agent.py balsa experiment env --nodes nodes.csv --pods pods.csv

As in DeepRM (Mao et al., HotNets 2016), the agent sees some pending jobs, and starts one or waits.
With the package gymnasium, `SlotEnv` is a `gymnasium.Env`; without it, it has the same methods.
"""
import itertools
import json
import math
import sys

from balsa_policy import Environment

try:
    import gymnasium
    import numpy
except ImportError:
    gymnasium = None

SLOTS = 10
FEATURES = 4


class SlotEnv(gymnasium.Env if gymnasium else object):
    """Action i starts the job in slot i; an empty slot, or SLOTS, waits for the next moment."""

    def __init__(self, command):
        self.environment = Environment(command)
        if gymnasium:
            self.action_space = gymnasium.spaces.Discrete(SLOTS + 1)
            self.observation_space = gymnasium.spaces.Box(0, 1, (SLOTS, FEATURES), numpy.float32)

    def reset(self, *, seed=None, options=None):
        if gymnasium:
            super().reset(seed=seed)
        self.cluster, info = self.environment.reset(seed=seed, options=options)
        return self.observe(), info

    def step(self, action):
        if action < len(self.slots):
            self.cluster.start(self.slots[action])
            return self.observe(), 0.0, False, False, {}
        _, reward, terminated, truncated, info = self.environment.step()
        return self.observe(terminated or truncated), float(reward), terminated, truncated, info

    def close(self):
        self.environment.close()

    def observe(self, is_over=False):
        """One row for each of the oldest jobs that fit: 1, shares of CPUs and GPUs, estimate."""
        self.slots = [] if is_over else list(itertools.islice(self.cluster.fitting(), SLOTS))
        capacity = self.cluster.capacity
        rows = [
            [
                1,
                job.requests.cpu_milli / max(1, capacity.cpu_milli),
                job.requests.gpu_milli / max(1, capacity.gpu_milli),
                min(1, math.log1p(job.estimate_millis) / 25),
            ]
            for job in self.slots
        ]
        rows += [[0] * FEATURES] * (SLOTS - len(rows))
        return numpy.array(rows, numpy.float32) if gymnasium else rows


def act(observation):
    """Starts the shortest job. Replace it with a model."""
    filled = [slot for slot in range(SLOTS) if observation[slot][0]]
    return min(filled, key=lambda slot: observation[slot][3], default=SLOTS)


def main():
    env = SlotEnv(sys.argv[1:])
    observation, info = env.reset(seed=42)
    total, terminated, truncated = 0, False, False
    while not (terminated or truncated):
        observation, reward, terminated, truncated, info = env.step(act(observation))
        total += reward
    print(json.dumps({"reward": total, "truncated": truncated, "metrics": info["metrics"]}))
    env.close()


if __name__ == "__main__":
    main()
