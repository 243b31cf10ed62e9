"""Draws the README's chart as an SVG: for each load, Highwater's rate divided by Apache's with the same guarantee."""

import math
import statistics
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from html import escape

# Title, subtitle, our system, theirs, colour.
PANELS = (("Neither syncs", "page-cache ÷ Apache's default", "page-cache", "apache", "#0072b2"),
          ("Both sync every write", "the default ÷ Apache with flushes", "highwater", "flushing", "#00875f"))
COMPARED = {name for panel in PANELS for name in panel[2:4]}
LABELS, PANEL, VALUES, TOP, ROW, BOTTOM = 290, 280, 58, 86, 21, 58
INK, FAINT, GRID, TIE = "#1f2328", "#59636e", "#d8dee4", "#afb8c1"

Rates = Mapping[str, Sequence[float]]  # of each run, by the name of the system


@dataclass(frozen=True)
class Ratio:
    """Of the medians, and the extremes that any two runs give."""

    median: float
    lowest: float
    highest: float

    @property
    def is_tie(self) -> bool:
        return self.lowest <= 1 <= self.highest


def ratio(ours: Sequence[float], theirs: Sequence[float]) -> Ratio:
    return Ratio(statistics.median(ours) / statistics.median(theirs), min(ours) / max(theirs), max(ours) / min(theirs))


def text(x: float, y: float, words: str, style: str = "", colour: str = INK) -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" fill="{colour}" {style}>{escape(words, quote=False)}</text>'


def bars(left: float, ratios: Mapping[int, Ratio], lowest: float, highest: float, colour: str) -> Iterator[str]:
    """`ratios` is by row. The scale is logarithmic, and the bars begin at 1."""
    low, high = math.log2(min(lowest, 1)), math.log2(max(highest, 2))

    def x(value: float) -> float:
        return left + (math.log2(value) - low) / (high - low) * (PANEL - VALUES)

    end = TOP + ROW * (max(ratios) + 1)
    for value in (2.0**power for power in range(math.ceil(low), math.floor(high) + 1)):
        yield f'<path d="M{x(value):.0f} {TOP + ROW}V{end}" stroke="{INK if value == 1 else GRID}"/>'
        yield text(x(value), end + 16, f"{value:g}", 'text-anchor="middle"', FAINT)
    for place, one in ratios.items():
        y = TOP + ROW * (place + 0.5)
        yield f'<path d="M{x(1):.0f} {y:.0f}H{x(one.median):.0f}" stroke="{TIE if one.is_tie else colour}" stroke-width="14"/>'
        yield f'<path d="M{x(one.lowest):.0f} {y - 3:.0f}v6v-3H{x(one.highest):.0f}v-3v6" fill="none" stroke="{INK}"/>'
        digits = 0 if one.median >= 10 else 1 if one.median >= 1.1 else 2
        yield text(x(max(one.highest, 1)) + 6, y + 4, "tie" if one.is_tie else f"{one.median:.{digits}f}×")


def draw(groups: Mapping[str, Mapping[str, Rates]]) -> Iterator[str]:
    """`groups` has the loads by heading and label. The chart has its own background, so that it reads the same on light and dark pages."""
    rows = [row for heading, loads in groups.items() for row in ((heading, None), *loads.items())]
    panels = [{place: ratio(rates[ours], rates[theirs]) for place, (_, rates) in enumerate(rows) if rates} for _, _, ours, theirs, _ in PANELS]
    extremes = [value for ratios in panels for one in ratios.values() for value in (one.lowest, one.highest)]
    width, height = LABELS + PANEL * len(PANELS), TOP + ROW * len(rows) + BOTTOM
    title = "Highwater's rate as a multiple of Apache Kafka's, with equal guarantees"
    yield f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" viewBox="0 0 {width} {height}" font-family="Helvetica, Arial, sans-serif" font-size="13">'
    yield f'<title>{title}</title><rect x="0.5" y="0.5" width="{width - 1}" height="{height - 1}" rx="6" fill="#fff" stroke="{GRID}"/>'
    yield text(16, 30, title, 'font-size="16" font-weight="bold"')
    for place, (label, rates) in enumerate(rows):
        yield text(28 if rates else 16, TOP + ROW * (place + 0.5) + 4, label, "" if rates else 'font-weight="bold"')
    for place, ((heading, meaning, _, _, colour), ratios) in enumerate(zip(PANELS, panels, strict=True)):
        left = LABELS + PANEL * place
        yield text(left, TOP - 22, heading, 'font-weight="bold"', colour) + text(left, TOP - 6, meaning, 'font-size="12"', FAINT)
        yield from bars(left, ratios, min(extremes), max(extremes), colour)
    yield text(16, height - 14, "Bars are ratios of medians, on a logarithmic scale. Lines span the ratios of any two runs; where they include 1, it is a tie.",
               'font-size="12"', FAINT)
    yield "</svg>"
