// The partition map: a row for each partition, and a column for each broker, grouped by rack.
import { useMemo, useState } from "react";
import { query, Resource, useDebounced, useResource } from "../api";
import { Checkbox, Search } from "../components/form";
import { Card, Empty, Loaded, Page, Unread, Writable } from "../components/page";
import { Pager } from "../components/table";
import { count } from "../format";
import { href, Link, setQuery, useQuery } from "../router";
import { DOUBTS, Health, isConclusive, Problem, ProblemNotice } from "./health";
import type { MapBroker, MapPage, MapRow } from "./partition_types";
import { MoveReplicas } from "./reassignments";

const PAGE_SIZE = 100;
const PROBLEM_LABELS: Partial<Record<string, string>> = {
  offline_partitions: "no leader",
  unwritable_partitions: "not writable",
  unreadable_partitions: "not readable",
  replicas_damaged: "damaged replica",
  tiered_storage: "tiering error",
};

/** What the health check says about the rows and columns. The metadata alone still names a dead broker as the leader. */
interface Verdicts {
  /** The worst of a partition. */
  problemOf: (row: MapRow) => Problem | undefined;
  stateOf: (broker: MapBroker) => string;
  isChecked: boolean;
}

function useVerdicts({ data, error }: Resource<Health>): Verdicts {
  return useMemo(() => {
    const worst = new Map<string, Problem>();
    for (const problem of [...(data?.problems ?? [])].reverse())
      for (const [topic, indexes] of Object.entries(problem.partitions ?? {}))
        for (const index of indexes) worst.set(`${topic}/${index}`, problem);
    return {
      problemOf: (row) => worst.get(`${row.topic}/${row.partition}`),
      stateOf: ({ id, up }) => (up ? (data?.brokers.find((one) => one.id === id)?.state ?? "up") : "down"),
      isChecked: !!data && !error,
    };
  }, [data, error]);
}

/** What an empty list of problems means. */
function withoutProblems({ data, error }: Resource<Health>, isFiltered: boolean): string {
  if (!data || error || !isConclusive(data)) return "No problem was found, but not everything could be checked";
  if (isFiltered) return "No partition that matches has a problem";
  if (data.problems.some((problem) => problem.on_map)) return "The last check found problems, which may have ended";
  return "Every partition has a leader and a full ISR";
}

export function Partitions() {
  return (
    <Page title="Partition map" subtitle="Where each replica is, and its log end offset.">
      <PartitionMap />
    </Page>
  );
}

export function PartitionMap({ topic }: { topic?: string }) {
  const values = useQuery();
  const [search, problems, internal] = ["q", "problems", "internal"].map((name) => values.get(name) ?? "");
  const page = Math.max(0, Math.floor(Number(values.get("page"))) || 0);
  const filters = {
    topic,
    search: useDebounced(search.trim()),
    problems,
    internal,
    skip: page * PAGE_SIZE,
    limit: PAGE_SIZE,
  };
  const resource = useResource<MapPage>(`/api/partitions?${query(filters)}`, 2000, { keep: true });
  // Apart from the rows, which must not wait for a silent broker.
  const health = useResource<Health>("/api/health?partitions=true", 3000);
  const verdicts = useVerdicts(health);
  const concerns = ({ code, on_map, partitions = {} }: Problem) =>
    DOUBTS.includes(code) || (on_map && (!topic || Object.hasOwn(partitions, topic)));
  const [moving, setMoving] = useState<MapRow>();
  const filter = (name: string) => (value: string | boolean) =>
    setQuery({ [name]: value ? String(value) : "", page: "" });
  return (
    <Loaded resource={resource}>
      {(map) => (
        <>
          <Unread what="The health of the partitions" resource={health} />
          {health.data?.problems.filter(concerns).map((problem, i) => (
            <ProblemNotice key={i} problem={problem} />
          ))}
          <Card>
            <div className="toolbar">
              {!topic && <Search label="Filter topics" value={search} onChange={filter("q")} />}
              <Checkbox label="Only problems" value={!!problems} onChange={filter("problems")} />
              {!topic && <Checkbox label="Internal topics" value={!!internal} onChange={filter("internal")} />}
              <div className="legend">
                <span className="replica leader">Leader</span>
                <span className="replica in-sync">In sync</span>
                <span className="replica lagging">Out of sync</span>
                <span className="replica offline">Offline</span>
              </div>
            </div>
            {map.partitions.length ? (
              <Matrix map={map} verdicts={verdicts} showsTopic={!topic} onMove={setMoving} />
            ) : problems && !health.data && !health.error ? (
              <div className="loading" role="status" aria-label="Loading" />
            ) : (
              <Empty
                title={
                  problems && !page ? withoutProblems(health, !!(topic || filters.search)) : "No partitions to show"
                }
                icon="grid"
              />
            )}
            <Pager
              page={page}
              pageSize={PAGE_SIZE}
              total={map.total}
              onPage={(next) => setQuery({ page: next ? String(next) : "" })}
            />
            {moving && <MoveReplicas row={moving} onClose={() => setMoving(undefined)} />}
          </Card>
        </>
      )}
    </Loaded>
  );
}

function Matrix(props: { map: MapPage; verdicts: Verdicts; showsTopic: boolean; onMove: (row: MapRow) => void }) {
  const { map, verdicts, showsTopic, onMove } = props;
  const brokers = [...map.brokers].sort((a, b) => (a.rack ?? "").localeCompare(b.rack ?? "") || a.id - b.id);
  const racks = [...new Set(brokers.map((broker) => broker.rack))];
  const isSilent = ({ id }: MapBroker) =>
    !verdicts.isChecked && map.partitions.some((row) => row.replicas.includes(id) && row.log_ends[id] === undefined);
  const edge = (i: number) => (i === 0 || brokers[i - 1].rack !== brokers[i].rack ? "broker edge" : "broker");
  return (
    <div className="scroll">
      <table className="map fold">
        <thead>
          {racks.some(Boolean) && (
            <tr>
              <td colSpan={showsTopic ? 5 : 4} />
              {racks.map((rack) => (
                <th
                  key={rack}
                  className="broker edge"
                  colSpan={brokers.filter((broker) => broker.rack === rack).length}
                >
                  {rack ? `Rack ${rack}` : "No rack"}
                </th>
              ))}
              <td className="edge" />
            </tr>
          )}
          <tr>
            {showsTopic && <th>Topic</th>}
            <th className="number">Partition</th>
            <th className="number">ISR</th>
            <th className="number">Log start</th>
            <th className="number">High watermark</th>
            {brokers.map((broker, i) => (
              <th key={broker.id} className={edge(i)}>
                <Link to={href`/brokers/${broker.id}`}>Broker {broker.id}</Link>
                {verdicts.stateOf(broker) !== "up" ? (
                  <small className="bad">{verdicts.stateOf(broker)}</small>
                ) : isSilent(broker) ? (
                  <small className="warn">no response yet</small>
                ) : (
                  <small>
                    leads {count(broker.leaders)} of {count(broker.replicas)}
                  </small>
                )}
              </th>
            ))}
            <th className="buttons edge">
              <span>Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {map.partitions.map((row, index) => {
            const continues = map.partitions[index - 1]?.topic === row.topic;
            return (
              <tr
                key={`${row.topic}/${row.partition}`}
                className={continues ? "continues" : undefined}
                aria-label={`${row.topic}-${row.partition}`}
              >
                {showsTopic && (
                  <td className="topic main">
                    <Link
                      to={href`/topics/${row.topic}`}
                      title={row.topic}
                      className={continues ? "repeated" : undefined}
                    >
                      {row.topic}
                    </Link>
                  </td>
                )}
                <td className={showsTopic ? "number" : "number main"} data-title="Partition">
                  {row.partition}
                </td>
                <IsrCell row={row} problem={verdicts.problemOf(row)} />
                <td className="number muted" data-title="Log start">
                  {count(row.log_start)}
                </td>
                <td className="number" data-title="High watermark">
                  {count(row.high_watermark)}
                </td>
                {brokers.map((broker, i) => (
                  <td key={broker.id} className={edge(i)} data-title={`Broker ${broker.id}`}>
                    {row.replicas.includes(broker.id) && <Replica row={row} broker={broker} verdicts={verdicts} />}
                  </td>
                ))}
                <td className="buttons edge">
                  <Writable>
                    <button className="quiet" onClick={() => onMove(row)}>
                      Move
                    </button>
                  </Writable>
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}

function IsrCell({ row, problem }: { row: MapRow; problem?: Problem }) {
  const label = row.leader === null ? "no leader" : problem && PROBLEM_LABELS[problem.code];
  const isShort = row.isr.length < row.replicas.length;
  const tone = row.leader === null || problem?.severity === "critical" ? "bad" : problem || isShort ? "warn" : "muted";
  return (
    <td className={`number ${tone}`} data-title={label ? undefined : "ISR"} title={problem?.summary}>
      {label ?? `${row.isr.length}/${row.replicas.length}`}
    </td>
  );
}

function Replica({ row, broker, verdicts }: { row: MapRow; broker: MapBroker; verdicts: Verdicts }) {
  const isUp = verdicts.stateOf(broker) === "up";
  const end = row.log_ends[broker.id];
  const behind = end === undefined ? 0 : (row.high_watermark ?? 0) - end;
  let [kind, role] = ["lagging", "Out of sync"];
  if (!isUp) [kind, role] = ["offline", "Offline"];
  else if (end === undefined && !verdicts.isChecked) [kind, role] = ["unchecked", "Not checked"];
  else if (row.leader === broker.id) [kind, role] = ["leader", "Leader"];
  else if (row.isr.includes(broker.id)) [kind, role] = ["in-sync", "In sync"];
  const label = `${role} on broker ${broker.id}, log end ${end ?? "unknown"}${row.replicas[0] === broker.id ? ", preferred leader" : ""}`;
  return (
    <span className={`replica ${kind}`} role="img" aria-label={label} title={label}>
      {isUp ? count(end) : "offline"}
      {behind > 0 && <small> −{count(behind)}</small>}
    </span>
  );
}
