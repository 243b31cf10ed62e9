"""Judges the samples, and writes the plots and report.txt."""

from tests.platform.soak import level, plots


def judge(samples, kinds, half, end, findings):
    """Returns the lines of a table, and the names that grow by measure."""
    lines, growing, judged = [f"{'':34}{'medians of the thirds':>27}{'highest':>9}"], {measure: set() for measure in level.FLOORS}, set()
    is_long = end - half >= level.SHORTEST_HALF_SECONDS
    for measure, floor in level.FLOORS.items():
        for name, lives in ((name, lives) for (kind, name), lives in samples.series.items() if kind == measure):
            for verdict in filter(None, (level.judge(points, half, end, floor) for points in lives.values())):
                judged.add((measure, name))
                figures = "".join(f"{value:9.1f}" for value in (*verdict.medians, verdict.highest))
                lines.append(f"{measure:12}{name:22}{figures} {level.UNITS[measure]:8}{'' if not is_long else 'level' if verdict.is_level else 'GROWS'}")
                if is_long and not verdict.is_level:
                    growing[measure].add(name)
                    findings.fail(f"{measure} of {name} grows in the second half: {' '.join(figures.split()[:3])} {level.UNITS[measure]}")
    if not is_long:
        return [*lines, f"NOT RUN: the judgement, which needs a second half of {level.SHORTEST_HALF_SECONDS // 60} minutes"], growing
    for kind, names in kinds.items():
        if not any(("memory", name) in judged for name in names):
            findings.fail(f"no {kind} has lived through the second half")
    for measure, name in sorted({key for key in samples.series if key[0] in ("disk", "lag")} - judged):
        findings.fail(f"the samples of {measure} of {name} do not cover the second half")
    return lines, growing


def write_plots(folder, samples, findings, half, end, growing):
    faults = [fault.begin - findings.begun for fault in findings.faults]
    for measure, unit in level.UNITS.items():
        series = {name: list(lives.values()) for (kind, name), lives in samples.series.items() if kind == measure}
        (folder / f"{measure}.svg").write_text(plots.draw(f"{measure} ({unit})", series, faults, half, end, growing.get(measure, ())))


def write(folder, sections, findings):
    """Returns whether the run has passed."""
    unexplained = findings.summary(explained=False)
    has_passed = not findings.failures and not unexplained
    sections = sections | {"Failures": findings.failures, "Errors that no fault explains": unexplained}
    details = {"Errors during faults": findings.summary(explained=True), "Warnings": [f"{count} times: {text}" for text, count in sorted(findings.warnings.items())]}

    def text(parts):
        return "".join(f"{title}\n" + "".join(f"  {line}\n" for line in lines or ["none"]) + "\n" for title, lines in parts.items())

    result = f"The soak has {'passed' if has_passed else 'FAILED'}.\n"
    (folder / "report.txt").write_text(f"{result}\n{text(sections | details)}", encoding="utf-8")
    print(f"\n{text(sections)}{result}The report, plots, samples and logs are in {folder}.")
    return has_passed
