// A table that sorts and pages in the browser, so that it renders few rows of a long list.
import { KeyboardEvent, ReactNode, useState } from "react";
import { count } from "../format";
import { Empty } from "./page";

export interface Column<Row> {
  title: string;
  /** Makes the column sortable, and is shown unless there is a `cell`. */
  value?: (row: Row) => string | number | null | undefined;
  cell?: (row: Row) => ReactNode;
  /** "number" aligns right, "wide" takes the remaining width and cuts text, "wrap" breaks it, "buttons" has no title. */
  kind?: "number" | "wide" | "wrap" | "buttons";
  /** On a phone it has a line of its own, and the other columns fold under it. The default is the first column. */
  main?: boolean;
}

interface TableProps<Row> {
  rows: Row[];
  columns: Column<Row>[];
  rowKey: (row: Row) => string | number;
  empty?: ReactNode;
  pageSize?: number;
}

export const collator = new Intl.Collator("en", { numeric: true });

function sorted<Row>(rows: Row[], value: NonNullable<Column<Row>["value"]>, direction: number): Row[] {
  return [...rows].sort((left, right) => {
    const [a, b] = [value(left), value(right)];
    if (a == null || b == null) return Number(a == null) - Number(b == null);
    return direction * (typeof a === "number" ? a - Number(b) : collator.compare(a, String(b)));
  });
}

/** The arrow keys move between the first controls of the rows. */
export function moveBetweenRows(event: KeyboardEvent) {
  const row = (event.target as Element).closest("tr, dialog");
  if (row?.tagName !== "TR") return;
  const next = { ArrowDown: row.nextElementSibling, ArrowUp: row.previousElementSibling }[event.key];
  const control = next?.querySelector<HTMLElement>("a, button");
  if (!control) return;
  event.preventDefault();
  control.focus();
}

export function Table<Row>({ rows, columns, rowKey, empty, pageSize = 50 }: TableProps<Row>) {
  const [order, setOrder] = useState<{ title: string; direction: number }>();
  const [wantedPage, setPage] = useState(0);
  if (!rows.length) return <>{empty ?? <Empty title="No entries" />}</>;

  const page = wantedPage * pageSize < rows.length ? wantedPage : 0;
  const value = columns.find((column) => column.title === order?.title)?.value;
  const shown = (value && order ? sorted(rows, value, order.direction) : rows).slice(
    page * pageSize,
    (page + 1) * pageSize,
  );
  const sortBy = ({ title, kind }: Column<Row>) => {
    setOrder({ title, direction: order?.title === title ? -order.direction : kind === "number" ? -1 : 1 });
    setPage(0);
  };
  const content = (column: Column<Row>, row: Row) => {
    if (column.cell) return column.cell(row);
    return column.kind === "number" ? count(column.value?.(row) as number) : column.value?.(row);
  };
  const main = columns.find((column) => column.main) ?? columns[0];
  // The main column speaks for itself, unless it is a bare number.
  const foldedTitle = (column: Column<Row>, row: Row) =>
    column.kind === "buttons" || (column === main && (column.cell || !/^\d+$/.test(String(column.value?.(row)))))
      ? undefined
      : column.title;
  return (
    <>
      <div className="scroll">
        <table className="fold">
          <thead>
            <tr>
              {columns.map((column) => (
                <th
                  key={column.title}
                  className={column.kind}
                  aria-sort={
                    order?.title !== column.title ? undefined : order.direction > 0 ? "ascending" : "descending"
                  }
                >
                  {column.value ? (
                    <button onClick={() => sortBy(column)}>{column.title}</button>
                  ) : (
                    <span>{column.title}</span>
                  )}
                </th>
              ))}
            </tr>
          </thead>
          <tbody onKeyDown={moveBetweenRows}>
            {shown.map((row) => (
              <tr key={rowKey(row)}>
                {columns.map((column) => (
                  <td
                    key={column.title}
                    className={column === main ? `${column.kind ?? ""} main` : column.kind}
                    data-title={foldedTitle(column, row)}
                  >
                    {content(column, row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <Pager page={page} pageSize={pageSize} total={rows.length} onPage={setPage} />
    </>
  );
}

export function Pager(props: { page: number; pageSize: number; total: number; onPage: (page: number) => void }) {
  const { page, pageSize, total, onPage } = props;
  const last = Math.min((page + 1) * pageSize, total);
  if (total <= pageSize && page === 0) return null;
  return (
    <footer className="pager">
      <span>
        {count(Math.min(page * pageSize + 1, total))}–{count(last)} of {count(total)}
      </span>
      <button type="button" disabled={page === 0} onClick={() => onPage(page - 1)}>
        Previous
      </button>
      <button type="button" disabled={last >= total} onClick={() => onPage(page + 1)}>
        Next
      </button>
    </footer>
  );
}
