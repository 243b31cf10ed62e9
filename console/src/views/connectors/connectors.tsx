import { query, useResource, useSession } from "../../api";
import { Search } from "../../components/form";
import { Icon } from "../../components/icon";
import { Owner } from "../../components/owner";
import { Badge, Card, Empty, Loaded, Notice, Page, Unread, Writable } from "../../components/page";
import { State } from "../../components/state";
import { Table } from "../../components/table";
import { includes, plural, UNKNOWN } from "../../format";
import { Link, navigate, useParam } from "../../router";
import {
  causeOf,
  CLUSTERS,
  Clusters,
  connect,
  connectorPage,
  Entry,
  errorOf,
  gapCount,
  lagOf,
  lagText,
  overallState,
  ownerOf,
  Plugin,
  progressOf,
  progressText,
  shortName,
  stateOf,
  Status,
  withNamesakes,
} from "./connect";
import { Editor } from "./editor";

export function Connectors() {
  const [create] = useParam("create");
  const [plugin] = useParam("class");
  const isReadOnly = useSession().read_only;
  if (!create || isReadOnly) return <List />;
  return (
    <Page title="New connector" parent={["Connectors", "/connectors"]} subtitle={!plugin && "Choose a plugin."}>
      <MissingClusters />
      {plugin ? <Editor key={plugin} initial={{ "connector.class": plugin }} /> : <Plugins />}
    </Page>
  );
}

export function MissingClusters() {
  const clusters = useResource<Clusters>(CLUSTERS, 5000);
  return (
    <>
      <Unread what="The list of Connect clusters" resource={clusters} />
      {clusters.data?.missing.map(({ cause }) => (
        <Notice key={cause} tone="warn">
          Connectors may be missing: {cause}
        </Notice>
      ))}
    </>
  );
}

const clusterColumn = { title: "Cluster", value: (row: Status) => row.cluster ?? "" };

const ownerColumn = {
  title: "Owner",
  value: ownerOf,
  cell: (row: Status) => (row.owner ? <Owner principal={row.owner} hasLeft={row.orphaned} /> : UNKNOWN),
};

const gapColumn = {
  title: "Gaps",
  value: (row: Status) => gapCount(row.tasks),
  cell: ({ tasks }: Status) => gapCount(tasks) > 0 && <Badge tone="warn">{plural(gapCount(tasks), "gap")}</Badge>,
};

function List() {
  const entries = useResource<Record<string, Entry>>(connect("/connectors?expand=status&expand=info"), 3000);
  const [search, setSearch] = useParam("q");
  const rows = withNamesakes(entries.data ?? {})
    .flatMap(({ status, info, cluster }) =>
      status ? [{ ...status, cluster, plugin: shortName(info?.config["connector.class"]) }] : [],
    )
    .filter((row) =>
      includes(`${row.name} ${row.plugin} ${row.cluster ?? ""} ${overallState(row)} ${ownerOf(row)}`, search),
    )
    .sort((a, b) => a.name.localeCompare(b.name));
  return (
    <Page
      title="Connectors"
      actions={
        <Writable>
          <button className="primary" onClick={() => navigate("/connectors?create=true")}>
            <Icon name="plus" /> Create connector
          </button>
        </Writable>
      }
    >
      <MissingClusters />
      <Loaded resource={entries}>
        {() => (
          <Card>
            <div className="toolbar">
              <Search label="Filter connectors" value={search} onChange={setSearch} />
              <span className="total">{plural(rows.length, "connector")}</span>
            </div>
            <Table
              rows={rows}
              rowKey={(row) => connectorPage(row.name, row.cluster)}
              empty={
                search ? (
                  <Empty title="No connector matches" icon="search" />
                ) : (
                  <Empty title="No connectors" icon="plug">
                    A connector copies records between topics and another system.
                  </Empty>
                )
              }
              columns={[
                {
                  title: "Name",
                  value: ({ name }) => name,
                  cell: ({ name, cluster }) => (
                    <Link to={connectorPage(name, cluster)} title={name}>
                      {name}
                    </Link>
                  ),
                },
                { title: "Plugin", value: (row) => row.plugin },
                ...(rows.some((row) => row.cluster) ? [clusterColumn] : []),
                ...(rows.some(ownerOf) ? [ownerColumn] : []),
                { title: "State", value: overallState, cell: (row) => <State state={overallState(row)} /> },
                ...(rows.some((row) => gapCount(row.tasks)) ? [gapColumn] : []),
                {
                  title: "Tasks running",
                  kind: "number",
                  cell: ({ tasks }) =>
                    `${tasks.filter((task) => stateOf(task) === "RUNNING").length} of ${tasks.length}`,
                },
                { title: "Lag", kind: "number", value: (row) => lagOf(row.tasks), cell: (row) => lagText(row.tasks) },
                {
                  title: "Last progress",
                  value: (row) => progressOf(row.tasks),
                  cell: (row) => progressText(row.tasks),
                },
                { title: "Last error", kind: "wide", cell: (row) => <LastError status={row} /> },
              ]}
            />
          </Card>
        )}
      </Loaded>
    </Page>
  );
}

function LastError({ status }: { status: Status }) {
  const jobs = [status.connector, ...status.tasks];
  const current = jobs.find((job) => job.trace || job.retrying);
  const job = current ?? jobs.find(errorOf);
  if (!job) return null;
  const text = causeOf(errorOf(job));
  return (
    <span className={current ? "bad" : "muted"} title={text}>
      {text}
    </span>
  );
}

const byTypeAndName = (a: Plugin, b: Plugin) =>
  a.type.localeCompare(b.type) || shortName(a.class).localeCompare(shortName(b.class));

function Plugins() {
  const plugins = useResource<Plugin[]>(connect("/connector-plugins"));
  return (
    <Loaded resource={plugins}>
      {(list) => (
        <div className="plugins">
          {[...list].sort(byTypeAndName).map((plugin) => (
            <Link key={plugin.class} className="card" to={`?${query({ create: true, class: plugin.class })}`}>
              <strong>{shortName(plugin.class)}</strong>
              <Badge tone={plugin.type === "source" ? "good" : "info"}>{plugin.type}</Badge>
              <small>
                {plugin.class.slice(0, -shortName(plugin.class).length - 1)}
                {plugin.clusters && ` · on ${plugin.clusters.join(", ")}`}
              </small>
            </Link>
          ))}
        </div>
      )}
    </Loaded>
  );
}
