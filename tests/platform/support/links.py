"""Finds dead links in the manual."""

import os
import re

from tests.harness.paths import ROOT, load_script

manual = load_script("packaging/manual.py")


def anchors_of(page):
    headings = re.findall(r"(?m)^#+ (.*)", re.sub(r"(?ms)^```.*?^```", "", page.read_text(encoding="utf-8")))
    return {"#" + re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def dead_links(pages):
    dead = []
    for page in pages:
        for link in manual.LINK.finditer(page.read_text(encoding="utf-8")):
            if link["path"] is None or ":" in link["path"]:
                continue
            target = page.parent / link["path"] if link["path"] else page
            if not target.exists() or (link["anchor"] and link["anchor"] not in anchors_of(target)):
                dead.append(f"{os.path.relpath(page, ROOT)}: {link['path']}{link['anchor'] or ''}")
    return dead
