"""Feeds seeded, out-of-order records to our TestDriver and to Apache's TopologyTestDriver, for each window and join.
After every record, both must have emitted the same keys, values and timestamps in the same order."""

import argparse
import difflib
import hashlib
import random
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.harness.paths import built_program

JAVA = Path(__file__).with_name("Scenarios.java")
CASES = [
    ("reduce", "updates"),
    *((name, variant) for name in ("tumbling", "hopping", "sliding", "session") for variant in ("updates", "final")),
    *((name, variant) for name in ("streams", "eager", "tables", "regroup") for variant in ("inner", "left", "outer")),
    *((name, variant) for name in ("lookup", "global", "foreign") for variant in ("inner", "left")),
]


def script(name, variant, seed):
    draw = random.Random(f"{name} {variant} {seed}")
    first = draw.randint(2, 20)
    second = first if name == "tumbling" else draw.randint(1, first if name == "hopping" else 20)
    grace = [0, 4, 30][seed % 3]
    yield f"case {name} {variant} {first} {second} {grace} seed={seed}\n"
    is_join, now, newest = variant not in ("updates", "final"), 0, 0
    for index in range(150):
        now += draw.choice([0, 1, 1, 2, 3, 5]) if draw.random() < 0.97 else 60
        key = "null" if draw.random() < 0.03 else draw.choice("abcd")
        value = "null" if is_join and draw.random() < 0.15 else draw.choice("abcdz") + str(index)
        late = draw.choice([0, 0, draw.randint(0, 8), draw.randint(0, 50)])
        side, time = draw.choice(["left", "right"]) if is_join else "left", max(0, now - late)
        reach = second if side == "left" else first
        # Apache emits such a record as unmatched at once, although its partner may still come within the grace period.
        if name == "streams" and variant in (side, "outer") and time + reach < newest <= time + reach + grace:
            time = newest - reach
        newest = max(newest, time)
        yield f"{side} {key} {value} {time}\n"


def run(command, text):
    return subprocess.run(command, input=text, stdout=subprocess.PIPE, text=True, check=True, timeout=1800).stdout


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", default=built_program("streams_scenarios"))
    parser.add_argument("--jars", required=True)
    parser.add_argument("--seeds", type=int, default=20)
    parser.add_argument("--cache", help="a directory that keeps Apache's output")
    options = parser.parse_args()
    text = "".join(line for case in CASES for seed in range(options.seeds) for line in script(*case, seed))
    with tempfile.TemporaryDirectory() as folder:
        saved = Path(options.cache or folder) / f"scenarios-{hashlib.sha256((text + JAVA.read_text()).encode()).hexdigest()[:16]}"
        if not saved.exists():
            saved.write_text(run(["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{options.jars}/*", JAVA, folder], text))
        theirs = saved.read_text()
    pairs = list(zip(theirs.split("case ")[1:], run([options.program], text).split("case ")[1:], strict=True))
    different = [(apache.splitlines(), ours.splitlines()) for apache, ours in pairs if apache != ours or "> " not in ours]
    for apache, ours in different:
        print("FAIL", apache[0], *list(difflib.unified_diff(apache, ours, lineterm=""))[2:14], sep="\n  ")
    print(f"{len(pairs) - len(different)} of {len(pairs)} runs of {len(CASES)} topologies are equal; {theirs.count('> ')} results")
    return 1 if different else 0


if __name__ == "__main__":
    sys.exit(main())
