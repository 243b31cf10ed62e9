// A result as bars or lines. The user chooses the columns.
import { BarController, BarElement, CategoryScale, Chart, ChartDataset } from "chart.js";
import { useEffect, useMemo, useRef, useState } from "react";
import "../../components/chart";
import { Option, Select } from "../../components/form";
import { Empty } from "../../components/page";
import { count, plural } from "../../format";
import { useTheme } from "../../theme";
import { Choice, defaultChoice, isTime, measuresOf, Plot, plot, textOf, timeText } from "./plot";
import { Column, MAX_ROWS, Result } from "./run";
import { isPush } from "./script";
import { MAX_TABLE_ROWS } from "./table_rows";

Chart.register(BarController, BarElement, CategoryScale);

const MAX_TICK_LENGTH = 20;
const MAX_TOOLTIP_LENGTH = 80;
const MAX_MARKED_POINTS = 60;

function shorten(text: string, length: number): string {
  const characters = [...text];
  return characters.length > length ? `${characters.slice(0, length - 1).join("")}…` : text;
}

/** Round times between the two, at most `most`. */
function timeTicks(from: number, to: number, most: number) {
  const seconds = [1, 5, 15, 30, 60, 300, 900, 1800, 3600, 10_800, 21_600, 43_200];
  const least = (to - from) / most / 1000;
  const step = 1000 * (seconds.find((each) => each > least) ?? (Math.floor(least / 86_400) + 1) * 86_400);
  const ticks = Array.from({ length: most }, (_, i) => ({ value: (Math.ceil(from / step) + i) * step }));
  return ticks[0].value > to ? [{ value: from }] : ticks.filter(({ value }) => value <= to);
}

interface CanvasProps {
  data: Plot;
  kind: Choice["kind"];
  hasTimes: boolean;
  title: string;
}

function Canvas({ data: { categories, series }, kind, hasTimes, title }: CanvasProps) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const chart = useRef<Chart>();
  const theme = useTheme();

  useEffect(() => {
    chart.current = new Chart(canvas.current!, { type: kind === "Bars" ? "bar" : "line", data: { datasets: [] } });
    return () => chart.current?.destroy();
  }, [kind]);

  useEffect(() => {
    const style = getComputedStyle(document.body);
    const color = (name: string) => style.getPropertyValue(name).trim();
    const ticks = { color: color("--muted"), font: { family: style.fontFamily, size: 11 } };
    const grid = { display: false, borderColor: color("--border") };
    const isScaled = kind === "Lines" && categories.every(({ at }) => at !== undefined);
    const current = chart.current!;
    current.data.labels = categories.map(({ label, at }) => (isScaled ? at : label));
    current.data.datasets = series.map(({ label, values }, i): ChartDataset => ({
      label,
      data: values.map((json) => (isFinite(Number(json)) ? Number(json) : null)),
      borderColor: color(`--series-${i}`),
      backgroundColor: color(`--series-${i}`),
      ...(kind === "Bars"
        ? { maxBarThickness: 56 }
        : { borderWidth: 1.5, spanGaps: true, pointRadius: categories.length > MAX_MARKED_POINTS ? 1 : 2.5 }),
    }));
    current.options = {
      animation: false,
      maintainAspectRatio: false,
      interaction: { mode: "index", intersect: false },
      scales: {
        x: isScaled
          ? {
              type: "linear",
              bounds: "data",
              grid,
              afterBuildTicks: (axis) => {
                if (hasTimes) axis.ticks = timeTicks(axis.min, axis.max, Math.ceil(axis.chart.width / 190));
              },
              ticks: {
                ...ticks,
                maxRotation: 0,
                align: "inner",
                ...(hasTimes && { callback: (value) => timeText(Number(value)) }),
              },
            }
          : {
              type: "category",
              grid,
              ticks: { ...ticks, callback: (i) => shorten(categories[Number(i)].label, MAX_TICK_LENGTH) },
            },
        y: {
          beginAtZero: kind === "Bars",
          grid: { color: color("--border"), drawBorder: false, drawTicks: false },
          ticks: { ...ticks, padding: 8 },
        },
      },
      plugins: {
        tooltip: {
          filter: ({ raw }) => raw !== null,
          callbacks: {
            title: ([item]) => (item ? shorten(categories[item.dataIndex].label, MAX_TOOLTIP_LENGTH) : ""),
            label: ({ datasetIndex, dataIndex }) => {
              const { label, values } = series[datasetIndex];
              return `${shorten(label, MAX_TOOLTIP_LENGTH)}: ${textOf(values[dataIndex] ?? "")}`;
            },
          },
        },
      },
    };
    current.update();
  }, [categories, series, kind, hasTimes, theme]);

  return (
    <div className="canvas">
      <canvas ref={canvas} role="img" aria-label={title} />
    </div>
  );
}

/** A push query on a table is drawn as the table's present rows. */
export function ResultChart({ columns, result }: { columns: Column[]; result: Result }) {
  const { table, rows, total } = result;
  const [choice, setChoice] = useState(() => defaultChoice(columns));
  // `rows` changes whenever `table` does.
  const data = useMemo(() => plot(columns, table?.rows() ?? rows, choice), [columns, table, rows, choice]);
  if (result.hasDeletions && !table)
    return (
      <Empty title="Select the whole key to draw this">
        A row was deleted, and without its key columns the result does not tell which.
      </Empty>
    );
  const select = (label: string, role: "x" | "y" | "split", other: Option, positions: number[]) => (
    <Select
      label={label}
      value={String(choice[role] ?? "")}
      options={[other, ...positions.map((i): Option => [String(i), columns[i].name])]}
      onChange={(value) => setChoice({ ...choice, [role]: value === "" ? undefined : Number(value) })}
    />
  );
  const x = columns[choice.x] as Column | undefined;
  const title = `${choice.kind} of ${data.series.map(({ label }) => label).join(", ")} by ${x?.name ?? "row"}`;
  return (
    <div className="result-chart">
      <div className="toolbar">
        <Select
          label="Draw"
          value={choice.kind}
          options={["Bars", "Lines"]}
          onChange={(kind) => setChoice({ ...choice, kind: kind as Choice["kind"] })}
        />
        {select("X axis", "x", ["-1", "Row number"], [...columns.keys()])}
        {select("Values", "y", ["", "All numbers"], measuresOf(columns))}
        {select("Series", "split", ["", "None"], [...columns.keys()])}
      </div>
      {data.series.length ? (
        <Canvas data={data} kind={choice.kind} hasTimes={!!x && isTime(x)} title={title} />
      ) : (
        <Empty title="No values to draw" />
      )}
      <ul aria-label="Legend">
        {data.series.map(({ label }, i) => (
          <li key={i} title={label}>
            <i style={{ background: `var(--series-${i})` }} />
            {label}
          </li>
        ))}
      </ul>
      {data.omittedSeries > 0 && <p className="muted">Not drawn: {count(data.omittedSeries)} more series.</p>}
      {table?.isCut && <p className="muted">Not drawn: the rows beyond the table's first {count(MAX_TABLE_ROWS)}.</p>}
      {!table && total > MAX_ROWS && <p className="muted">Not drawn: {plural(total - MAX_ROWS, "earlier row")}.</p>}
      {data.replacedRows > 0 && (
        <p className="muted">
          {isPush(result.statement) && !table
            ? "Each point shows its latest row."
            : `Not drawn: ${plural(data.replacedRows, "row")} with the same X value as a later one. Choose a series, or add GROUP BY.`}
        </p>
      )}
    </div>
  );
}
