// The present rows of a table, from the changes that a push query sends.
import { splitList } from "./script";

export const MAX_TABLE_ROWS = 10_000;

export interface Row {
  number: number;
  /** A line of the response. */
  line: string;
}

/** Each value is its JSON text. */
export function valuesOf(row: Row) {
  const members = splitList(row.line.slice('{"row":{'.length, -2));
  const values = splitList(members[0].slice('"columns":['.length, -1));
  return { values, isDeleted: isDeletion(row) };
}

export const isDeletion = ({ line }: Row) => line.endsWith(',"tombstone":true}}');

export class TableRows {
  /** Whether it has had more keys than it keeps. */
  isCut = false;
  private readonly byKey = new Map<string, Row>();
  private readonly keyColumns: number[];

  /** `keyColumns` is the header Highwater-Key-Columns. */
  constructor(keyColumns: string) {
    this.keyColumns = keyColumns === "none" ? [] : keyColumns.split(",").map(Number);
  }

  add(row: Row) {
    const { values, isDeleted } = valuesOf(row);
    const key = this.keyColumns.map((i) => values[i]).join();
    if (isDeleted) this.byKey.delete(key);
    else if (this.byKey.has(key) || this.byKey.size < MAX_TABLE_ROWS) this.byKey.set(key, row);
    else this.isCut = true;
  }

  /** Numbered anew, in the order in which their keys appeared. */
  rows(): Row[] {
    return [...this.byKey.values()].map(({ line }, i) => ({ number: i + 1, line }));
  }
}
