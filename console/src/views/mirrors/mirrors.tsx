// The mirrors with their lag, and the partitions of one. `highwater mirror` changes them.
import { Resource, useResource } from "../../api";
import { Search } from "../../components/form";
import { Badge, Card, Empty, Loaded, Notice, Page, Stats, Tone, Unread } from "../../components/page";
import { ownerName } from "../../components/owner";
import { Obstacle } from "../../components/state";
import { Table } from "../../components/table";
import { count, duration, includes } from "../../format";
import { href, Link, Params, useParam } from "../../router";
import { connectorPath, Settings, Status } from "../connectors/connect";
import { MissingClusters } from "../connectors/connectors";
import {
  CONNECTORS,
  Connectors,
  hasEnded,
  isMirror,
  Item,
  kindTitle,
  mirrorState,
  notesOf,
  problemsOf,
  Report,
  reportPath,
} from "./report";

const PROBLEMS_SHOWN = 5;
const TONES: Record<string, Tone> = {
  mirroring: "good",
  copying: "good",
  copied: "good",
  promoted: "info",
  failed_over: "info",
  waiting: "warn",
  pending: "warn",
  unassigned: "warn",
  stalled: "warn",
  cut_off: "bad",
  needs_attention: "bad",
  conflict: "bad",
  failed: "bad",
};

function MirrorState({ state }: { state: string }) {
  return <Badge tone={TONES[state]}>{state.slice(0, 1).toUpperCase() + state.slice(1).replace("_", " ")}</Badge>;
}

/** A report that cannot be refreshed would show an old lag as the present one. */
function useReport(name: string): Resource<Report> {
  const { data, error, reload } = useResource<Report>(reportPath(name), 2000);
  // 404: the task does not run, which its state shows.
  return error ? { error: error.status === 404 ? undefined : error, reload } : { data, reload };
}

const sourceOf = (config?: Settings) => config && `from ${config["source.cluster.bootstrap.servers"]}`;

export function Mirrors() {
  const connectors = useResource<Connectors>(CONNECTORS, 3000);
  return (
    <Page title="Mirrors">
      <MissingClusters />
      <Loaded resource={connectors}>
        {(all) => {
          const mirrors = Object.values(all)
            .flatMap(({ status, info }) => (status && isMirror(info?.config) ? [status] : []))
            .sort((a, b) => a.name.localeCompare(b.name));
          if (mirrors.length) return mirrors.map((status) => <Listed key={status.name} status={status} />);
          return (
            <Card>
              <Empty title="No mirrors" icon="mirror">
                <code>highwater mirror create</code> copies topics from another cluster, with the same offsets.
              </Empty>
            </Card>
          );
        }}
      </Loaded>
    </Page>
  );
}

function Listed({ status }: { status: Status }) {
  const reported = useReport(status.name);
  return (
    <>
      <h2 className="section-title mirror-name">
        <Link to={href`/mirrors/${status.name}`}>{status.name}</Link>
        <MirrorState state={mirrorState(status, reported.data)} />
      </h2>
      <Summary status={status} reported={reported} />
    </>
  );
}

function Summary({ status, reported }: { status: Status; reported: Resource<Report> }) {
  const report = reported.data;
  const problems = problemsOf(status, report);
  const checked = report?.state === "checking" ? undefined : report;
  return (
    <>
      <Unread what="The mirror's report" resource={reported} />
      <Obstacle problem={status.problem} />
      {mirrorState(status, report) !== "paused" && report?.cut_off && <Notice>{report.cut_off}</Notice>}
      {problems.length > 0 && (
        <Notice>
          {problems.slice(0, PROBLEMS_SHOWN).map((problem) => (
            <p key={problem}>{problem}</p>
          ))}
          {problems.length > PROBLEMS_SHOWN && <p>And {count(problems.length - PROBLEMS_SHOWN)} more.</p>}
        </Notice>
      )}
      {report?.message && <Notice tone="warn">{report.message}</Notice>}
      <Stats
        items={[
          ["Lag in records", count(report?.lag)],
          ["Lag in time", duration(report?.lag_ms)],
          ["Topics", count(checked?.topics.length)],
          ["Groups", count(checked?.groups?.copied)],
          ["Schemas", count(checked?.schemas?.copied)],
        ]}
      />
    </>
  );
}

export function Mirror({ params: { name } }: { params: Params }) {
  const status = useResource<Status>(`${connectorPath(name)}/status`, 2000);
  const settings = useResource<Settings>(`${connectorPath(name)}/config`);
  const config = settings.data;
  const reported = useReport(name);
  const report = reported.data;
  if (config && !isMirror(config))
    return (
      <Page title={name} parent={["Mirrors", "/mirrors"]}>
        <Empty title="This connector is not a mirror that keeps offsets" icon="plug" />
      </Page>
    );
  return (
    <Page
      title={name}
      parent={["Mirrors", "/mirrors"]}
      badge={status.data && <MirrorState state={mirrorState(status.data, report)} />}
      subtitle={[sourceOf(config), status.data?.owner && `owned by ${ownerName(status.data.owner)}`]
        .filter(Boolean)
        .join(" · ")}
      actions={<Link to={href`/connectors/${name}`}>Connector</Link>}
    >
      <Loaded resource={status}>
        {(loaded) => (
          <>
            <Unread what="The mirror's settings" resource={settings} />
            <Summary status={loaded} reported={reported} />
            {report && <Partitions report={report} />}
            {report && <Notes report={report} />}
            {report?.inventory && <Inventory items={report.inventory} />}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Partitions({ report }: { report: Report }) {
  const [search, setSearch] = useParam("q");
  const rows = report.topics
    .flatMap((topic) =>
      topic.partitions.map((partition) => ({
        ...partition,
        topic: topic.topic,
        name: `${topic.topic}-${partition.partition}`,
        state: hasEnded(topic) ? topic.state : partition.state,
        copied: hasEnded(topic) ? partition.end : partition.position,
      })),
    )
    .filter((row) => includes(`${row.name} ${row.state}`, search));
  return (
    <Card>
      <div className="toolbar">
        <Search label="Filter partitions" value={search} onChange={setSearch} />
      </div>
      <Table
        rows={rows}
        rowKey={(row) => row.name}
        empty={<Empty title={search ? "No partition matches" : "No partitions"} />}
        columns={[
          {
            title: "Partition",
            value: (row) => row.name,
            cell: (row) => <Link to={href`/topics/${row.topic}`}>{row.name}</Link>,
          },
          { title: "State", value: (row) => row.state, cell: (row) => <MirrorState state={row.state} /> },
          { title: "Copied", kind: "number", value: (row) => row.copied },
          { title: "Source end", kind: "number", value: (row) => row.source_end },
          { title: "Lag in records", kind: "number", value: (row) => row.lag },
          { title: "Lag in time", kind: "number", value: (row) => row.lag_ms, cell: (row) => duration(row.lag_ms) },
          { title: "Error", kind: "wide", cell: ({ error }) => error && <span title={error}>{error}</span> },
        ]}
      />
    </Card>
  );
}

function Notes({ report }: { report: Report }) {
  const notes = notesOf(report);
  if (!notes.length) return null;
  return (
    <Card title="Not copied">
      <Table
        rows={notes}
        rowKey={([subject]) => subject}
        columns={[
          { title: "What", value: ([subject]) => subject },
          { title: "Why", kind: "wrap", value: ([, text]) => text },
        ]}
      />
    </Card>
  );
}

const URGENCY = ["conflict", "pending", "left_out", "copied"];

function Inventory({ items }: { items: Item[] }) {
  const [search, setSearch] = useParam("item");
  const rows = items
    .filter(({ kind, name, state }) => includes(`${kindTitle(kind)} ${name} ${state.replace("_", " ")}`, search))
    .sort((a, b) => URGENCY.indexOf(a.state) - URGENCY.indexOf(b.state));
  return (
    <Card title="Inventory">
      <div className="toolbar">
        <Search label="Filter the inventory" value={search} onChange={setSearch} />
      </div>
      <Table
        rows={rows}
        rowKey={({ kind, name }) => `${kind} ${name}`}
        empty={<Empty title={search ? "No item matches" : "No items"} />}
        columns={[
          { title: "Kind", value: ({ kind }) => kindTitle(kind) },
          { title: "Name", value: ({ name }) => (name === "*" ? "All" : name) },
          { title: "State", value: ({ state }) => state, cell: ({ state }) => <MirrorState state={state} /> },
          { title: "Why", kind: "wrap", value: ({ reason }) => reason ?? "" },
        ]}
      />
    </Card>
  );
}

/** Instead of the connector's editor, because commands manage a mirror's settings. */
export function MirrorSettings({ settings }: { settings: Settings }) {
  const shown = (key: string) => settings[key].split("\n", 1)[0];
  return (
    <>
      <Notice tone="info">
        Change a mirror with <code>highwater mirror create --replace</code>.
      </Notice>
      <Card>
        <Table
          rows={Object.keys(settings).sort()}
          rowKey={(key) => key}
          columns={[
            { title: "Key", value: (key) => key },
            { title: "Value", kind: "wrap", cell: shown },
          ]}
        />
      </Card>
    </>
  );
}
