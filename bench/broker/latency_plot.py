"""Draws latency over time as an SVG on standard output, from a file of `table.py --results`. Each load has a panel, and each system a line
of the worst latency in each second. The rounds stand side by side, so that none is selected."""

import argparse
import json
import math
from collections.abc import Iterator
from html import escape

WIDTH, PANEL_HEIGHT, LEFT, RIGHT, TOP, BOTTOM = 860, 250, 56, 16, 54, 28
COLOURS = ("#0072b2", "#d55e00", "#777777", "#009e73", "#cc79a7", "#e69f00", "#56b4e9")

Rounds = dict[str, list[list[float]]]  # by system


def read_rounds(path: str, load: str, client: str | None) -> Rounds:
    """Of several programs, clients or lengths in the file, each system's last counts."""
    found: Rounds = {}
    series: dict[str, str] = {}
    with open(path, encoding="utf-8") as file:
        for _, run in map(json.loads, file):
            if isinstance(run, dict) and run.get("load") == load and client in (None, run["client"]) and any(run.get("worst_ms", [])):
                if series.get(run["system"]) != run["series"]:
                    series[run["system"]], found[run["system"]] = run["series"], []
                found[run["system"]].append(run["worst_ms"][:math.ceil(run["planned_seconds"])])
    return found


def text(x: float, y: float, words: str, anchor: str = "start", colour: str = "#222") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" fill="{colour}">{escape(words)}</text>'


def panel(load: str, found: Rounds, colours: dict[str, str]) -> Iterator[str]:
    """The scale is logarithmic. A second in which nothing was sent has no point."""
    runs = [run for rounds in found.values() for run in rounds]
    seconds, count = max(map(len, runs)), max(map(len, found.values()))
    powers = [math.log10(ms) for run in runs for ms in run if ms]
    low, high = math.floor(min(powers)), math.floor(max(powers)) + 1

    def x(number: int, second: float) -> float:
        return LEFT + (number + second / seconds) / count * (WIDTH - LEFT - RIGHT)

    def y(ms: float) -> float:
        return TOP + (high - math.log10(ms)) / (high - low) * (PANEL_HEIGHT - TOP - BOTTOM)

    yield text(LEFT, 20, f"{load}: the worst latency in each second, in ms")
    for ms in (10.0**power for power in range(low, high + 1)):
        yield f'<path d="M{LEFT} {y(ms):.0f}H{WIDTH - RIGHT}" stroke="#ddd"/>' + text(LEFT - 6, y(ms) + 4, f"{ms:,g}", "end")
    for number in range(count):
        yield f'<path d="M{x(number, 0):.0f} {TOP}V{PANEL_HEIGHT - BOTTOM}" stroke="#aaa"/>'
        yield text(x(number, seconds / 2), PANEL_HEIGHT - 10, f"run {number + 1}, {seconds} s", "middle")
    for place, (system, rounds) in enumerate(found.items()):
        yield text(LEFT + place * (WIDTH - LEFT) / max(len(found), 4), 42, "— " + system.replace("`", ""), colour=colours[system])
        for number, run in enumerate(rounds):
            points = " ".join(f"{x(number, second + 0.5):.0f},{y(ms):.0f}" for second, ms in enumerate(run) if ms)
            yield f'<polyline points="{points}" fill="none" stroke="{colours[system]}" stroke-width="1.4"/>'


def draw(loads: dict[str, Rounds]) -> Iterator[str]:
    colours = dict(zip(dict.fromkeys(system for found in loads.values() for system in found), COLOURS, strict=False))
    yield f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {PANEL_HEIGHT * len(loads)}" font-family="sans-serif" font-size="13">'
    yield '<title>Latency over time</title><rect width="100%" height="100%" fill="#fff"/>'
    for place, (load, found) in enumerate(loads.items()):
        yield f'<g transform="translate(0 {place * PANEL_HEIGHT})">'
        yield from panel(load, found, colours)
        yield "</g>"
    yield "</svg>"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("results")
    parser.add_argument("--loads", nargs="+", default=["light", "rolls"])
    parser.add_argument("--client", help="if the file has several")
    arguments = parser.parse_args()
    loads = {load: read_rounds(arguments.results, load, arguments.client) for load in arguments.loads}
    if missing := [load for load, found in loads.items() if not found]:
        parser.error(f"{arguments.results} has no latencies of {', '.join(missing)}")
    print("\n".join(draw(loads)))


if __name__ == "__main__":
    main()
