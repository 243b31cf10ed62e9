// The findings of the health checks, which the overview, the partition map and `highwater status` share.
import { Resource } from "../api";
import { Badge, Notice, Unknown } from "../components/page";
import { count } from "../format";
import { href, Link } from "../router";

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

export interface Problem extends Finding {
  severity: "degraded" | "critical";
  causes: Finding[];
  commands: string[];
  /** The connector, mirror or query. */
  work: string | null;
  on_map: boolean;
  /** With ?partitions=true: the indexes of each topic. */
  partitions?: Record<string, number[]>;
}

/** The response of /api/service-health. */
export interface Findings {
  status: "healthy" | "degraded" | "critical";
  problems: Problem[];
  skipped: string[];
  notes: string[];
}

/** The response of /api/health. */
export interface Health extends Findings {
  cluster_id: string;
  controller: number | null;
  topics: number;
  partitions: number;
  brokers: BrokerHealth[];
}

const EXAMPLES = 4;
const WORK_PAGES: Partial<Record<string, (name: string) => string>> = {
  connector: (name) => href`/connectors/${name}`,
  mirror: (name) => href`/mirrors/${name}`,
  query: (name) => href`/sql/queries/${name}`,
};

/** With these problems, the brokers' metadata may be old or incomplete. */
export const DOUBTS = ["no_controller", "brokers_cut_off", "cluster_split", "state_unknown"];

/** Whether a partition without a problem is known to be fine. */
export const isConclusive = ({ skipped, problems }: Health) =>
  !skipped.includes("leaders") && !problems.some(({ code }) => DOUBTS.includes(code));

export const BrokerState = ({ broker }: { broker: BrokerHealth }) => (
  <Badge tone={broker.state === "up" ? "good" : "bad"}>{broker.state}</Badge>
);

/** The worst that any of the checks has just found. It is healthy only if all of them have run completely. */
export function HealthBadge({ checks }: { checks: Resource<Findings>[] }) {
  const found = checks.flatMap(({ data, error }) => (data && !error ? [data] : []));
  const error = checks.find((check) => check.error)?.error;
  if (found.some(({ status }) => status === "critical")) return <Badge tone="bad">critical</Badge>;
  if (found.some(({ status }) => status === "degraded")) return <Badge tone="warn">degraded</Badge>;
  if (error) return <Unknown error={error} />;
  if (found.length < checks.length) return <Badge>checking</Badge>;
  if (found.some(({ skipped }) => skipped.length)) return <Badge>no known problem</Badge>;
  return <Badge tone="good">healthy</Badge>;
}

function examples(finding: Finding): string {
  // A bare id would read as a count.
  const noun = finding.code.startsWith("controllers") ? "controller" : "broker";
  const shown = finding.examples.slice(0, EXAMPLES).map((name) => (/^\d+$/.test(name) ? `${noun} ${name}` : name));
  const more = finding.count - shown.length;
  if (!shown.length) return finding.summary.endsWith(".") ? "" : ".";
  return `: ${shown.join(", ")}${more > 0 ? ` and ${count(more)} more` : ""}.`;
}

/** The summary of a connector, mirror or query starts with its kind and its name, which links to its page. */
function Summary({ problem: { code, summary, work } }: { problem: Problem }) {
  const kind = code.split("_")[0];
  const page = WORK_PAGES[kind];
  const label = `${kind} ${work}`;
  if (!work || !page || !summary.startsWith(label)) return <strong>{summary}</strong>;
  return (
    <strong>
      {kind[0].toUpperCase() + kind.slice(1)} <Link to={page(work)}>{work}</Link>
      {summary.slice(label.length)}
    </strong>
  );
}

export function ProblemNotice({ problem, linksToMap }: { problem: Problem; linksToMap?: boolean }) {
  return (
    <Notice tone={problem.severity === "critical" ? "bad" : "warn"}>
      <Summary problem={problem} />
      {examples(problem)} {linksToMap && problem.on_map && <Link to="/partitions?problems=true">Show on the map</Link>}
      {problem.remedy && <div>{problem.remedy}</div>}
      {problem.commands.map((command) => (
        <div key={command}>
          <code>{command}</code>
        </div>
      ))}
      {problem.causes.map((cause) => (
        <div key={cause.code}>
          {cause.summary}
          {examples(cause)} {cause.remedy}
        </div>
      ))}
    </Notice>
  );
}
