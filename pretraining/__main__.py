"""Train a bundled network by its recipe and replace its weights: `python -m pretraining NAME`."""

import argparse
import os
from pathlib import Path

import torch
from safetensors.torch import save_file

from pretraining.corpus import build_corpus
from pretraining.layers.recipe import train_layers
from pretraining.online.recipes import CLOSED_LOOP
from pretraining.recipes import CORPUS_FRAMES, RECIPES
from stabilize.nets.weights import BUNDLED_FOLDER
from stabilize.training.job import TrainingJob
from stabilize.training.run import train_network

WORK = Path(__file__).resolve().parents[1] / "build" / "pretraining"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m pretraining", description=__doc__)
    parser.add_argument("name", choices=[*RECIPES, *CLOSED_LOOP, "layers"])
    parser.add_argument("--resume", action="store_true", help="continue an interrupted run")
    arguments = parser.parse_args()
    torch.set_num_threads(1)  # the result depends on the number of threads
    WORK.mkdir(parents=True, exist_ok=True)
    if (name := arguments.name) == "layers":
        target = train_layers(WORK / name, resume=arguments.resume)
    elif name in CLOSED_LOOP:
        if arguments.resume:
            parser.error(f"{name} cannot be resumed")
        target = CLOSED_LOOP[name](WORK)
    else:
        target = train_by_recipe(name, resume=arguments.resume)
    times = os.times()
    minutes = (times.user + times.system + times.children_user + times.children_system) / 60
    print(f"{target}: {target.stat().st_size / 1e3:.0f} kB, {minutes:.1f} CPU minutes")


def train_by_recipe(name: str, *, resume: bool) -> Path:
    """Train one of the RECIPES, and return the file of its weights."""
    recipe = RECIPES[name]
    if recipe.corpus:
        build_corpus(WORK / "corpus")
    options = {"frames": CORPUS_FRAMES, "device": "cpu", **recipe.options}
    options |= {"history": WORK / f"{name}.csv", "plot": WORK / f"{name}.html"}
    options |= {"resume": resume, "overwrite": True}
    print(f"training {name} for {recipe.steps} steps; the log is {options['history']}", flush=True)
    data = [WORK / "corpus"] if recipe.corpus else []
    task, result = train_network(TrainingJob(name, WORK / f"{name}.pth", data, recipe.steps, **options))

    dtype = torch.float16 if recipe.float16 else torch.float32
    tensors = {key: (one.to(dtype) if one.is_floating_point() else one) for key, one in result.weights.items()}
    target = BUNDLED_FOLDER / f"{name}.safetensors"
    target.parent.mkdir(exist_ok=True)
    save_file({key: one.contiguous() for key, one in tensors.items()}, target)
    print(f"validation {task.val_metric_name}:", ", ".join(f"{entry.held_out:.4g}" for entry in result.log))
    return target


if __name__ == "__main__":
    main()
