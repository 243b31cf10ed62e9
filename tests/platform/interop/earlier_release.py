"""For upgrade tests whose steps depend on the release that they start from."""

import re
import subprocess

from tests.harness.releases import FIRST
from tests.harness.waiting import PATIENCE


def is_first_release(binary: str) -> bool:
    version = subprocess.run([binary, "--version"], capture_output=True, text=True, check=True, timeout=PATIENCE).stdout
    return re.findall(r"\d+\.\d+\.\d+", version)[0] == FIRST
