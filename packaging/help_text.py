"""Reads what a program says to --help. Three layouts: the table of options that Kafka's older tools print, argparse's, and that
of highwater itself. Man pages are made of it, so that they say what the program says."""

import re
import subprocess
from dataclasses import dataclass, field


@dataclass
class Entry:
    name: str  # as "--topic <String: name>"
    text: str


@dataclass
class Help:
    synopsis: list[str] = field(default_factory=list)
    about: str = ""
    entries: list[Entry] = field(default_factory=list)
    commands: list[str] = field(default_factory=list)  # words that have a help of their own
    examples: list[str] = field(default_factory=list)


def ask(program: str, *words: str) -> Help:
    done = subprocess.run([program, *words, "--help"], capture_output=True, text=True, timeout=60, check=False)
    found = read(done.stdout or done.stderr)
    if not found.about and not found.entries:
        raise ValueError(f"{program} {' '.join(words)} --help says nothing that can be read: {done.stdout!r} {done.stderr!r}")
    return found


def read(text: str) -> Help:
    lines = text.rstrip().split("\n")
    if any(line.startswith("Option ") for line in lines):
        return read_table(lines)
    if lines[0].startswith("usage: "):
        return read_argparse(lines)
    return read_sections(lines)


def read_table(lines: list[str]) -> Help:
    head = next(number for number, line in enumerate(lines) if line.startswith("Option "))
    column = lines[head].index("Description")
    found = Help()
    for line in lines[:head]:
        if line.startswith("USAGE: "):
            found.synopsis.append(line.removeprefix("USAGE: ").removeprefix("./"))
        else:
            found.about = join(found.about, line)
    for line in lines[head + 2:]:
        if line.startswith("-"):
            found.entries.append(Entry("", ""))
        entry = found.entries[-1]
        entry.name, entry.text = join(entry.name, line[:column]), join(entry.text, line[column:])
    return found


def read_argparse(lines: list[str]) -> Help:
    found = Help()
    parts = "\n".join(lines).split("\n\n")
    usage = parts[0].removeprefix("usage: ")
    found.synopsis.append(" ".join(usage.split()))
    found.about = " ".join(parts[1].split()) if len(parts) > 1 else ""
    for line in "\n".join(parts[2:]).split("\n"):
        if line.startswith("Example: "):
            found.examples.append(line.removeprefix("Example: "))
        elif re.match(r"  \S", line):
            found.entries.append(Entry(line.strip(), ""))
        elif line.strip():
            found.entries[-1].text = join(found.entries[-1].text, line)
    if among := re.search(r"\{([^}]+)\} \.\.\.", usage):
        found.commands = among[1].split(",")
    return found


def read_sections(lines: list[str]) -> Help:
    found = Help()
    section = ""
    for line in lines:
        if line.lower().startswith("usage: "):
            found.synopsis.append(line[len("usage: "):])
        elif re.fullmatch(r"[A-Z]\S*( \S+)*:", line):
            section = line
        elif not section:
            found.about = join(found.about, line)
        elif row := re.fullmatch(r"  (\S+(?: \S+)*)(?:  +(.*))?", line):
            found.entries.append(Entry(row[1], row[2] or ""))
            if not row[1].startswith("-") and section != "Positionals:":
                found.commands.append(row[1])
        elif line.strip():
            found.entries[-1].text = join(found.entries[-1].text, line)
    return found


def join(before: str, after: str) -> str:
    return f"{before} {after.strip()}".strip()
