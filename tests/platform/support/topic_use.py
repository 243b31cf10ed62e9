"""Runs commands that ask the services for the users of a topic."""

import os
import subprocess

from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE


def run(platform, *words, config=None, **options):
    config = config or platform.client_file
    environment = {name: value for name, value in os.environ.items() if not name.endswith("_URL")}
    return subprocess.run([BINARY, *words, "-b", platform.bootstrap, *(["--command-config", config] if config else [])], text=True,
                          timeout=PATIENCE, env=environment, **(options or {"capture_output": True, "stdin": subprocess.DEVNULL}))
