"""Draws the README's chart as an SVG: for each load, Highwater's rate divided by Apache's with the same guarantee."""

import math
import statistics
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from html import escape

# Title, subtitle, our system, theirs, colour.
PANELS = (("Neither syncs", "Highwater with page-cache ÷ Apache's default", "page-cache", "apache", "#0072b2"),
          ("Both sync every write", "Highwater's default ÷ Apache with flushes", "highwater", "flushing", "#009e73"))
COMPARED = {name for panel in PANELS for name in panel[2:4]}
LABELS, PANEL, VALUES, TOP, ROW, BOTTOM = 345, 275, 58, 86, 22, 58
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


def bars(left: float, ratios: Sequence[Ratio], colour: str) -> Iterator[str]:
    """The scale is logarithmic, and the bars begin at 1."""
    low, high = math.log2(min(1, *(one.lowest for one in ratios))), math.log2(max(2, *(one.highest for one in ratios)))

    def x(value: float) -> float:
        return left + (math.log2(value) - low) / (high - low) * (PANEL - VALUES)

    end = TOP + ROW * len(ratios)
    for value in (2.0**power for power in range(math.ceil(low), math.floor(high) + 1)):
        yield f'<path d="M{x(value):.0f} {TOP}V{end}" stroke="{INK if value == 1 else GRID}"/>' + text(x(value), end + 16, f"{value:g}", 'text-anchor="middle"', FAINT)
    for place, one in enumerate(ratios):
        y = TOP + ROW * (place + 0.5)
        yield f'<path d="M{x(1):.0f} {y:.0f}H{x(one.median):.0f}" stroke="{TIE if one.is_tie else colour}" stroke-width="14"/>'
        yield f'<path d="M{x(one.lowest):.0f} {y - 3:.0f}v6v-3H{x(one.highest):.0f}v-3v6" fill="none" stroke="{INK}"/>'
        digits = 0 if one.median >= 10 else 1 if one.median >= 1.1 else 2
        yield text(x(max(one.highest, 1)) + 6, y + 4, "tie" if one.is_tie else f"{one.median:.{digits}f}×")


def draw(loads: Mapping[str, Rates]) -> Iterator[str]:
    """The chart has its own background, so that it reads the same on light and dark pages."""
    width, height = LABELS + PANEL * len(PANELS) + 15, TOP + ROW * len(loads) + BOTTOM
    title = "Highwater's rate as a multiple of Apache Kafka's, with equal guarantees"
    yield f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" viewBox="0 0 {width} {height}" font-family="Helvetica, Arial, sans-serif" font-size="13">'
    yield f'<title>{title}</title><rect x="0.5" y="0.5" width="{width - 1}" height="{height - 1}" rx="6" fill="#fff" stroke="{GRID}"/>'
    yield text(16, 28, title, 'font-size="16" font-weight="bold"')
    for place, label in enumerate(loads):
        yield text(LABELS - 14, TOP + ROW * (place + 0.5) + 4, label, 'text-anchor="end"')
    for place, (heading, meaning, ours, theirs, colour) in enumerate(PANELS):
        left = LABELS + PANEL * place
        yield text(left, TOP - 28, heading, 'font-weight="bold"') + text(left, TOP - 12, meaning, 'font-size="12"', FAINT)
        yield from bars(left, [ratio(rates[ours], rates[theirs]) for rates in loads.values()], colour)
    yield text(16, height - 14, "Bars are ratios of medians, on logarithmic scales. Lines span the ratios of any two runs; where they include 1, the load is a tie.",
               'font-size="12"', FAINT)
    yield "</svg>"
