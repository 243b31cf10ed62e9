"""manual.py [--archive | --site] OUTPUT: copies the manual and the TOP_PAGES, with links that work there. Those lie beside the manual's
pages, or with --archive above the folder docs. A link into the source tree becomes its path. --site leaves out the FORWARDED_PAGES."""

import os
import re
import shutil
import sys
from pathlib import Path

TREE = Path(__file__).resolve().parents[1]
TOP_PAGES = [TREE / name for name in ("README.md", "CHANGELOG.md", "SECURITY.md")]
# Installed configuration files and released messages name these without their folder. An upgrade keeps those files.
FORWARDED_PAGES = ("cluster/monitoring.md", "connect/connect.md", "install/kubernetes.md", "migration/mirror-maker.md", "security/security.md",
                   "services/registry.md", "services/rest.md", "services/services.md", "sql/sql-server.md", "sql/sql-testing.md",
                   "storage/recovery.md", "tools/console.md")
# Code comes first, so that a lambda in it is not taken for a link.
LINK = re.compile(r"(?ms)^```.*?^```|`[^`\n]*`|!?\[(?P<text>(?:`[^`\n]*`|[^\]\[])*)\]\((?P<path>[^)#\s]*)(?P<anchor>#[^)\s]*)?\)")


def copy_manual(output: Path, is_archive: bool) -> None:
    def place_of(source: Path) -> Path | None:
        if source.is_relative_to(TREE / "docs"):
            return output / source.relative_to(TREE if is_archive else TREE / "docs")
        return output / source.name if source in TOP_PAGES else None

    def relink(page: Path, folder: Path, link: re.Match[str]) -> str:
        if not link["path"] or ":" in link["path"]:
            return link[0]
        target = Path(os.path.normpath(page.parent / link["path"]))
        if place := place_of(target):
            return f"{link[0][:link.start('path') - link.start()]}{os.path.relpath(place, folder)}{link['anchor'] or ''})"
        return f"{link['text']} (`{target.relative_to(TREE)}` in the source tree)"

    for source in [*TOP_PAGES, *(path for path in (TREE / "docs").rglob("*") if path.is_file())]:
        copy = place_of(source)
        assert copy
        copy.parent.mkdir(parents=True, exist_ok=True)
        if source.suffix == ".md":
            copy.write_text(LINK.sub(lambda link: relink(source, copy.parent, link), source.read_text(encoding="utf-8")), encoding="utf-8")
        else:
            shutil.copyfile(source, copy)


def write_forwarding_pages(manual: Path) -> None:
    for page in FORWARDED_PAGES:
        (manual / Path(page).name).write_text(f"This page is at [{page}]({page}).\n", encoding="utf-8")


def main(output: Path, options: list[str]) -> None:
    is_archive = "--archive" in options
    copy_manual(output, is_archive)
    if "--site" not in options:
        write_forwarding_pages(output / "docs" if is_archive else output)


if __name__ == "__main__":
    main(Path(sys.argv[-1]).resolve(), sys.argv[1:-1])
