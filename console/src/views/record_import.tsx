// The dialog that checks a file and imports its records.
import { useEffect, useId, useState } from "react";
import { api, asError, query, url } from "../api";
import { FormDialog, toast } from "../components/dialog";
import { Checkbox, Select } from "../components/form";
import { Warnings } from "../components/outcome";
import { Notice } from "../components/page";
import { bytes, plural, timestamp } from "../format";
import { KafkaRecord } from "./record_source";
import { useSubject } from "./record_subject";
import { Preview } from "./record_table";
import { FILE_FORMATS, PlacementFields } from "./record_transfer";
import { TopicSummary } from "./topics";

interface ImportCheck {
  records: number;
  encoded: number;
  expired: number | null;
  warnings: string[];
  preview: KafkaRecord[];
}

/** What the attempts that failed have written. */
interface Progress {
  file: File;
  format: string;
  written: number;
  /** Lets the server skip those records. */
  resume?: string;
  /** The console's server did not respond, so it may have written any number. */
  isUnknown?: boolean;
}

const formatOfName = (name: string) =>
  /\.[ct]sv$/i.test(name) ? "csv" : /\.(txt|log)$/i.test(name) ? "lines" : "jsonl";

export function Import({ topic, onClose }: { topic: TopicSummary; onClose: () => void }) {
  const [file, setFile] = useState<File>();
  const [format, setFormat] = useState("jsonl");
  const [placement, setPlacement] = useState({ partitions: "keep", timestamps: "keep" });
  const [schemas, setSchemas] = useState(true);
  const [check, setCheck] = useState<{ result?: ImportCheck; error?: string }>({});
  const [earlier, setEarlier] = useState<Progress>();
  const progress = earlier && earlier.file === file && earlier.format === format ? earlier : undefined;
  const subjects = [useSubject(`${topic.name}-key`), useSubject(`${topic.name}-value`)];
  const fileId = useId();
  const target = url`/api/topics/${topic.name}/import?` + query({ format, ...placement, schemas: String(schemas) });

  useEffect(() => {
    setCheck({});
    if (!file) return;
    const abort = new AbortController();
    api<ImportCheck>("POST", `${target}&check=true`, file, abort).then(
      (result) => abort.signal.aborted || setCheck({ result }),
      (caught) => {
        const { status, message } = asError(caught);
        // The server may close the connection before the browser has sent a file that is too large.
        const size = status === 0 || status === 413 ? ` The file has ${bytes(file.size)}; splitting it may help.` : "";
        if (!abort.signal.aborted) setCheck({ error: message + size });
      },
    );
    return () => abort.abort();
  }, [file, target]);

  const choose = (chosen: File | undefined) => {
    setFile(chosen);
    if (chosen) setFormat(formatOfName(chosen.name));
  };
  const write = async () => {
    const before = progress ?? { file: file!, format, written: 0 };
    try {
      const rest = `${target}&${query({ resume: before.resume })}`;
      const reply = await api<{ written: number; warnings: string[] }>("POST", rest, file);
      toast(`Imported ${plural(before.written + reply.written, "record")}`);
      // Those of the check have been shown.
      return { warnings: reply.warnings.filter((text) => !check.result?.warnings.includes(text)) };
    } catch (caught) {
      const { status, body } = asError(caught);
      const { message, written = 0, resume } = (body ?? {}) as { message?: string; written?: number; resume?: string };
      if (resume) setEarlier({ ...before, written: before.written + written, resume });
      else if (!message && (status === 0 || status >= 500)) setEarlier({ ...before, isUnknown: true });
      throw caught;
    } finally {
      dispatchEvent(new Event("records-changed"));
    }
  };
  const { result, error } = check;
  const left = result && plural(result.records - (progress?.written ?? 0), "record");
  return (
    <FormDialog
      wide
      title={`Import to ${topic.name}`}
      action={!left ? "Import" : progress?.written ? `Import the remaining ${left}` : `Import ${left}`}
      disabled={!result || progress?.isUnknown}
      onSubmit={write}
      onClose={onClose}
    >
      <div className="row">
        <div className="field">
          <label htmlFor={fileId}>File</label>
          <input id={fileId} type="file" onChange={(event) => choose(event.target.files?.[0])} />
        </div>
        <Select
          label="Format"
          value={format}
          onChange={setFormat}
          options={[...FILE_FORMATS, ["lines", "One value per line"]]}
          hint={format !== "lines" && "An exported file, or the fields key, value, headers, timestamp and partition."}
        />
      </div>
      <PlacementFields value={placement} onChange={setPlacement} />
      {subjects.some((state) => state === "exists" || state === "unknown") && (
        <Checkbox label="Encode text with the topic's schemas" value={schemas} onChange={setSchemas} />
      )}
      {earlier?.isUnknown ? (
        <Notice tone="warn">
          It is unknown how many records of {earlier.file.name} were written. Look at the topic before you choose that
          file again.
        </Notice>
      ) : (
        !!earlier?.written && (
          <Notice tone={progress ? "plain" : "warn"}>
            The topic already has {plural(earlier.written, "record")} of {earlier.file.name}.{" "}
            {progress ? "Another attempt skips them." : "If the chosen file has them too, they are written again."}
          </Notice>
        )
      )}
      {error && <Notice>{error}</Notice>}
      <Warnings warnings={result?.warnings} />
      {file && !result && !error && <div className="loading" role="status" aria-label="Checking the file" />}
      {!!result?.expired && (
        <Notice tone="warn">
          Retention may delete {plural(result.expired, "record")} at once, because of their age. To keep them, set the
          timestamps to now.
        </Notice>
      )}
      {result && (
        <ol className="import-preview" aria-label="The first records">
          {result.preview.map((record, i) => (
            <li key={i}>
              <span>
                {placement.timestamps === "keep" && record.timestamp >= 0 ? timestamp(record.timestamp) : "Now"}
              </span>
              <span>
                <Preview field={record.key} />
              </span>
              <span>
                <Preview field={record.value} />
              </span>
            </li>
          ))}
        </ol>
      )}
    </FormDialog>
  );
}
