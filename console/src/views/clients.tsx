// The busiest clients, the slow requests, and what stands out, as `highwater top` shows them.
import { useResource } from "../api";
import { Search } from "../components/form";
import { Badge, Card, Empty, Loaded, Notice, Page } from "../components/page";
import { Column, Table } from "../components/table";
import { bytes, compact, count, duration, includes, plural, printable, timestamp, UNKNOWN } from "../format";
import { href, Link, useParam } from "../router";
import { groupPath, GroupState } from "./groups";
import { atLeast, oldestAge, partitionName, TotalLag } from "./lag";

interface Identity {
  /** Null for the sum of the clients that the brokers do not list. */
  client_id: string | null;
  user: string;
  address: string;
}

type Traffic = Record<"records_in_per_second" | "bytes_in_per_second" | "bytes_out_per_second", number>;
type Phase = "total_ms" | "queue_ms" | "disk_ms" | "replication_ms" | "processing_ms" | "network_ms";

interface Client extends Identity, Traffic {
  software: string | null;
  requests_per_second: number;
  new_producer_ids: number;
  throttled_ms: number;
  error_count: number;
  errors: { name: string; count: number }[];
  topics: { name: string }[];
}

interface SlowRequest extends Identity, Record<Phase, number> {
  time: number;
  broker: number;
  request: string;
  partition: string | null;
  follower: number | null;
}

interface Partition extends Traffic {
  topic: string;
  partition: number;
}

interface LaggingGroup {
  group: string;
  type: string;
  state: string;
  lag: TotalLag;
}

interface Summary {
  window_ms: number;
  brokers: number[];
  notes: string[];
  findings: { kind: string; text: string; remedy: string }[];
  clients: Client[];
  slow_requests: SlowRequest[];
  partitions: Partition[];
  groups: LaggingGroup[];
}

const LISTED_FINDINGS = 10;

const nameOf = ({ client_id }: Identity) => (client_id === null ? "(others)" : printable(client_id) || "(empty id)");

function figure<Key extends string>(
  title: string,
  key: Key,
  format: (value: number) => string,
): Column<Record<Key, number>> {
  return { title, kind: "number", value: (row) => row[key], cell: (row) => format(row[key]) };
}

function Described({ name, details }: { name: string; details: (string | null)[] }) {
  return (
    <>
      <b>{name}</b>
      <div className="muted">{printable(details.filter(Boolean).join(" · "))}</div>
    </>
  );
}

function TopicLink({ name }: { name: string }) {
  return <Link to={href`/topics/${name}/activity`}>{printable(name)}</Link>;
}

const BYTE_COLUMNS = [figure("In/s", "bytes_in_per_second", bytes), figure("Out/s", "bytes_out_per_second", bytes)];

const CLIENT_COLUMNS: Column<Client>[] = [
  {
    title: "Client",
    kind: "wrap",
    value: nameOf,
    cell: (row) => <Described name={nameOf(row)} details={[row.user, row.address, row.software]} />,
  },
  {
    title: "Topics",
    kind: "wrap",
    cell: ({ topics }) =>
      topics.length ? (
        <span title={topics.map(({ name }) => name).join("\n")}>
          <TopicLink name={topics[0].name} /> {topics.length > 1 && `+${topics.length - 1}`}
        </span>
      ) : (
        UNKNOWN
      ),
  },
  figure("Requests/s", "requests_per_second", compact),
  ...BYTE_COLUMNS,
  {
    ...figure("Errors", "error_count", count),
    cell: (row) => (
      <span title={row.errors.map((error) => `${error.name}: ${error.count}`).join("\n")}>
        {count(row.error_count)}
      </span>
    ),
  },
  figure("New producers", "new_producer_ids", count),
  figure("Throttled", "throttled_ms", duration),
];

const SLOW_COLUMNS: Column<SlowRequest>[] = [
  {
    title: "Request",
    kind: "wrap",
    value: (row) => row.time,
    cell: (row) => (
      <Described
        name={`${row.request} on broker ${row.broker}`}
        details={[timestamp(row.time).slice(11, 19), nameOf(row), row.partition]}
      />
    ),
  },
  figure("Total", "total_ms", duration),
  figure("Queue", "queue_ms", duration),
  figure("Disk", "disk_ms", duration),
  {
    ...figure("Follower", "replication_ms", duration),
    cell: (row) => duration(row.replication_ms) + (row.follower === null ? "" : ` (broker ${row.follower})`),
  },
  figure("Processing", "processing_ms", duration),
  figure("Network", "network_ms", duration),
];

const PARTITION_COLUMNS: Column<Partition>[] = [
  { title: "Topic", kind: "wide", value: (row) => row.topic, cell: (row) => <TopicLink name={row.topic} /> },
  figure("Partition", "partition", String),
  figure("Records/s", "records_in_per_second", compact),
  ...BYTE_COLUMNS,
];

const GROUP_COLUMNS: Column<LaggingGroup>[] = [
  {
    title: "Group",
    kind: "wide",
    value: (row) => row.group,
    cell: ({ group, type }) => <Link to={groupPath({ id: group, type })}>{printable(group) || "(empty id)"}</Link>,
  },
  { title: "State", value: (row) => row.state, cell: (row) => <GroupState state={row.state} /> },
  {
    title: "Lag",
    kind: "number",
    value: ({ lag }) => lag.unread,
    cell: ({ lag }) => atLeast(lag.unread, lag.complete),
  },
  { title: "Oldest unread", kind: "number", value: ({ lag }) => lag.oldest?.age_ms, cell: ({ lag }) => oldestAge(lag) },
  { title: "In partition", kind: "wrap", value: ({ lag }) => (lag.oldest ? partitionName(lag.oldest) : UNKNOWN) },
];

function Activity({ summary }: { summary: Summary }) {
  const [search, setSearch] = useParam("search");
  const matches = (row: Client) =>
    [nameOf(row), row.user, row.address, ...row.topics.map(({ name }) => name)].some((text) => includes(text, search));
  // The notes say which brokers, topics and groups are left out.
  const none = (title: string) => <Empty title={summary.notes.length ? "None in what could be read" : title} />;
  const unlisted = summary.findings.length - LISTED_FINDINGS;
  return (
    <>
      {summary.findings.slice(0, LISTED_FINDINGS).map(({ kind, text, remedy }, i) => (
        <Notice key={i} tone="warn">
          <strong>{kind[0].toUpperCase() + kind.slice(1)}:</strong> {printable(text)}
          <div>{remedy}</div>
        </Notice>
      ))}
      {unlisted > 0 && <Notice tone="warn">highwater top lists {plural(unlisted, "more finding")}.</Notice>}
      {summary.notes.length > 0 && <Notice tone="plain">{summary.notes.join(" ")}</Notice>}
      <Card>
        <div className="toolbar">
          <Search label="Search clients" value={search} onChange={setSearch} />
        </div>
        <Table
          rows={summary.clients.filter(matches)}
          columns={CLIENT_COLUMNS}
          rowKey={(row) => JSON.stringify([row.client_id, row.user, row.address])}
          pageSize={20}
          empty={<Empty title="No client matches" />}
        />
      </Card>
      <Card title="Slow requests">
        <Table
          rows={summary.slow_requests}
          columns={SLOW_COLUMNS}
          rowKey={(row) => summary.slow_requests.indexOf(row)}
          pageSize={10}
          empty={none("No slow requests")}
        />
      </Card>
      <Card title="Busiest partitions">
        <Table
          rows={summary.partitions}
          columns={PARTITION_COLUMNS}
          rowKey={(row) => `${row.topic}-${row.partition}`}
          pageSize={10}
          empty={none("No records were written or read")}
        />
      </Card>
      <Card title="Lagging groups">
        <Table
          rows={summary.groups}
          columns={GROUP_COLUMNS}
          rowKey={(row) => row.group}
          pageSize={10}
          empty={none("No lagging groups")}
        />
      </Card>
    </>
  );
}

export function Clients() {
  const resource = useResource<Summary>("/api/clients", 2000);
  const { data } = resource;
  const found = data?.findings.length;
  return (
    <Page
      title="Clients"
      badge={
        data &&
        (found ? (
          <Badge tone="warn">{plural(found, "finding")}</Badge>
        ) : data.notes.length ? (
          <Badge>no known findings</Badge>
        ) : (
          <Badge tone="good">no findings</Badge>
        ))
      }
      subtitle={
        data &&
        `The last ${plural(Math.round(data.window_ms / 1000), "second")} on ${plural(data.brokers.length, "broker")}`
      }
    >
      <Loaded resource={resource}>{(summary) => <Activity summary={summary} />}</Loaded>
    </Page>
  );
}
