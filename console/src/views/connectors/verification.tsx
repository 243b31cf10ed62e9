// Compares a sink's copy with its source tables. The worker runs the comparison and keeps the last result.
import { useState } from "react";
import { api, useResource } from "../../api";
import { ActionButton } from "../../components/action";
import { Code } from "../../components/code";
import { DialogButton, FormDialog } from "../../components/dialog";
import { Checkbox, Input } from "../../components/form";
import { Badge, Card, Empty, Loaded, Notice, Stats, Tone } from "../../components/page";
import { Table } from "../../components/table";
import { count, timestamp } from "../../format";
import { connectorPath, Settings } from "./connect";

type Result = "equal" | "unknown" | "different";

interface Compared {
  name: string;
  result: Result;
  checked: number;
  lag: number;
  different: number;
  repaired: number;
  findings: string[];
  more_findings: number;
}

interface Report {
  state: "RUNNING" | "FINISHED" | "CANCELLED";
  started_ms: number;
  rows_read: number;
  table?: string;
  activity?: string;
  result?: Result;
  plan?: { table: string; stage: number | null; text: string }[];
  tables: Compared[];
}

const TONES: Record<Result, Tone> = { equal: "good", unknown: "warn", different: "bad" };

export const isVerifiable = (settings?: Settings) =>
  /(Jdbc|Iceberg|search)Sink(Connector)?$/.test(settings?.["connector.class"]?.trim() ?? "");

const ResultBadge = ({ result }: { result: Result }) => (
  <Badge tone={TONES[result]}>{result.slice(0, 1).toUpperCase() + result.slice(1)}</Badge>
);

export function Verification({ name }: { name: string }) {
  const path = `${connectorPath(name)}/verification`;
  const report = useResource<Report>(path, 1000);
  const action =
    report.data?.state === "RUNNING" ? (
      <ActionButton run={() => api("DELETE", path)} done="Cancelling">
        Cancel verification
      </ActionButton>
    ) : (
      <DialogButton className="primary" dialog={(close) => <Start path={path} onClose={close} />}>
        Verify
      </DialogButton>
    );
  if (report.error?.status === 404)
    return (
      <Card title="Tables" actions={action}>
        <Empty title="Not verified yet">
          A verification compares the target tables with their source tables while writes continue.
        </Empty>
      </Card>
    );
  return (
    <Loaded resource={report}>
      {(data) => (
        <>
          <Stats
            items={[
              [
                "Result",
                data.state === "RUNNING" ? (
                  <Badge tone="info">Running</Badge>
                ) : (
                  <ResultBadge result={data.result ?? "unknown"} />
                ),
              ],
              ["Rows read", count(data.rows_read)],
            ]}
          />
          {data.state === "RUNNING" && (
            <Notice tone="info">{[data.table, data.activity].filter(Boolean).join(": ")}</Notice>
          )}
          {data.state === "CANCELLED" && (
            <Notice tone="warn">It was cancelled, so not all tables were compared.</Notice>
          )}
          <Card title="Tables" actions={action}>
            <Table
              rows={data.tables}
              rowKey={(table) => table.name}
              empty={<Empty title="No table is finished yet" />}
              columns={[
                { title: "Name", kind: "wide", value: (table) => table.name },
                {
                  title: "Result",
                  value: (table) => table.result,
                  cell: (table) => <ResultBadge result={table.result} />,
                },
                ...(["Checked", "Different", "Repaired", "Lag"] as const).map((title) => {
                  const value = (table: Compared) => table[title.toLowerCase() as Lowercase<typeof title>];
                  return { title, kind: "number" as const, value, cell: (table: Compared) => count(value(table)) };
                }),
              ]}
            />
          </Card>
          <p className="muted">Started {timestamp(data.started_ms)}</p>
          <Plan report={data} />
          {data.tables.map((table) => (
            <Findings key={table.name} table={table} />
          ))}
        </>
      )}
    </Loaded>
  );
}

function Plan({ report: { plan } }: { report: Report }) {
  if (!plan?.length) return null;
  const lines = plan.map(({ table, stage, text }) => `${stage === null ? "-" : `${stage}.`} ${table}: ${text}`);
  return (
    <Card title="Repair plan">
      <div className="body flush prose">
        <Code text={lines.join("\n")} />
      </div>
    </Card>
  );
}

function Findings({ table: { name, findings, more_findings } }: { table: Compared }) {
  if (!findings.length) return null;
  return (
    <Card title={name}>
      <div className="body flush prose">
        <Code text={[...findings, ...(more_findings ? [`and ${count(more_findings)} more`] : [])].join("\n")} />
      </div>
    </Card>
  );
}

function Start({ path, onClose }: { path: string; onClose: () => void }) {
  const [tables, setTables] = useState("");
  const [rate, setRate] = useState("32");
  const [repair, setRepair] = useState(false);
  const [isDryRun, setDryRun] = useState(false);
  const [otherRows, setOtherRows] = useState("");
  const repairOptions = { dry_run: isDryRun, ...(Number(otherRows) > 0 && { delete_other_rows: Number(otherRows) }) };
  const names = tables
    .split(",")
    .map((table) => table.trim())
    .filter(Boolean);
  return (
    <FormDialog
      title="Verify the copy"
      action={repair && !isDryRun ? "Verify and repair" : "Start"}
      done="Verification started"
      onSubmit={() =>
        api("POST", path, { tables: names, rate: Number(rate) * 2 ** 20, repair, ...(repair && repairOptions) })
      }
      onClose={onClose}
    >
      <Input
        label="Tables"
        value={tables}
        onChange={setTables}
        hint="SCHEMA.TABLE, separated by commas; empty for all"
      />
      <Input label="MiB per second to read" type="number" min={1} required value={rate} onChange={setRate} />
      <Checkbox
        label="Repair: resend rows, and delete extra rows that this pipeline wrote"
        value={repair}
        onChange={setRepair}
      />
      {repair && (
        <>
          <Input
            label="Other rows to delete, at most"
            type="number"
            min={0}
            value={otherRows}
            onChange={setOtherRows}
            hint="Rows that this pipeline is not known to have written (--delete-other-rows). If there are more, all stay."
          />
          <Checkbox label="Only show the plan" value={isDryRun} onChange={setDryRun} />
        </>
      )}
    </FormDialog>
  );
}
