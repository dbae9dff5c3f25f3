"""Compare the peak memory of a short and a long clip. Arguments after `--` go to `stabilize run`."""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Sequence
from datetime import date
from pathlib import Path

from ..arguments import make_parser, split_options
from ..peers import CLIPS, FFMPEG, WORK, Encoder, PeerError, call, cost, fingerprint, machine, our_command, unfinished

RATIO_MAX = 1.05  # peak of the longer clip over that of the shorter one
FAST = Encoder("ultrafast", 30)


def looped(clip: str, minutes: float, height: int) -> Path:
    """A shared clip, scaled and repeated."""
    files = sorted(CLIPS.glob(f"{clip}.*"))
    if not files:
        raise PeerError(f"no clip {clip!r} in {CLIPS}")
    once = WORK / f"loop-{clip}-{fingerprint(files[0], height)}.mp4"
    encode = ("-vf", f"scale=-2:{height}", "-c:v", "libx264", "-preset", "veryfast", "-crf", "23", "-an")
    if not once.exists():
        with unfinished(once) as part:
            call([*FFMPEG, "-i", str(files[0]), *encode, str(part)])
    return repeated(once, minutes)


def repeated(once: Path, minutes: float) -> Path:
    """A video copied packet by packet up to a duration."""
    target = once.with_stem(f"{once.stem}-{minutes:g}min")
    if not target.exists():
        length = ("-t", str(60 * minutes))
        with unfinished(target) as part:
            call([*FFMPEG, "-stream_loop", "-1", "-i", str(once), *length, "-c", "copy", str(part)])
    return target


def _parser() -> argparse.ArgumentParser:
    parser = make_parser("speed.memory", __doc__)
    parser.add_argument("--clip", default="hippo", help="stem in ../shared/data/clips (default: %(default)s)")
    parser.add_argument("--height", type=int, default=360, help="frame height in px (default: %(default)s)")
    parser.add_argument("--minutes", nargs=2, type=float, default=[2, 20], help="durations (default: %(default)s)")
    parser.add_argument(
        "--json", type=Path, default=WORK / "memory.json", help="file for the results (default: %(default)s)"
    )
    return parser


def main(arguments: Sequence[str]) -> int:
    """Exit code 0: the ratio is within the limit; 1: it is not."""
    own_arguments, options = split_options(arguments)
    args = _parser().parse_args(own_arguments)
    WORK.mkdir(exist_ok=True)
    target = WORK / "memory-ours.mp4"
    peaks = []
    for minutes in args.minutes:
        source = looped(args.clip, minutes, args.height)
        took = cost(our_command(source, target, FAST, options))
        peaks.append(took.peak_mb)
        print(f"{minutes:g} min at {args.height} rows: peak {peaks[-1]:.0f} MB, {took.processor_s:.0f} s of CPU time")
    ratio = peaks[1] / peaks[0]
    print(f"{'pass' if ratio <= RATIO_MAX else 'FAIL'}  ratio {ratio:.3f} (at most {RATIO_MAX})")
    record = {"date": date.today().isoformat(), "machine": machine(), "height": args.height, "options": options}
    args.json.write_text(
        json.dumps(record | {"minutes": args.minutes, "peak_mb": peaks, "ratio": ratio}, indent=1) + "\n"
    )
    return 0 if ratio <= RATIO_MAX else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
