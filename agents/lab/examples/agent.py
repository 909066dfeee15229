"""An agent for `balsa experiment env` that needs only Python's standard library.

    python3 agent.py balsa experiment env --nodes nodes.csv --pods pods.csv --demand 130

It puts each pod on the feasible node with the least free GPU capacity, and prints one line of JSON
per episode. Replace `BestFit` with a model.
"""
import json
import subprocess
import sys
import time


class Environment:
    def __init__(self, command):
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def reset(self, seed):
        return self.send(b'{"reset":{"seed":%d}}\n' % seed)

    def step(self, node):
        return self.send(b'{"node":%d}\n' % node)

    def send(self, line):
        self.process.stdin.write(line)
        self.process.stdin.flush()
        response = self.process.stdout.readline()
        if not response:
            sys.exit(self.process.wait() or 1)
        observation = json.loads(response.decode())
        if "error" in observation:
            raise ValueError(observation["error"])
        return observation

    def close(self):
        self.process.stdin.close()
        self.process.wait()


class BestFit:
    """Keeps the nodes in sets of bits, by their free GPU capacity in quarters of a GPU."""

    def __init__(self):
        self.levels = []
        self.level_of = {}

    def act(self, observation):
        for node in observation["nodes"]:  # only those that changed
            index, level = node["index"], sum(node["freeGpuMilli"]) // 250
            if index in self.level_of:
                self.levels[self.level_of[index]] ^= 1 << index
            self.levels += [0] * (level + 1 - len(self.levels))
            self.levels[level] |= 1 << index
            self.level_of[index] = level
        feasible = int(observation["feasible"], 16)
        for nodes in self.levels:
            if nodes & feasible:
                return (nodes & feasible).bit_length() - 1


def main():
    environment = Environment(sys.argv[1:])
    for seed in range(42, 47):
        agent, steps = BestFit(), 0
        observation = environment.reset(seed)
        reward = observation["reward"]
        started = time.perf_counter()
        while not observation["done"]:
            observation = environment.step(agent.act(observation))
            reward += observation["reward"]
            steps += 1
        speed = round(steps / (time.perf_counter() - started))
        summary = {"seed": seed, "steps": steps, "stepsPerSecond": speed, "reward": reward}
        print(json.dumps({**summary, "metrics": observation["metrics"]}))
    environment.close()


if __name__ == "__main__":
    main()
