"""manual.py [--archive] OUTPUT: copies the manual and the TOP_PAGES, with links that work there. Those lie beside the manual's
pages, or with --archive above the folder docs. A link into the source tree becomes its path."""

import os
import re
import shutil
import sys
from pathlib import Path

TREE = Path(__file__).resolve().parents[1]
TOP_PAGES = [TREE / name for name in ("README.md", "CHANGELOG.md", "SECURITY.md")]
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


if __name__ == "__main__":
    copy_manual(Path(sys.argv[-1]).resolve(), "--archive" in sys.argv[1:-1])
