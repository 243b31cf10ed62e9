#!/usr/bin/env python3
"""Man pages from what the programs say to --help: `man_pages.py BIN FOLDER` writes one for highwater and one for each kafka-* in
BIN. A name with .sh is a link to the page of the name without."""

import os
import subprocess
import sys

import help_text

COMMON = r"""
.SH FILES
.TP
.I /etc/highwater/server.properties
The configuration of the service.
.TP
.I /var/lib/highwater
Its data.
.TP
.I /etc/highwater/COMMAND.properties
The configuration of the service highwater\-COMMAND, for console, registry, rest, connect, mirror\-maker and sql\-server.
.SH EXIT STATUS
0 after success and after a clean stop, 1 after an error, 78 when the configuration is wrong.
"""
# These names share the page of highwater.
SERVICE_NAMES = ("highwater-services", "schema-registry-start", "kafka-rest-start", "connect-", "ksql")
SERVERS = ("server-start", "server-stop", "storage")


def escape(text: str) -> str:
    text = text.replace("\\", "\\e").replace("-", "\\-")
    return "\\&" + text if text.startswith((".", "'")) else text


def sentence(text: str) -> str:
    return escape(text if not text or text.endswith((".", "!", ")")) else text + ".")


def entries(page: help_text.Help) -> list[str]:
    lines = []
    for entry in page.entries:
        if entry.name in page.commands:
            continue
        lines += [".TP", f".B {escape(entry.name)}", sentence(entry.text)]
    for example in page.examples:
        lines += [".PP", f"Example: {escape(example)}"]
    return lines


def commands_of(program: str, words: tuple[str, ...], commands: list[str]) -> list[str]:
    """A part for each command of a program, and for the commands of that."""
    lines = []
    for command in commands:
        path = (*words, command)
        page = help_text.ask(program, *path)
        lines += [f'.SS "{escape(" ".join((os.path.basename(program), *path)))}"', sentence(page.about), *entries(page)]
        lines += commands_of(program, path, page.commands)
    return lines


def page_of(program: str, version: str) -> str:
    name = os.path.basename(program)
    page = help_text.ask(program)
    about = page.about or "Apache Kafka's script of this name, for Highwater"
    about = about.removeprefix("Highwater: ").split(". ")[0].rstrip(".")
    lines = [f'.TH {name.upper()} 1 "" "Highwater {version}"', ".SH NAME", f"{escape(name)} \\- {escape(about)}", ".SH SYNOPSIS"]
    for usage in page.synopsis or [f"{name} [OPTION]..."]:
        lines += [".B " + escape(name), escape(usage.removeprefix(name).removeprefix(".sh").removeprefix("highwater storage").strip()), ".br"]
    lines += [".SH DESCRIPTION", sentence(page.about)]
    if name != "highwater":
        is_confluents = name.startswith(("kafka-avro-", "kafka-protobuf-", "kafka-json-schema-", "kafka-rest-"))
        original = "Confluent's tool of this name" if is_confluents else "the tool of Apache Kafka 4.4"
        lines += [".PP", f"{escape(name)} is one of the names of", ".BR highwater (1),",
                  f"with the options, the output and the exit status of {original}."]
    lines += [".SH OPTIONS", *entries(page)]
    others = [entry for entry in page.entries
              if name == "highwater" and os.path.exists(os.path.join(os.path.dirname(program), f"kafka-{entry.name}"))]
    if commands := [command for command in page.commands if command not in [other.name for other in others]]:
        lines += [".SH COMMANDS", *commands_of(program, (), commands)]
    if others:
        lines += [".SH TOOLS", "These have their own names and manual pages:"]
    for other in others:
        lines += [".TP", f".BR {escape(f'kafka-{other.name}')} (1)", sentence(other.text)]
    text = "\n".join(lines) + "\n"
    if name == "highwater" or name.removeprefix("kafka-") in SERVERS:
        text += COMMON.lstrip()
    return text + ".SH SEE ALSO\n" + (".BR kafka\\-topics (1)\n" if name == "highwater" else ".BR highwater (1)\n")


def main() -> int:
    programs, folder = sys.argv[1:3]
    os.makedirs(folder, exist_ok=True)
    said = subprocess.run([os.path.join(programs, "highwater"), "--version"], capture_output=True, text=True, check=True)
    version = said.stdout.split()[1]
    for name in sorted(os.listdir(programs)):
        if name != "highwater" and not name.startswith(("kafka-", *SERVICE_NAMES)):
            continue
        path = os.path.join(folder, f"{name}.1")
        if name.endswith(".sh") or name.startswith(SERVICE_NAMES):
            if os.path.lexists(path):
                os.remove(path)
            os.symlink("highwater.1" if name.startswith(SERVICE_NAMES) else f"{name.removesuffix('.sh')}.1", path)
        else:
            with open(path, "w", encoding="utf-8") as page:
                page.write(page_of(os.path.join(programs, name), version))
    return 0


if __name__ == "__main__":
    sys.exit(main())
