#!/usr/bin/env python3
"""skips.py REPORT...: lists what did not run. A report is ctest's JUnit file (.xml) or the output of one program.

With HIGHWATER_STRICT_SKIPS=1, which .ci/run sets, the exit status is 1 unless allowed_skips.txt names every entry.
"""

import os
import re
import sys
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from xml.etree import ElementTree

ALLOWED = Path(__file__).with_name("allowed_skips.txt")


def skips_in(output: str) -> Iterator[str]:
    """The reasons that unittest, doctest and our own scripts print."""
    reasons = [match[2] for match in re.finditer(r"""(?m)(?:^|\.\.\. )skipped (['"])(.*)\1$""", output)]
    yield from reasons
    counted = sum(map(int, re.findall(r"(?m)^(?:OK|FAILED) \(.*\bskipped=(\d+)", output)))
    yield from ["no reason printed; run it with -v"] * (counted - len(reasons))
    if re.search(r"(?m)^(?:OK|FAILED) \(.*expected failures=", output):
        yield "marked as an expected failure, whatever its cause"
    for count in re.findall(r"(?m)^\[doctest\] test cases:.*\| ([1-9]\d*) skipped", output):
        yield f"doctest skipped {count}"
    if re.search(r"(?m)^Ran 0 tests|^\[doctest\] test cases: +0 ", output):
        yield "no test ran"
    for line in output.splitlines():
        if "NOT RUN" in line and not any(reason in line for reason in reasons):
            yield line[line.index("NOT RUN") + len("NOT RUN"):].strip(": ") or line


def skips_of_test(name: str, output: str, passed: bool) -> Iterator[tuple[str, str]]:
    if name.startswith("blackbox_") and passed and not re.search(r"(?m)^Ran \d+ test", output):
        yield name, "no test ran; does it call unittest.main()?"
    yield from ((name, reason) for reason in skips_in(output))


def skips_of(report: Path) -> Iterator[tuple[str, str]]:
    """Pairs of a test's name and a reason."""
    if report.suffix != ".xml":
        yield from ((report.stem, reason) for reason in skips_in(report.read_text(errors="replace")))
        return
    for test in ElementTree.parse(report).iter("testcase"):
        if test.attrib["status"] not in ("run", "fail"):
            yield test.attrib["name"], "ctest did not start it"
        yield from skips_of_test(test.attrib["name"], test.findtext("system-out", ""), test.attrib["status"] == "run")


def allowed_skips() -> dict[tuple[str, str], str]:
    rows = [line.split(" | ") for line in ALLOWED.read_text().splitlines() if line and not line.startswith("#")]
    return {(test.strip(), reason.strip()): why for test, reason, why in rows}


def report_skips(found: Iterable[tuple[str, str]]) -> int:
    """Returns the exit status."""
    skips = Counter(found)
    allowed = allowed_skips()
    print("Not run:" if skips else "No test was skipped.")
    for (test, reason), count in sorted(skips.items()):
        times = f" ({count} tests)" if count > 1 else ""
        print(f"  {test}: {reason}{times}" + (f" [allowed: {allowed[test, reason]}]" if (test, reason) in allowed else ""))
    refused = sorted({test for test, _ in skips.keys() - allowed.keys()})
    if refused and os.environ.get("HIGHWATER_STRICT_SKIPS") == "1":
        print(f"FAILED: the gate allows only the skips in build_support/gate/{ALLOWED.name}, not those of {', '.join(refused)}.")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(report_skips(skip for report in sys.argv[1:] for skip in skips_of(Path(report))))
