"""tidy: the linter of this tree. `python3 -m build_support.tidy.tidy [ROOT [FILE...]]` prints what breaks a rule, by default in every tracked or new file.

Exit status 1 when something does. The rules are in rules.py, the terms in docs/dev/words.md, the numbered rules in docs/dev/rules.md.
"""

import os
import re
import subprocess
import sys

from build_support.tidy import rules
from build_support.tidy import source as source_file
from build_support.tidy.error_text import error_text

READ = (".h", ".cc", ".inc", ".py", ".sh", ".java", ".md", ".txt", ".cmake", ".schema", ".scn", ".yml", ".yaml", ".ts", ".tsx")
SKIPPED = ("golden/", "tests/fixtures/", "build_support/tidy/fixtures/", "corpus/")


def tracked(root):
    listed = subprocess.run(["git", "-C", root, "ls-files", "-co", "--exclude-standard"], check=True, capture_output=True, text=True)
    return [path for path in listed.stdout.split("\n") if path and os.path.isfile(os.path.join(root, path))]


def load_tree(root, paths):
    sources = []
    for path in paths:
        if path.startswith(SKIPPED) or not path.endswith(READ):
            continue
        with open(os.path.join(root, path), encoding="utf-8", errors="replace") as file:
            sources.append(source_file.load(path, file.read()))
    return sources


class SystemHeaders:
    """The system headers that a file reaches through its own includes and those of our headers."""

    def __init__(self, by_path):
        self.by_path = by_path
        self.known = {}

    def __call__(self, path):
        if path not in self.known:
            self.known[path] = set()  # ends a circle
            source = self.by_path[path]
            reached = {header for _, header in source.system_includes()}
            public = [(0, header) for header in reached if header.startswith("highwater/")]
            for _, included in [*source.includes(), *public]:
                for folder in ("src", "include", "sim", "", os.path.dirname(path)):
                    candidate = os.path.normpath(os.path.join(folder, included))
                    if candidate in self.by_path:
                        reached |= self(candidate)
                        break
            self.known[path] = reached
        return self.known[path]


def read_words(text):
    """Rows `| word | meaning | not |` of docs/dev/words.md: each word in the last column, in backticks, is banned from code."""
    forbidden = {}
    for line in text.split("\n"):
        cells = [cell.strip() for cell in line.strip().strip("|").split("|")]
        if len(cells) < 3 or cells[0].startswith("-"):
            continue
        for wrong in re.findall(r"`([^`]+)`", cells[-1]):
            forbidden[wrong] = cells[0].strip("`")
    return forbidden


def read_rule_numbers(text):
    return set(re.findall(r"^\| ([A-Z]\d+) \|", text, re.MULTILINE))


def read(root, path):
    try:
        with open(os.path.join(root, path), encoding="utf-8") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def check(root, paths, only=()):
    sources = load_tree(root, paths)
    by_path = {one.path: one for one in sources}
    system_headers = SystemHeaders(by_path)
    forbidden = read_words(read(root, "docs/dev/words.md"))
    known_rules = read_rule_numbers(read(root, "docs/dev/rules.md"))
    findings = []
    for one in sources:
        if only and one.path not in only:
            continue
        findings += rules.includes(one, system_headers)
        findings += rules.words(one, forbidden)
        findings += rules.rule_numbers(one, known_rules)
        findings += rules.unordered_iteration(one, by_path)
        findings += rules.links(one, lambda path: os.path.exists(os.path.join(root, path)))
        for rule in (rules.outside_world, rules.sleeping, rules.coroutine_shape, rules.headers, rules.errors_are_values,
                     rules.version_numbers, rules.sql_rules, rules.silent_default, rules.names, rules.unfinished, rules.this_tree_alone,
                     error_text):
            findings += rule(one)
    return sources, findings


def main():
    root = sys.argv[1] if len(sys.argv) > 1 else "."
    sources, findings = check(root, tracked(root), set(sys.argv[2:]))
    for finding in sorted(findings, key=lambda f: (f.path, f.line)):
        print(f"{finding.path}:{finding.line}: {finding.rule}: {finding.text}")
    print(f"tidy: {len(sources)} files read, {len(findings)} findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
