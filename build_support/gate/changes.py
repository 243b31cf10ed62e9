"""Which files the gate must check: those that differ from the newest commit that is known to have passed it.

That commit comes from the history, never from a file that a change could edit. If it cannot be told, every file counts as changed.
A move is no change. In C++, neither is an edit of includes, comments or white space, which a move causes in many other files.
"""

import io
import os
import re
import subprocess
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path

CHART = "packaging/helm/highwater/Chart.yaml"
RELEASE_VERSION = re.compile(rb"""(?m)^version:\s*(?:&\w+\s+)?["']?(\d+)\.(\d+)\.(\d+)(?![\w.+-])""")
CPP_SUFFIXES = (".cc", ".h")
CPP_TOKEN = re.compile(rb"""(
    "(?<=R")([^\s()"]*)\(.*?\)\2"        # a raw string
  | "(?:[^"\\\n]+|\\.)*+"
  | '(?:\\.[^'\n]*|[^'\\\n])'            # one character, so that the digit separator in 1'000 opens nothing
  | //[^\n]* | /\*.*?\*/
  | \#[ \t]*include[ \t]*["<][^">\n]*[">]
)""", re.VERBOSE | re.DOTALL)
NOLINT = re.compile(rb"NOLINT\w*(?:\([^)]*\))?")


@dataclass(frozen=True)
class Changes:
    base: str
    files: frozenset[Path]  # absolute; with deleted, uncommitted and untracked files
    moves: dict[Path, Path]  # from the old path to the new one, for files that moved unchanged


def git(root: Path, *arguments: str) -> list[str]:
    """The lines of the output, or none if the command fails."""
    done = subprocess.run(["git", "-c", "core.quotePath=off", *arguments], cwd=root, capture_output=True, text=True, check=False)
    return done.stdout.splitlines() if done.returncode == 0 else []


def git_entries(root: Path, command: str, *arguments: str) -> list[str]:
    """The entries of a listing such as that of ls-files. Raises if the command fails."""
    return os.fsdecode(subprocess.check_output(["git", command, "-z", *arguments], cwd=root)).split("\0")[:-1]


def blobs(root: Path, names: Iterable[str]) -> Iterator[bytes]:
    """The contents of git's objects, in order. A missing one is empty."""
    output = io.BytesIO(subprocess.check_output(["git", "cat-file", "--batch"], cwd=root, input="".join(f"{name}\n" for name in names).encode()))
    while header := output.readline():
        yield b"" if header.endswith(b" missing\n") else output.read(int(header.split()[2]) + 1)[:-1]


def last_release(root: Path, head: str) -> str | None:
    """The last commit before `head` that raised the version above all earlier ones, and that no later commit took back."""
    commits = git(root, "log", "--first-parent", "--reverse", "--format=%H", head, "--", CHART)
    charts = blobs(root, (f"{commit}:{CHART}" for commit in commits))
    versions = {commit: tuple(map(int, match.groups())) for commit, chart in zip(commits, charts) if (match := RELEASE_VERSION.search(chart))}
    history = list(versions.values())
    releases = [commit for index, (commit, version) in enumerate(versions.items())
                if index > 0 and commit != head and max(history[:index]) < version <= history[-1]]
    return releases[-1] if releases else None


def base_commit(root: Path) -> str | None:
    head = git(root, "rev-parse", "HEAD")
    # In a clone of the change itself, origin/main is HEAD and says nothing about what has passed.
    if (shared := git(root, "merge-base", "HEAD", "refs/remotes/origin/main")) and shared != head:
        return shared[0]
    if not head or git(root, "rev-parse", "--is-shallow-repository") != ["false"]:
        return None
    # `make test-full` passes before the version is raised. It has not seen what else the raising commit changes.
    release = last_release(root, head[0])
    return git(root, "rev-parse", f"{release}^")[0] if release else None


def cpp_code(source: bytes) -> bytes:
    """The source without includes, comments and white space. Literals and NOLINT directives stay."""
    parts = CPP_TOKEN.split(source)
    kept = []
    for code, token in zip(parts[::3], [*parts[1::3], b""]):
        kept.append(code.translate(None, b" \t\r\n"))
        kept += [token] if token.startswith((b'"', b"'")) else NOLINT.findall(token)
    return b"".join(kept)


def fingerprint(name: str, content: bytes) -> bytes:
    return sha256(cpp_code(content) if name.endswith(CPP_SUFFIXES) else content).digest()


def content_of(path: Path) -> bytes:
    """What git would store for the path."""
    if path.is_symlink():
        return os.fsencode(path.readlink())
    return path.read_bytes() if path.is_file() else b""


def pair_moves(gone: dict[str, bytes], added: dict[str, bytes]) -> dict[str, str]:
    """Pairs each old path with at most one new path of the same fingerprint. Among equal files, those that keep their name go first."""
    moves: dict[str, str] = {}
    for label in (os.path.basename, lambda name: os.path.splitext(name)[1] in CPP_SUFFIXES):
        origins, paired = defaultdict(list), set(moves.values())
        for old in sorted(gone.keys() - moves.keys()):
            origins[gone[old], label(old)].append(old)
        for new in sorted(added.keys() - paired):
            if candidates := origins[added[new], label(new)]:
                moves[candidates.pop(0)] = new
    return moves


def changes(root: Path) -> Changes | None:
    if (base := base_commit(root)) is None:
        return None
    names = {*git_entries(root, "diff", "--name-only", "--no-renames", base, "--"), *git_entries(root, "ls-files", "--others", "--exclude-standard")}
    entries = (entry.split("\t", 1) for entry in git_entries(root, "ls-tree", "-r", base))
    objects = {name: fields.split()[2] for fields, name in entries if name in names}
    before = {name: fingerprint(name, content) for name, content in zip(objects, blobs(root, objects.values()))}
    now = {name: fingerprint(name, content_of(root / name)) for name in names if os.path.lexists(root / name)}
    same = {name for name in now if name.endswith(CPP_SUFFIXES) and now[name] == before.get(name)}
    moves = pair_moves({name: before[name] for name in before.keys() - now.keys()}, {name: now[name] for name in now.keys() - before.keys()})
    changed = names - same - moves.keys() - set(moves.values())
    return Changes(base, frozenset(root / name for name in changed), {root / old: root / new for old, new in moves.items()})
