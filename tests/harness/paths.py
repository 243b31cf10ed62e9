"""Where the source tree and the built programs are.

HIGHWATER names the `highwater` binary. The `kafka-*` links and `highwater-services` are beside it. HIGHWATER_BUILD names the build
tree, whose `bin` has the test programs; by default it is the tree that holds the binary.
"""

import importlib.util
import os
import sys
from pathlib import Path
from types import ModuleType

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
FIXTURES = ROOT / "tests/fixtures"
APACHE = ROOT / "tests/harness/apache"
JARS_SCRIPT = APACHE / "jars.sh"

BINARY = os.path.abspath(os.environ.get("HIGHWATER") or ROOT / "build/release/bin/highwater")
BUILD = Path(os.path.abspath(os.environ.get("HIGHWATER_BUILD") or Path(BINARY).parent.parent))


def built_program(name: str) -> str:
    """A test or benchmark program."""
    return str(BUILD / "bin" / name)


def load_script(path: str) -> ModuleType:
    """Imports a build or packaging script, which is in no package, under its file name. `path` is relative to the root."""
    spec = importlib.util.spec_from_file_location(Path(path).stem, ROOT / path)
    assert spec is not None and spec.loader is not None, path
    module = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module
