// Arranges the rows of a result as the series of a chart.
import { Column } from "./run";
import { Row, valuesOf } from "./table_rows";

export const MAX_SERIES = 8;

/** Columns are given by their position. */
export interface Choice {
  kind: "Bars" | "Lines";
  x: number;
  /** Without it, every column of numbers that has no other role. */
  y?: number;
  /** Each value of this column has its own series. */
  split?: number;
}

export interface Plot {
  /** `at` is set if the column holds numbers or times. The categories are then in that order for lines. */
  categories: { label: string; at?: number }[];
  /** One value for each category, as its JSON text. */
  series: { label: string; values: (string | undefined)[] }[];
  /** Rows that a later row of the same category and series has replaced. */
  replacedRows: number;
  omittedSeries: number;
}

const isNumber = ({ type }: Column) => /^(INTEGER|BIGINT|DOUBLE|DECIMAL)/.test(type);
export const isTime = ({ name, type }: Column) =>
  /^(TIMESTAMP|DATE)/.test(type) || (type.startsWith("BIGINT") && /^(ROWTIME|WINDOWSTART|WINDOWEND)$/.test(name));

/** The columns that can be drawn as values. */
export const measuresOf = (columns: Column[]) =>
  [...columns.keys()].filter((i) => isNumber(columns[i]) && !isTime(columns[i]));

export function defaultChoice(columns: Column[]): Choice {
  const time = columns.findIndex(isTime);
  const text = columns.findIndex((column) => !isNumber(column) && !isTime(column));
  if (time >= 0) return { kind: "Lines", x: time, split: text < 0 ? undefined : text };
  return { kind: "Bars", x: text < 0 && columns.length === 1 ? -1 : Math.max(text, 0) };
}

export const textOf = (json: string) => (json.startsWith('"') ? (JSON.parse(json) as string) : json);

/** In UTC, like the TIMESTAMP values of a result. */
export function timeText(ms: number): string {
  const date = new Date(ms);
  return isNaN(date.getTime())
    ? String(ms)
    : date
        .toISOString()
        .replace(/T00:00:00.000Z|(:00)?\.000Z|Z/, "")
        .replace("T", " ");
}

function categoryOf(json: string, column?: Column) {
  const text = textOf(json);
  if (column && !isNumber(column) && !isTime(column)) return { label: text };
  const at = column && !isNumber(column) ? Date.parse(text.includes("T") ? `${text}Z` : text) : Number(text);
  if (!isFinite(at)) return { label: text };
  return { label: column && isTime(column) ? timeText(at) : text, at };
}

/** An `x` of -1 stands for the number of the row. */
export function plot(columns: Column[], rows: Row[], { kind, x, y, split }: Choice): Plot {
  const measures = y === undefined ? measuresOf(columns).filter((i) => i !== x && i !== split) : [y];
  const cells = new Map<string, Map<string, string[]>>();
  let replacedRows = 0;
  for (const row of rows) {
    const { values } = valuesOf(row);
    const [category, group] = [values[x] ?? String(row.number), split === undefined ? "" : values[split]];
    const groups = cells.get(category) ?? new Map<string, string[]>();
    if (groups.has(group)) replacedRows++;
    cells.set(category, groups.set(group, values));
  }
  const categories = [...cells].map(([json, groups]) => ({ ...categoryOf(json, columns[x]), groups }));
  if (kind === "Lines" && categories.every(({ at }) => at !== undefined)) categories.sort((a, b) => a.at! - b.at!);
  const wanted = [...new Set(categories.flatMap(({ groups }) => [...groups.keys()]))].flatMap((group) =>
    measures.map((measure) => ({ group, measure })),
  );
  const series = wanted.slice(0, MAX_SERIES).map(({ group, measure }) => {
    const parts = split === undefined ? [] : [textOf(group)];
    if (split === undefined || measures.length > 1) parts.push(columns[measure].name);
    return { label: parts.join(": "), values: categories.map(({ groups }) => groups.get(group)?.[measure]) };
  });
  return { categories, series, replacedRows, omittedSeries: wanted.length - series.length };
}
