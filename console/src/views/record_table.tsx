// Records as rows, with the beginning of each key and value.
import { Badge } from "../components/page";
import { moveBetweenRows } from "../components/table";
import { bytes, plural, timestamp } from "../format";
import { useParam } from "../router";
import { deadLetterOf } from "./dead_letters";
import { columnTitle, FieldPath } from "./record_columns";
import { sortRecords, SortValue } from "./record_order";
import { FieldText, KafkaRecord } from "./record_source";

const UNMARKED_FORMATS = ["text", "integer", "double", "internal"];

export function Preview({ field }: { field: FieldText | null }) {
  if (!field?.text) return <i className="muted">{field ? "empty" : "null"}</i>;
  return (
    <>
      {!UNMARKED_FORMATS.includes(field.format) && <Badge>{field.format.toLowerCase()}</Badge>}{" "}
      <code>{field.format === "hex" ? field.text.replace(/../g, "$& ") : (field.unescaped ?? field.text)}</code>
    </>
  );
}

/** A dead letter has a value only if its group copies records. */
function ValuePreview({ record }: { record: KafkaRecord }) {
  const letter = !record.value && deadLetterOf(record);
  if (!letter) return <Preview field={record.value} />;
  return (
    <>
      <Badge>dead letter</Badge> {letter.topic}-{letter.partition}, offset {letter.offset}
    </>
  );
}

/** A record without any of the fields, such as a tombstone, shows its value instead. */
function Content({ record, columns }: { record: KafkaRecord; columns: FieldPath[] }) {
  const cells = columns.map((_, i) => record.columns?.[i] ?? null);
  if (!cells.some(Boolean))
    return (
      <td className={columns.length ? "rest main" : "wide main"} colSpan={columns.length || 1}>
        <ValuePreview record={record} />
      </td>
    );
  return (
    <>
      {cells.map((cell, i) => (
        <td key={i} className="column" data-title={columnTitle(columns[i])} title={cell?.text}>
          <Preview field={cell} />
        </td>
      ))}
    </>
  );
}

interface Heading {
  /** In the query parameter `sort`, where "-" before it means descending. */
  id: string;
  title: string;
  kind?: "number" | "wide" | "column";
  value: (record: KafkaRecord) => SortValue;
}

const sizeOf = ({ key, value }: KafkaRecord) => (key?.bytes ?? 0) + (value?.bytes ?? 0);

function headingsOf(columns: FieldPath[]): Heading[] {
  const fields = columns.map((path, i): Heading => ({
    id: JSON.stringify(path),
    title: columnTitle(path),
    kind: "column",
    value: (record) => record.columns?.[i],
  }));
  const value: Heading = { id: "value", title: "Value", kind: "wide", value: (record) => record.value };
  return [
    { id: "timestamp", title: "Timestamp", value: (record) => (record.timestamp < 0 ? null : record.timestamp) },
    { id: "partition", title: "Partition", kind: "number", value: (record) => record.partition },
    { id: "offset", title: "Offset", kind: "number", value: (record) => record.offset },
    { id: "key", title: "Key", value: (record) => record.key },
    ...(fields.length ? fields : [value]),
    { id: "size", title: "Size", kind: "number", value: sizeOf },
  ];
}

interface RecordTableProps {
  records: KafkaRecord[];
  columns: FieldPath[];
  /** Whether the selection may have records that are not among these. */
  isPartial: boolean;
  onOpen: (id: string) => void;
}

export function RecordTable({ columns, isPartial, onOpen, ...props }: RecordTableProps) {
  const [order, setOrder] = useParam("sort");
  const headings = headingsOf(columns);
  const direction = order.startsWith("-") ? -1 : 1;
  const sorter = headings.find(({ id }) => id === order.replace(/^-/, ""));
  const records = sorter ? sortRecords(props.records, sorter.value, direction) : props.records;
  // The third click restores the order in which the records were read.
  const sortBy = ({ id }: Heading) => setOrder(order === id ? `-${id}` : order === `-${id}` ? "" : id);
  return (
    <div className="scroll">
      {sorter && isPartial && (
        <p className="muted sort-note">
          Sorted among the {plural(records.length, "record")} in this list, not in the whole topic.
        </p>
      )}
      <table className="records fold">
        <thead>
          <tr>
            {headings.map((heading, i) => (
              <th
                key={i}
                className={heading.kind}
                title={heading.kind === "column" ? heading.title : undefined}
                aria-sort={heading !== sorter ? undefined : direction > 0 ? "ascending" : "descending"}
              >
                <button onClick={() => sortBy(heading)}>{heading.title}</button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody onKeyDown={moveBetweenRows}>
          {records.map((record) => {
            const id = `${record.partition}-${record.offset}`;
            return (
              <tr key={id} onClick={() => getSelection()?.isCollapsed !== false && onOpen(id)}>
                <td>
                  <button className="link" onClick={() => onOpen(id)}>
                    {timestamp(record.timestamp)}
                  </button>
                </td>
                <td className="number" data-title="Partition">
                  {record.partition}
                </td>
                <td className="number" data-title="Offset">
                  {record.offset}
                </td>
                <td className="key main" data-title="Key">
                  <Preview field={record.key} />
                </td>
                <Content record={record} columns={columns} />
                <td className="number muted size">{bytes(sizeOf(record))}</td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}
