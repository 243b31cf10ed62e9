// Records as rows, with the beginning of each key and value.
import { Badge } from "../components/page";
import { moveBetweenRows } from "../components/table";
import { bytes, timestamp } from "../format";
import { deadLetterOf } from "./dead_letters";
import { FieldText, KafkaRecord } from "./record_source";

const UNMARKED_FORMATS = ["text", "integer", "double", "internal"];

export function Preview({ field }: { field: FieldText | null }) {
  if (!field?.text) return <i className="muted">{field ? "empty" : "null"}</i>;
  return (
    <>
      {!UNMARKED_FORMATS.includes(field.format) && <Badge>{field.format.toLowerCase()}</Badge>}{" "}
      <code>{field.format === "hex" ? field.text.replace(/../g, "$& ") : field.text}</code>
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

export function RecordTable({ records, onOpen }: { records: KafkaRecord[]; onOpen: (id: string) => void }) {
  return (
    <div className="scroll">
      <table className="records fold">
        <thead>
          <tr>
            <th>Timestamp</th>
            <th className="number">Partition</th>
            <th className="number">Offset</th>
            <th>Key</th>
            <th className="wide">Value</th>
            <th className="number">Size</th>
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
                <td className="wide main">
                  <ValuePreview record={record} />
                </td>
                <td className="number muted size">{bytes((record.key?.bytes ?? 0) + (record.value?.bytes ?? 0))}</td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}
