"""DuckDB for the tour."""

import shutil
import subprocess
from pathlib import Path

from tests.harness.paths import ROOT


def duckdb_folder():
    """DuckDB's program is downloaded once, unless it is installed. None if that fails."""
    if program := shutil.which("duckdb"):
        return Path(program).parent
    fetch = "from tests.harness import downloads; print(downloads.installed('duckdb-cli'))"
    # The user's Python, since the one that runs the tests may lack pip.
    done = subprocess.run(["timeout", "120", "python3", "-Bc", fetch], cwd=ROOT, capture_output=True, text=True, check=False)
    return None if done.returncode else Path(done.stdout.splitlines()[-1], "duckdb_cli")
