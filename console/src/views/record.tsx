// One record in full.
import { url, useResource } from "../api";
import { Code } from "../components/code";
import { Modal } from "../components/dialog";
import { Badge, Loaded, Notice, Writable } from "../components/page";
import { bytes, timestamp } from "../format";
import { useState } from "react";
import { DeadLetterOrigin } from "./dead_letters";
import { FieldText, KafkaRecord } from "./record_source";

function hexDump(hex: string): string {
  return (hex.match(/.{1,32}/g) ?? [])
    .map((line, i) => {
      const pairs = line.match(/../g)!;
      const characters = pairs
        .map((pair) => parseInt(pair, 16))
        .map((code) => (code >= 32 && code < 127 ? String.fromCharCode(code) : "."));
      return `${(i * 16).toString(16).padStart(8, "0")}  ${pairs.join(" ").padEnd(47)}  ${characters.join("")}`;
    })
    .join("\n");
}

function Part({ title, field }: { title: string; field: FieldText | null }) {
  const [isCopied, setCopied] = useState(false);
  const [showsEscapes, setShowsEscapes] = useState(false);
  const text = (showsEscapes ? undefined : field?.unescaped) ?? field?.text ?? "";
  return (
    <section aria-label={title}>
      <div className="section-title">
        <h3>{title}</h3>
        {field && (
          <Badge>
            {field.format.toLowerCase()}
            {field.schema_id !== undefined && `, schema ${field.schema_id}`}
            {field.format === "protobuf" && ", no schema: types are guessed"}
          </Badge>
        )}
        <span className="muted">{field ? bytes(field.bytes) : "null"}</span>
        {field?.unescaped && (
          <button className="quiet" aria-pressed={showsEscapes} onClick={() => setShowsEscapes(!showsEscapes)}>
            Show escapes
          </button>
        )}
        {field && navigator.clipboard && (
          <button className="quiet" onClick={() => navigator.clipboard.writeText(text).then(() => setCopied(true))}>
            {isCopied ? "Copied" : "Copy"}
          </button>
        )}
      </div>
      {field?.problem && <Notice tone="plain">Shown as bytes. {field.problem}</Notice>}
      {field?.text && <Code text={field.format === "hex" ? hexDump(text) : text} />}
    </section>
  );
}

/** `id` is PARTITION-OFFSET. */
export function RecordDetails({
  topic,
  id,
  formats,
  onAgain,
  onClose,
}: {
  topic: string;
  id: string;
  formats: string;
  onAgain?: (record: KafkaRecord) => void;
  onClose: () => void;
}) {
  const [partition, offset = ""] = id.split("-");
  const resource = useResource<KafkaRecord>(
    url`/api/topics/${topic}/record?partition=${partition}&offset=${offset}&` + formats,
  );
  return (
    <Modal title={`Partition ${partition}, offset ${offset}`} kind="drawer" onClose={onClose}>
      <div className="body">
        <Loaded resource={resource}>
          {(record) => (
            <>
              <div className="section-title">
                <p className="muted">
                  {timestamp(record.timestamp)} local time · <code>{record.timestamp}</code>
                </p>
                {onAgain && (
                  <Writable>
                    <button onClick={() => onAgain(record)}>Produce again</button>
                  </Writable>
                )}
              </div>
              <DeadLetterOrigin record={record} />
              <Part title="Key" field={record.key} />
              <Part title="Value" field={record.value} />
              {record.headers.length > 0 && (
                <section aria-label="Headers">
                  <div className="section-title">
                    <h3>Headers</h3>
                  </div>
                  <Code
                    text={record.headers
                      .map(
                        ({ key, value }) =>
                          `${key}: ${value?.format === "hex" ? "0x" : ""}${value?.unescaped ?? value?.text ?? "null"}`,
                      )
                      .join("\n")}
                  />
                </section>
              )}
            </>
          )}
        </Loaded>
      </div>
    </Modal>
  );
}
