// The dialogs that export and copy records. `path` is the topic's, and `search` the browser's query string.
import { useEffect, useId, useRef, useState } from "react";
import { api, ApiError, asError, query, useResource } from "../api";
import { inCluster } from "../cluster";
import { FormDialog, KEEP_OPEN, Modal, toast } from "../components/dialog";
import { Input, Option, Select } from "../components/form";
import { isRepeatedGesture } from "../components/once";
import { Warnings } from "../components/outcome";
import { Meter, Notice, Unread } from "../components/page";
import { count, plural } from "../format";
import { href, Link } from "../router";
import { FilterNotices } from "./record_filter";
import { addReports, FilterReport } from "./record_source";
import { useSubject } from "./record_subject";
import { TopicSummary } from "./topics";

interface Props {
  path: string;
  search: string;
  onClose: () => void;
}

export const FILE_FORMATS: Option[] = [
  ["jsonl", "JSON Lines"],
  ["csv", "CSV"],
];

interface Omissions {
  filter: FilterReport;
  open_transaction: boolean;
}

export function Export({ path, search, onClose }: Props) {
  const [format, setFormat] = useState("jsonl");
  const [warning, setWarning] = useState<Omissions>();
  const abort = useRef<AbortController>();
  useEffect(() => () => abort.current?.abort(), []);
  const download = async () => {
    const target = `${path}/export?format=${format}&${search}`;
    // A browser does not show why a download was refused, or which records it omits.
    abort.current = new AbortController();
    const check = () => api<Omissions>("GET", `${target}&check=true`, undefined, abort.current);
    const omitted = warning ?? (await check());
    if (!warning && (omitted.filter.unevaluated > 0 || omitted.open_transaction)) {
      setWarning(omitted);
      return KEEP_OPEN;
    }
    const link = inCluster(`${target}&unevaluated=${omitted.filter.unevaluated}`);
    Object.assign(document.createElement("a"), { href: link, download: "" }).click();
  };
  const action = warning ? "Download anyway" : "Download";
  return (
    <FormDialog title="Export records" action={action} onSubmit={download} onClose={onClose}>
      <Select label="Format" value={format} onChange={setFormat} options={FILE_FORMATS} />
      <p className="muted">
        The file has every record that matches the current range, partition and filters, not only those on the page.
        Importing it restores the same bytes.
      </p>
      {new URLSearchParams(search).get("committed") === "false" && (
        <Notice tone="warn">It includes aborted and open transactions. An import would commit their records.</Notice>
      )}
      {warning?.open_transaction && (
        <Notice tone="warn">The file will end before a transaction that is still open.</Notice>
      )}
      <FilterNotices report={warning?.filter} />
    </FormDialog>
  );
}

interface Placement {
  partitions: string;
  timestamps: string;
}

export function PlacementFields({ value, onChange }: { value: Placement; onChange: (value: Placement) => void }) {
  return (
    <div className="row">
      <Select
        label="Partitions"
        value={value.partitions}
        onChange={(partitions) => onChange({ ...value, partitions })}
        options={[
          ["keep", "Keep"],
          ["key", "Choose by key"],
        ]}
      />
      <Select
        label="Timestamps"
        value={value.timestamps}
        onChange={(timestamps) => onChange({ ...value, timestamps })}
        options={[
          ["keep", "Keep"],
          ["now", "Set to now"],
        ]}
        hint={value.timestamps === "keep" && "Retention may delete old records at once."}
      />
    </div>
  );
}

interface CopyStep {
  written: number;
  scanned: number;
  remaining: number;
  filter: FilterReport;
  open_transaction: boolean;
  warnings: string[];
  cursor: unknown;
  topic_id: string;
  target_id: string;
}

interface CopyState {
  target: string;
  phase: "running" | "stopping" | "stopped" | "done" | "failed";
  written: number;
  scanned: number;
  remaining?: number;
  report?: FilterReport;
  hasOpenTransaction?: boolean;
  warnings?: string[];
  error?: ApiError;
}

function CopyFailure({ written, error }: { written: number; error: ApiError }) {
  const details = (error.body ?? {}) as { written?: number; uncertain?: number; cause?: string; message?: string };
  // Without the console's own response, the last request may have written any number.
  const doubt = !details.message
    ? ", and perhaps more"
    : details.uncertain
      ? `, and perhaps up to ${count(details.uncertain)} more`
      : "";
  return (
    <Notice>
      The copy failed after writing {plural(written + (details.written ?? 0), "record")}
      {doubt}. {details.cause ?? error.message}
    </Notice>
  );
}

function CopyProgress({ state, onStop, onClose }: { state: CopyState; onStop: () => void; onClose: () => void }) {
  const { target, phase, written, scanned, remaining, error } = state;
  const isRunning = phase === "running" || phase === "stopping";
  const verb = isRunning ? "Written so far:" : phase === "done" ? "Copied" : "Stopped after writing";
  return (
    <Modal title="Copy records" onClose={onClose}>
      <form onSubmit={(event) => event.preventDefault()}>
        <div className="body">
          {error ? (
            <CopyFailure written={written} error={error} />
          ) : (
            <p role="status">
              {verb} {plural(written, "record")} to{" "}
              <Link to={href`/topics/${target}`} onClickCapture={onClose}>
                {target}
              </Link>
              .{isRunning && <Meter share={scanned / (scanned + (remaining ?? 1) || 1)} />}
            </p>
          )}
          {state.hasOpenTransaction && (
            <Notice tone="warn">A transaction is open. Its records and all later ones are not copied.</Notice>
          )}
          <Warnings warnings={state.warnings} />
          <FilterNotices report={state.report} />
        </div>
        <footer>
          <button
            type="button"
            aria-busy={phase === "stopping"}
            onClick={() => isRepeatedGesture() || (isRunning ? onStop : onClose)()}
          >
            {isRunning ? "Stop" : "Done"}
          </button>
        </footer>
      </form>
    </Modal>
  );
}

export function Copy({ topic, path, search, onClose }: Props & { topic: TopicSummary }) {
  const topics = useResource<TopicSummary[]>("/api/topics");
  const others = topics.data?.filter(({ name, internal }) => !internal && name !== topic.name);
  const [typed, setTyped] = useState("");
  const target = typed.trim();
  const [chosen, setChosen] = useState<Placement>();
  const [state, setState] = useState<CopyState>();
  const [refusal, setRefusal] = useState("");
  const shouldStop = useRef(false);
  useEffect(() => () => void (shouldStop.current = true), []);
  const listId = useId();
  const found = others?.find(({ name }) => name === target);
  const subject = useSubject(found ? `${target}-value` : null);
  const partitions = !found || found.partitions === topic.partitions ? "keep" : "key";
  const placement = chosen ?? { partitions, timestamps: "keep" };

  const selection = new URLSearchParams(search);
  selection.delete("committed"); // a copy has only committed records

  // Each request copies for a moment and returns a cursor, so the count is exact wherever the copy stops.
  const copy = async () => {
    let total: CopyState = { target, phase: "running", written: 0, scanned: 0 };
    let step: CopyStep | undefined;
    setState(total);
    try {
      do {
        const body = { target, cursor: step?.cursor, topic_id: step?.topic_id, target_id: step?.target_id };
        step = await api<CopyStep>("POST", `${path}/copy?${query({ ...placement })}&${selection}`, body);
        total = {
          target,
          phase: !step.cursor ? "done" : shouldStop.current ? "stopped" : "running",
          written: total.written + step.written,
          scanned: total.scanned + step.scanned,
          remaining: step.remaining,
          report: addReports(total.report, step.filter),
          hasOpenTransaction: total.hasOpenTransaction || step.open_transaction,
          warnings: [...new Set([...(total.warnings ?? []), ...step.warnings])],
        };
        setState(total);
      } while (total.phase === "running");
      if (total.phase === "stopped") toast(`The copy stopped after ${plural(total.written, "record")}`);
    } catch (caught) {
      const error = asError(caught);
      const details = (error.body ?? {}) as { message?: string; written?: number };
      // A refusal before the first record returns to the form, where it can be corrected.
      const isRefusal = !step && !!details.message && details.written === undefined;
      setRefusal(isRefusal ? error.message : "");
      setState(isRefusal ? undefined : { ...total, phase: "failed", error });
    }
    return KEEP_OPEN;
  };
  const stop = () => {
    shouldStop.current = true;
    setState((last) => last && { ...last, phase: "stopping" });
  };
  if (state) return <CopyProgress state={state} onStop={stop} onClose={onClose} />;
  return (
    <FormDialog title="Copy records" action="Copy" onSubmit={copy} onClose={onClose} disabled={!found}>
      <Unread what="The topics" resource={topics} />
      <Input label="To topic" value={typed} onChange={setTyped} list={listId} hint="An existing topic." required />
      <datalist id={listId}>
        {others
          ?.filter(({ name }) => name.includes(target))
          .slice(0, 100)
          .map(({ name }) => (
            <option key={name} value={name} />
          ))}
      </datalist>
      <PlacementFields value={placement} onChange={setChosen} />
      <p className="muted">
        Every committed record that matches the current range, partition and filters is copied byte for byte, with its
        headers.
      </p>
      {subject === "exists" && (
        <Notice tone="warn">The values of {target} have a schema. The copied records are not converted to it.</Notice>
      )}
      {refusal && <Notice>{refusal}</Notice>}
    </FormDialog>
  );
}
