"""`generate.py OUTPUT` builds the manual as a web site with MkDocs. The README is its home page, and each folder's README.md gives the
order and the titles of that folder's pages."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
SECTIONS = ("guide", "install", "tools", "cluster", "storage", "security", "migration", "services", "connect", "sql", "clients",
            "reference", "dev")
# A link that begins a table row or a list item.
INDEX_ENTRY = re.compile(r"(?m)^[|-] \[(.*?)\]\(([^)#]*\.md)\)")


def navigation_of(manual: Path, index: str) -> dict[str, list]:
    text = (manual / index).read_text(encoding="utf-8")
    entries: list = [index]
    for title, link in INDEX_ENTRY.findall(text):
        page = os.path.normpath(Path(index).parent / link)
        entries.append(navigation_of(manual, page) if page.endswith("README.md") else {title: page})
    return {text.splitlines()[0].removeprefix("# "): entries}


def to_python_markdown(text: str) -> str:
    """Unlike GitHub, Python-Markdown needs four spaces for the content of a list item, and a blank line between that and the next item.
    It also keeps the backslash of an escaped bar in a table's code."""
    lines: list[str] = []
    is_code = False
    item_indent = 0
    has_blocks = False
    for line in text.splitlines():
        if line.startswith("```"):
            is_code = not is_code
            item_indent = 0
        elif is_code or not line:
            pass
        elif item := re.match(r"- |\d+\. ", line):
            if has_blocks:
                lines.append("")
            item_indent, has_blocks = item.end(), False
        elif item_indent and line.startswith(" " * item_indent):
            has_blocks = has_blocks or not lines[-1]
            line = "    " + line[item_indent:]
        else:
            item_indent = 0
            if line.startswith("|"):
                line = re.sub(r"`[^`]*`", lambda code: code[0].replace(r"\|", "|"), line)
        lines.append(line)
    return "\n".join(lines) + "\n"


def build_site(output: Path) -> None:
    with tempfile.TemporaryDirectory() as work:
        manual = Path(work, "manual")
        subprocess.run([sys.executable, "-B", HERE.parents[1] / "packaging/manual.py", manual], check=True)
        for page in manual.rglob("*.md"):
            page.write_text(to_python_markdown(page.read_text(encoding="utf-8")), encoding="utf-8")
        shutil.copy(HERE / "site.css", manual)
        navigation = [{"Overview": "README.md"}, *(navigation_of(manual, f"{name}/README.md") for name in SECTIONS),
                      "CHANGELOG.md", {"Reporting a vulnerability": "SECURITY.md"}]
        config = Path(work, "mkdocs.yml")
        config.write_text(json.dumps({"INHERIT": str(HERE / "mkdocs.yml"), "docs_dir": str(manual), "nav": navigation}))
        # With --quiet, MkDocs would not count its warnings.
        subprocess.run(["mkdocs", "build", "--strict", "--config-file", config, "--site-dir", output], check=True)


if __name__ == "__main__":
    build_site(Path(sys.argv[1]).resolve())
