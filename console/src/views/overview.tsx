// Cluster health, traffic charts and brokers.
import { useResource, useSession } from "../api";
import { TimeChart } from "../components/chart";
import { RangeTitle } from "../components/history";
import { Card, Loaded, Meter, Notice, Page, Stats, Unknown, Unread } from "../components/page";
import { Table } from "../components/table";
import { bytes, compact, count, duration, UNKNOWN } from "../format";
import { href, Link, useParam } from "../router";
import { BrokerHealth, BrokerState, Findings, Health, HealthBadge, ProblemNotice } from "./health";

type Figure = "records_in" | "bytes_in" | "bytes_out" | "produce_ms" | "lag";
interface Traffic {
  interval_ms: number;
  problem: string | null;
  points: ({ time: number } & Partial<Record<Figure, number | null>>)[];
}

export function Overview() {
  const cluster = useResource<Health>("/api/health", 3000);
  const hasServices = Object.values(useSession().services).some(Boolean);
  const services = useResource<Findings>(hasServices ? "/api/service-health" : null, 15_000);
  const all = <Key extends "problems" | "notes" | "skipped">(key: Key) =>
    [cluster.data, services.data].flatMap((found): Findings[Key][number][] => found?.[key] ?? []);
  return (
    <Page
      title="Overview"
      badge={<HealthBadge checks={hasServices ? [cluster, services] : [cluster]} />}
      subtitle={
        cluster.data && (
          <>
            Cluster <code>{cluster.data.cluster_id}</code>
          </>
        )
      }
    >
      <Loaded resource={cluster}>
        {(health) => (
          <>
            {all("problems").map((problem, i) => (
              <ProblemNotice key={i} problem={problem} linksToMap />
            ))}
            <Unread what="The health of the services" resource={services} />
            {all("notes").length > 0 && (
              <Notice tone="plain">
                {all("notes").map((note, i) => (
                  <div key={i}>{note}</div>
                ))}
              </Notice>
            )}
            <Summary health={health} />
            <Charts />
            <Brokers brokers={health.brokers} />
            {all("skipped").length > 0 && <p className="muted">Not checked: {all("skipped").join(", ")}.</p>}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Summary({ health }: { health: Health }) {
  const quorum = useResource<{ leader: number; voters: unknown[] }>("/api/quorum", 10_000);
  const voters = quorum.error ? undefined : quorum.data?.voters.length;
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
            {voters !== undefined && voters > 1 && <small>{voters} voters</small>}
            {quorum.error && health.controller !== null && <Unknown what="Voters" error={quorum.error} />}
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
  if (!data) return error ? <Notice tone={error.status === 403 ? "plain" : "warn"}>{error.message}</Notice> : null;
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
