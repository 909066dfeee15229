"""The released path of `agents/lab/examples/agent.py`."""
import pathlib
import runpy

runpy.run_path(str(pathlib.Path(__file__).resolve().parents[2] / "lab/examples/agent.py"), run_name="__main__")
