// Cluster health, traffic charts and brokers.
import { Fragment } from "react";
import { useResource } from "../api";
import { TimeChart } from "../components/chart";
import { RangeTitle } from "../components/history";
import { Badge, Card, Loaded, Meter, Notice, Page, Stats } from "../components/page";
import { Table } from "../components/table";
import { bytes, compact, count, duration, UNKNOWN } from "../format";
import { href, Link, useParam } from "../router";
import { ServiceProblem, useServiceProblems } from "./service_problems";

export interface BrokerHealth {
  id: number;
  host: string;
  port: number;
  rack: string | null;
  state: "up" | "down" | "unreachable";
  leaders: number;
  replicas: number;
  disk_used_percent: number | null;
}

interface Finding {
  code: string;
  summary: string;
  count: number;
  examples: string[];
  remedy: string | null;
}

export interface Health {
  status: "healthy" | "degraded" | "critical";
  cluster_id: string;
  controller: number | null;
  topics: number;
  partitions: number;
  brokers: BrokerHealth[];
  problems: (Finding & { severity: string; causes: Finding[] })[];
  skipped: string[];
}

type Figure = "records_in" | "bytes_in" | "bytes_out" | "produce_ms" | "lag";
interface Traffic {
  interval_ms: number;
  problem: string | null;
  points: ({ time: number } & Partial<Record<Figure, number | null>>)[];
}

const EXAMPLES = 4;
const STATUS_TONES = { healthy: "good", degraded: "warn", critical: "bad" } as const;

export const BrokerState = ({ broker }: { broker: BrokerHealth }) => (
  <Badge tone={broker.state === "up" ? "good" : "bad"}>{broker.state}</Badge>
);

function examples(problem: Finding): string {
  // A bare id would read as a count.
  const noun = problem.code.startsWith("controllers") ? "controller" : "broker";
  const shown = problem.examples.slice(0, EXAMPLES).map((name) => (/^\d+$/.test(name) ? `${noun} ${name}` : name));
  const more = problem.count - shown.length;
  return shown.length ? `: ${shown.join(", ")}${more > 0 ? ` and ${count(more)} more` : ""}.` : ".";
}

function ServiceNotice({ problem: { summary, subjects, advice } }: { problem: ServiceProblem }) {
  return (
    <Notice tone="warn">
      <strong>{summary}</strong>
      {subjects.slice(0, EXAMPLES).map(([name, to], i) => (
        <Fragment key={name}>
          {i ? ", " : ": "}
          <Link to={to}>{name}</Link>
        </Fragment>
      ))}
      {subjects.length > EXAMPLES && ` and ${count(subjects.length - EXAMPLES)} more`}
      {subjects.length > 0 && "."}
      {advice && <div>{advice}</div>}
    </Notice>
  );
}

export function Overview() {
  const resource = useResource<Health>("/api/health", 3000);
  const { data, error } = resource;
  const serviceProblems = [
    ...useServiceProblems("registry"),
    ...useServiceProblems("connect"),
    ...useServiceProblems("sql"),
  ];
  const status = data?.status === "healthy" && serviceProblems.length ? "degraded" : data?.status;
  return (
    <Page
      title="Overview"
      badge={status && (error ? <Badge>unknown</Badge> : <Badge tone={STATUS_TONES[status]}>{status}</Badge>)}
      subtitle={
        data && (
          <>
            Cluster <code>{data.cluster_id}</code>
          </>
        )
      }
    >
      <Loaded resource={resource}>
        {(health) => (
          <>
            {health.problems.map((problem) => (
              <Notice key={problem.code} tone={problem.severity === "critical" ? "bad" : "warn"}>
                <strong>{problem.summary}</strong>
                {examples(problem)}{" "}
                {/partitions|under_/.test(problem.code) && <Link to="/partitions?problems=true">Show on the map</Link>}
                {problem.remedy && <div>{problem.remedy}</div>}
                {problem.causes.map((cause) => (
                  <div key={cause.code}>
                    {cause.summary}
                    {examples(cause)} {cause.remedy}
                  </div>
                ))}
              </Notice>
            ))}
            {serviceProblems.map((problem) => (
              <ServiceNotice key={problem.summary} problem={problem} />
            ))}
            <Summary health={health} />
            <Charts />
            <Brokers brokers={health.brokers} />
            {health.skipped.length > 0 && <p className="muted">Not checked: {health.skipped.join(", ")}.</p>}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Summary({ health }: { health: Health }) {
  const quorum = useResource<{ leader: number; voters: unknown[] }>("/api/quorum", 10_000).data;
  const affected = (...codes: string[]) =>
    count(health.problems.reduce((sum, problem) => sum + (codes.includes(problem.code) ? problem.count : 0), 0));
  return (
    <Stats
      items={[
        [
          "Brokers up",
          <>
            {health.brokers.filter((broker) => broker.state === "up").length} <small>of {health.brokers.length}</small>
          </>,
        ],
        [
          "Active controller",
          <>
            {health.controller === null ? UNKNOWN : `Node ${health.controller}`}{" "}
            {quorum && quorum.voters.length > 1 && <small>{quorum.voters.length} voters</small>}
          </>,
        ],
        ["Topics", count(health.topics)],
        ["Partitions", count(health.partitions)],
        ["Under-replicated", affected("under_replicated", "under_min_isr")],
        ["Offline", affected("offline_partitions")],
      ]}
    />
  );
}

function Charts() {
  const [minutes] = useParam("minutes", "5");
  const { data, error } = useResource<Traffic>("/api/traffic", 3000);
  if (!data) return error ? <Notice tone="plain">{error.message}</Notice> : null;
  const to = data.points[data.points.length - 1]?.time ?? Date.now();
  // A console that has just started fills the width with what it has.
  const from = Math.max(to - (Number(minutes) || 5) * 60_000, Math.min(data.points[0]?.time ?? to, to - 30_000));
  const points = data.points.filter((point) => point.time >= from - data.interval_ms);
  const range = { from, to, gapMs: 3 * data.interval_ms + 5000 };
  const series = (label: string, figure: Figure) => ({
    label,
    points: points.map((point) => ({ x: point.time, y: point[figure] ?? null })),
  });
  const hasMetrics = points.some((point) => "bytes_in" in point);
  return (
    <>
      <RangeTitle title="Traffic" initial="5" />
      {error && <Notice tone="warn">The charts may be out of date. {error.message}</Notice>}
      <div className="charts">
        <TimeChart title="Records per second" series={[series("Produced", "records_in")]} format={compact} {...range} />
        {hasMetrics && (
          <>
            <TimeChart
              title="Bytes per second"
              series={[series("In", "bytes_in"), series("Out", "bytes_out")]}
              format={bytes}
              binary
              {...range}
            />
            <TimeChart
              title="Mean produce latency"
              series={[series("Latency", "produce_ms")]}
              format={duration}
              {...range}
            />
            <TimeChart title="Consumer lag in records" series={[series("Lag", "lag")]} format={compact} {...range} />
          </>
        )}
      </div>
      {data.problem && <p className="muted">Some metrics are missing: {data.problem}</p>}
      {!hasMetrics && !data.problem && points.length > 0 && (
        <p className="muted">
          To show throughput, latency and lag, set <code>highwater.console.metrics.urls</code> to the nodes' HTTP
          listeners.
        </p>
      )}
    </>
  );
}

function Brokers({ brokers }: { brokers: BrokerHealth[] }) {
  return (
    <Card title="Brokers">
      <Table
        rows={brokers}
        rowKey={(broker) => broker.id}
        columns={[
          {
            title: "Broker",
            value: (broker) => broker.id,
            cell: ({ id }) => <Link to={href`/brokers/${id}`}>Broker {id}</Link>,
          },
          { title: "State", value: (broker) => broker.state, cell: (broker) => <BrokerState broker={broker} /> },
          {
            title: "Address",
            kind: "wide",
            cell: ({ host, port }) => <code>{host ? `${host}:${port}` : UNKNOWN}</code>,
          },
          { title: "Rack", value: (broker) => broker.rack ?? UNKNOWN },
          { title: "Leaders", kind: "number", value: (broker) => broker.leaders },
          { title: "Replicas", kind: "number", value: (broker) => broker.replicas },
          {
            title: "Disk used",
            kind: "number",
            value: (broker) => broker.disk_used_percent,
            cell: ({ disk_used_percent: used }) =>
              used === null ? (
                UNKNOWN
              ) : (
                <>
                  {used}% <Meter share={used / 100} tone={used >= 90 ? "bad" : "info"} />
                </>
              ),
          },
        ]}
      />
    </Card>
  );
}
