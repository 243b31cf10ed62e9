"""Every command line of the README runs: `readme_test.py ROOT`.

`make run` is started for real and left running while the other lines run against it; `make test` is what this test is
part of, so it is only required that the change gate calls it. `make image-test` runs the lines for the image.
"""

import os
import re
import shutil
import signal
import subprocess
import sys

from tests.harness.servers import wait_for_port

LINE_SECONDS = 240


def shell_lines(text):
    for block in re.findall(r"```sh\n(.*?)```", text, re.S):
        for line in block.split("\n"):
            if line.strip():
                yield line.strip()


def run_lines(root, lines, started):
    for line in lines:
        if line == "make test":
            with open(os.path.join(root, ".ci", "run"), encoding="utf-8") as gate:
                assert re.search(r"(?m)^make (--\S+ )*test\b", gate.read()), "the change gate does not call make test"
        elif line == "make image" or line.startswith("docker "):
            with open(os.path.join(root, "docs", "install", "containers.md"), encoding="utf-8") as page:
                assert line in page.read().splitlines(), f"{line}\nis not on the page that make image-test runs"
        elif line == "make run":
            process = subprocess.Popen(["make", "run"], cwd=root, start_new_session=True, stdin=subprocess.DEVNULL)
            started.append(process)
            wait_for_port(9092, process, LINE_SECONDS)
        else:
            done = subprocess.run(["bash", "-c", "set -o pipefail; " + line], cwd=root, timeout=LINE_SECONDS, capture_output=True, text=True)
            assert done.returncode == 0, f"{line}\nstatus {done.returncode}: {done.stderr[-500:]}"
            if "-t first -o beginning" in line:
                assert "hello:water" in done.stdout, f"{line}\nprinted {done.stdout!r}"
            if "-G readers" in line:
                assert "water" in done.stdout, f"{line}\nprinted {done.stdout!r}"
        print(f"ok   {line}")


def main():
    root = os.path.abspath(sys.argv[1])
    with open(os.path.join(root, "README.md"), encoding="utf-8") as readme:
        lines = list(shell_lines(readme.read()))
    data = os.path.join(root, "highwater-data")
    if os.path.exists(data) or os.path.exists(data + "-services"):
        print("NOT RUN: ./highwater-data holds somebody's records; move it away to run this test")
        return 0
    started = []
    try:
        run_lines(root, lines, started)
    finally:
        for process in started:
            os.killpg(process.pid, signal.SIGINT)
            process.wait(LINE_SECONDS)
            shutil.rmtree(data, ignore_errors=True)
            shutil.rmtree(data + "-services", ignore_errors=True)
    print(f"{len(lines)} passed, 0 failed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
