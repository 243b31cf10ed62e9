"""commands.md, from what `highwater` and its subcommands say to --help."""

import re
import subprocess
from typing import Any

from build_support.reference.markdown import code, header, table, text
from tests.harness.paths import load_script

help_text = load_script("packaging/help_text.py")

TOOLS_HEADING = "Apache Kafka tools"


def describe(program: str, words: tuple[str, ...], page: Any, inherited: list[Any]) -> list[str]:
    """A section for a command, and one for each of its subcommands. An option of the parent command is not repeated."""
    options = [entry for entry in page.entries if entry.name not in page.commands and "--help" not in entry.name]
    lines = [f"{'#' * (len(words) + 1)} highwater {' '.join(words)}", "", text(page.about), ""]
    if page.examples and not page.commands:
        lines += ["```", *page.examples, "```", ""]
    rows = []
    for option in options:
        name, _, excluded = option.name.partition(" Excludes: ")
        if option not in inherited:
            rows.append((code(name), text(option.text + (f" (not with {excluded})" if excluded else ""))))
    lines += table(("argument", "meaning"), rows)
    for command in page.commands:
        lines += describe(program, (*words, command), help_text.ask(program, *words, command), inherited + options)
    return lines


def page(program: str) -> list[str]:
    top = help_text.ask(program)
    commands = [entry for entry in top.entries if entry.name in top.commands]
    listed_tools = subprocess.check_output([program, "--help"], text=True).split(f"\n{TOOLS_HEADING}")[1].split("\n\n")[0]
    tools = [entry for entry in commands if entry.name in re.findall(r"(?m)^  (\S+)", listed_tools)]
    own = [entry for entry in commands if entry not in tools]
    lines = header("Commands", "The help of every `highwater` command. A subcommand also takes the options of its parent command.")
    lines += table(("command", "purpose"), ((f"[`{entry.name}`](#highwater-{entry.name})", text(entry.text)) for entry in own))
    for entry in own:
        lines += describe(program, (entry.name,), help_text.ask(program, entry.name), [])
    return [*lines, f"## {TOOLS_HEADING}", "", *table(("tool", "purpose"), ((code(f"kafka-{entry.name}"), text(entry.text)) for entry in tools))]
