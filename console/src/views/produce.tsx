// The form for a new record, and for one that is produced again.
import { useState } from "react";
import { api, asError, query, url, useResource, useSession } from "../api";
import { FormDialog, Modal, toast } from "../components/dialog";
import { Input, Option, optionalNumber, Select, TextArea } from "../components/form";
import { Loaded, Notice } from "../components/page";
import { indentJson } from "../format";
import { afterTextAreaEdit, headerEntries, headerLine, inTextArea } from "./record_edits";
import { FieldText, KafkaRecord } from "./record_source";
import { useSubject } from "./record_subject";
import { partitionOptions, TopicSummary } from "./topics";

const FORMATS: Option[] = [
  ["text", "Text"],
  ["hex", "Hex"],
  ["integer", "64-bit integer"],
  ["double", "Double"],
  ["null", "Null"],
];

/** The format in which a field can be edited as it is shown, if there is one. */
function editedFormat(field: FieldText | null): string | undefined {
  if (!field) return "null";
  if (field.schema_id !== undefined) return "schema";
  const isNumber = ["integer", "double"].includes(field.format) && field.bytes === 8;
  return isNumber || ["text", "hex"].includes(field.format) ? field.format : undefined;
}

/** The key or the value. Until the user chooses, a new one has the format of a schema if its subject exists. */
function usePart(topic: string, name: "key" | "value", original?: KafkaRecord) {
  const field = original?.[name];
  const subject = `${topic}-${name}`;
  const state = useSubject(subject);
  const firstFormat = field === undefined ? undefined : editedFormat(field);
  const shown = field?.text ?? "";
  const firstText = (firstFormat === "schema" && name === "value" && indentJson(shown)) || shown;
  const [text, setText] = useState(firstText);
  const [chosen, choose] = useState(firstFormat);
  const format = chosen ?? (state === "exists" ? "schema" : "text");
  const isEdited = text !== firstText || format !== firstFormat;
  const schema = field?.schema_id
    ? `the record's schema ${field.schema_id}`
    : `the latest schema of the subject ${subject}`;
  return {
    name,
    subject,
    state,
    text: inTextArea(text),
    setText,
    edit: (edited: string) => setText(afterTextAreaEdit(text, edited)),
    // An <input> would drop them.
    hasLines: /[\r\n]/.test(firstText),
    format,
    choose,
    isEdited,
    isPending: state === "loading" && !chosen,
    hint: !isEdited
      ? "The original bytes are sent unless you edit this field."
      : format === "schema" && `Encoded with ${schema}.`,
    offersSample: format === "schema" && state === "exists" && !field?.schema_id,
    body: format === "null" || (name === "key" && !text) ? null : { format, text },
  };
}
type Part = ReturnType<typeof usePart>;

function SchemaWarning({ part: { subject, state, format, isEdited } }: { part: Part }) {
  if (!isEdited || format === "schema" || format === "null" || (state !== "exists" && state !== "unknown")) return null;
  return (
    <Notice tone="warn">
      {state === "exists" ? `The subject ${subject} has a schema.` : `The subject ${subject} could not be looked up.`}{" "}
      Consumers that expect a schema will fail on this record.
    </Notice>
  );
}

function Hint({ path, part }: { path: string; part: Part }) {
  const [problem, setProblem] = useState("");
  const insert = async () => {
    try {
      const sample = await api<{ text: string; problem: string | null }>("GET", `${path}/sample?part=${part.name}`);
      part.setText((part.name === "value" && indentJson(sample.text)) || sample.text);
      setProblem(sample.problem ? `Edit the sample before you produce it: ${sample.problem}` : "");
    } catch (caught) {
      setProblem(asError(caught).message);
    }
  };
  return (
    <>
      {part.hint}{" "}
      {part.offersSample && (
        <button type="button" className="link" onClick={insert}>
          Insert a sample {part.name}
        </button>
      )}{" "}
      {part.offersSample && problem}
    </>
  );
}

interface ProduceProps {
  topic: TopicSummary;
  original?: KafkaRecord;
  onClose: () => void;
}

export function Produce({ topic, original, onClose }: ProduceProps) {
  const path = url`/api/topics/${topic.name}`;
  const formats: Option[] = useSession().services.registry ? [...FORMATS, ["schema", "JSON, by schema"]] : FORMATS;
  const key = usePart(topic.name, "key", original);
  const value = usePart(topic.name, "value", original);
  const headerLines = original?.headers.map(headerLine) ?? [];
  const [headers, setHeaders] = useState(headerLines.join("\n"));
  const [chosenPartition, setPartition] = useState<string>();
  const KeyField = key.hasLines ? TextArea : Input;
  // Another key may belong to another partition.
  const partition = chosenPartition ?? (original && !key.isEdited ? String(original.partition) : "");

  const produce = async () => {
    const target = original ? url`/record?partition=${original.partition}&offset=${original.offset}` : "/records";
    const written = await api<{ partition: number; offset: number; warning?: string }>("POST", path + target, {
      topic_id: original?.topic_id,
      key: key.isEdited ? key.body : undefined,
      value: value.isEdited ? value.body : undefined,
      headers: headers === headerLines.join("\n") ? undefined : headerEntries(headers, original?.headers ?? []),
      partition: optionalNumber(partition),
    });
    toast(`Written to partition ${written.partition} at offset ${written.offset}`);
    dispatchEvent(new Event("records-changed"));
    return { warnings: written.warning ? [`Written to partition ${written.partition}. ${written.warning}`] : [] };
  };
  return (
    <FormDialog
      wide
      title={original ? `Produce again to ${topic.name}` : `Produce to ${topic.name}`}
      action="Produce"
      onSubmit={produce}
      onClose={onClose}
      disabled={key.isPending || value.isPending}
    >
      {key.text && <SchemaWarning part={key} />}
      <SchemaWarning part={value} />
      <div className="row lead">
        <KeyField
          label="Key"
          placeholder={original?.key && !key.isEdited ? "Empty" : "None"}
          value={key.text}
          onChange={key.edit}
          disabled={key.format === "null"}
          hint={key.hint && <Hint path={path} part={key} />}
        />
        <Select label="Key format" value={key.format} onChange={key.choose} options={formats} />
      </div>
      <div className="row lead">
        <TextArea
          label="Value"
          rows={8}
          value={value.text}
          onChange={value.edit}
          disabled={value.format === "null"}
          hint={
            value.format === "null"
              ? "A tombstone: compaction deletes the key."
              : value.hint && <Hint path={path} part={value} />
          }
        />
        <Select label="Value format" value={value.format} onChange={value.choose} options={formats} />
      </div>
      <div className="row lead">
        <TextArea
          label="Headers"
          rows={Math.min(Math.max(headerLines.length, 2), 5)}
          value={headers}
          onChange={setHeaders}
          hint={`One key=value per line.${headerLines.length ? " What you do not edit keeps its bytes. New values are text." : ""}`}
        />
        <Select
          label="Partition"
          value={partition}
          onChange={setPartition}
          options={partitionOptions(topic, "Automatic")}
        />
      </div>
    </FormDialog>
  );
}

/** A field that was decoded in a way that cannot be reversed is loaded as hex. */
export function ProduceAgain({ topic, original, onClose }: Required<ProduceProps>) {
  const { partition, offset, key, value } = original;
  const needsBytes = !editedFormat(key) || !editedFormat(value);
  const search = query({ partition, offset, key_format: "hex", value_format: "hex" });
  const bytes = useResource<KafkaRecord>(needsBytes ? url`/api/topics/${topic.name}/record?` + search : null);
  if (needsBytes && !bytes.data)
    return (
      <Modal title={`Produce again to ${topic.name}`} onClose={onClose}>
        <div className="body">
          <Loaded resource={bytes}>{() => null}</Loaded>
        </div>
      </Modal>
    );
  const editable = (name: "key" | "value") => (editedFormat(original[name]) ? original : bytes.data!)[name];
  return (
    <Produce
      topic={topic}
      original={{ ...original, key: editable("key"), value: editable("value") }}
      onClose={onClose}
    />
  );
}
