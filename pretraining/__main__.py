"""Train a bundled network by its recipe and replace its weights: `python -m pretraining NAME`."""

import argparse
import time
from pathlib import Path

import torch
from safetensors.torch import save_file

from pretraining.corpus import build_corpus
from pretraining.online.recipes import CLOSED_LOOP
from pretraining.recipes import CORPUS_FRAMES, RECIPES
from stabilize.nets.weights import BUNDLED_FOLDER
from stabilize.training.job import TrainingJob
from stabilize.training.run import train_network

WORK = Path(__file__).resolve().parents[1] / "build" / "pretraining"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m pretraining", description=__doc__)
    parser.add_argument("name", choices=[*RECIPES, *CLOSED_LOOP])
    parser.add_argument("--resume", action="store_true", help="continue an interrupted run")
    arguments = parser.parse_args()
    torch.set_num_threads(1)  # the result depends on the number of threads
    WORK.mkdir(parents=True, exist_ok=True)
    if (name := arguments.name) in CLOSED_LOOP:
        if arguments.resume:
            parser.error(f"{name} cannot be resumed")
        target = CLOSED_LOOP[name](WORK)
        print(f"{target}: {target.stat().st_size / 1e3:.0f} kB, {time.process_time() / 60:.1f} CPU minutes")
        return
    recipe = RECIPES[name]
    if recipe.corpus:
        build_corpus(WORK / "corpus")
    options = {"frames": CORPUS_FRAMES, "device": "cpu", **recipe.options}
    options |= {"history": WORK / f"{name}.csv", "plot": WORK / f"{name}.html"}
    options |= {"resume": arguments.resume, "overwrite": True}
    print(f"training {name} for {recipe.steps} steps; the log is {options['history']}", flush=True)
    data = [WORK / "corpus"] if recipe.corpus else []
    task, result = train_network(TrainingJob(name, WORK / f"{name}.pth", data, recipe.steps, **options))

    dtype = torch.float16 if recipe.float16 else torch.float32
    tensors = {key: (one.to(dtype) if one.is_floating_point() else one) for key, one in result.weights.items()}
    target = BUNDLED_FOLDER / f"{name}.safetensors"
    target.parent.mkdir(exist_ok=True)
    save_file({key: one.contiguous() for key, one in tensors.items()}, target)
    print(f"validation {task.val_metric_name}:", ", ".join(f"{entry.held_out:.4g}" for entry in result.log))
    print(f"{target}: {target.stat().st_size / 1e3:.0f} kB, {time.process_time() / 60:.1f} CPU minutes")


if __name__ == "__main__":
    main()
