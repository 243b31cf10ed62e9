// The choice of the fields that the list of records shows as columns. The server extracts them from the whole record.
import { useEffect, useState } from "react";
import { api, url } from "../api";
import { FormDialog } from "../components/dialog";
import { Checkboxes } from "../components/form";
import { Notice } from "../components/page";
import { setQuery } from "../router";
import { KafkaRecord } from "./record_source";

/** "key", "value" or "headers", and then the names that lead to the field. */
export type FieldPath = string[];

const COLUMNS_MAX = 20;
const CHOICES_MAX = 200;
const DEPTH_MAX = 5;
/** So many records are loaded in full, because the list has only the beginning of a long one. */
const WHOLE_RECORDS = 3;

export const columnTitle = (path: FieldPath) => (path[0] === "value" ? path.slice(1) : path).join(".");

function parsed(text: string | null | undefined): unknown {
  try {
    return JSON.parse(text ?? "");
  } catch {
    return null;
  }
}

/** From the query parameter, which may have been edited. */
export function parseColumns(text: string | null): FieldPath[] {
  const list = parsed(text);
  return Array.isArray(list) ? list.filter(Array.isArray).map((path) => path.map(String)) : [];
}

function pathsIn(value: unknown, path: FieldPath): FieldPath[] {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  if (!isObject || path.length > DEPTH_MAX) return path.length > 1 ? [path] : [];
  return Object.entries(value).flatMap(([name, member]) => pathsIn(member, [...path, name]));
}

const pathsOf = (records: KafkaRecord[]) => [
  ...records.flatMap(({ value }) => pathsIn(parsed(value?.text), ["value"])),
  ...records.flatMap(({ key }) => pathsIn(parsed(key?.text), ["key"])),
  ...records.flatMap(({ headers }) => headers.map(({ key }) => ["headers", key])),
];

interface ColumnsProps {
  /** The topic's, and the query with the formats of key and value. */
  path: string;
  formats: string;
  records: KafkaRecord[];
  columns: FieldPath[];
  onClose: () => void;
}

export function ChooseColumns({ path, formats, columns, onClose, ...props }: ColumnsProps) {
  // A live tail must not reorder the choices.
  const [listed] = useState(props.records);
  const [whole, setWhole] = useState<KafkaRecord[]>();
  const [chosen, setChosen] = useState(columns.map((column) => JSON.stringify(column)));
  useEffect(() => {
    const loads = listed
      .filter(({ key, value }) => key?.truncated || value?.truncated)
      .slice(0, WHOLE_RECORDS)
      .map((record) =>
        api<KafkaRecord>(
          "GET",
          path + url`/record?partition=${record.partition}&offset=${record.offset}&` + formats,
        ).catch(() => record),
      );
    void Promise.all(loads).then(setWhole);
  }, [path, formats, listed]);

  const found = [...columns, ...pathsOf([...(whole ?? []), ...listed])];
  const choices = [...new Map(found.map((field) => [JSON.stringify(field), columnTitle(field)]))];
  return (
    <FormDialog
      wide
      title="Fields as columns"
      action="Show"
      disabled={chosen.length > COLUMNS_MAX}
      onSubmit={async () => setQuery({ columns: chosen.length ? `[${chosen.join(",")}]` : "" })}
      onClose={onClose}
    >
      {!whole ? (
        <div className="loading" role="status" aria-label="Loading" />
      ) : choices.length ? (
        <div className="column-choices">
          <Checkboxes
            label="Fields of the listed records"
            value={chosen}
            onChange={setChosen}
            options={choices.slice(0, CHOICES_MAX)}
          />
        </div>
      ) : (
        <Notice tone="plain">The listed records have no fields or headers.</Notice>
      )}
      {choices.length > CHOICES_MAX && <p className="muted">These are the first {CHOICES_MAX} fields.</p>}
      {chosen.length > COLUMNS_MAX && <Notice tone="warn">Select at most {COLUMNS_MAX} columns.</Notice>}
    </FormDialog>
  );
}
