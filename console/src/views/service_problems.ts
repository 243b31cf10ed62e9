// What the overview reports about the other services: work that is held, failed or stalled, and services that are silent.
import { useEffect, useState } from "react";
import { api, asError, proxy, Service, useSession } from "../api";
import { href } from "../router";
import { causeOf, CLUSTERS, Clusters, connectorPage, errorOf, Status, withNamesakes } from "./connectors/connect";
import { CONNECTORS, Connectors, isMirror, mirrorsWithProblems } from "./mirrors/report";
import { execute, QuerySummary } from "./sql/ksql";

export interface ServiceProblem {
  summary: string;
  /** What does not work, and its page. */
  subjects: [name: string, to: string][];
  /** The cause and the remedy for the first subject. */
  advice?: string;
}

/** As the services report it. Older ones and Apache's workers do not. */
interface Reported {
  problem?: { kind: string; cause: string; remedy: string } | null;
}

interface Trouble extends Reported {
  summary: string;
  name: string;
  to: string;
}

const REFRESH_MS = 15_000;
const QUERY_SUMMARIES: Partial<Record<string, string>> = {
  held: "SQL queries that are held",
  failed: "SQL queries that have failed",
  stalled: "SQL queries that are stalled",
};

async function connectorTroubles(): Promise<Trouble[]> {
  const entries = await api<Connectors>("GET", CONNECTORS);
  const mirrors = await mirrorsWithProblems(entries);
  const { missing } = await api<Clusters>("GET", CLUSTERS);
  const outages = missing
    .filter(({ is_outage }) => is_outage)
    .map(({ cause }) => ({ summary: "Connect workers that do not answer", name: cause, to: "/connectors" }));
  const troubles = withNamesakes(entries).flatMap(({ status, info, cluster }): Trouble[] => {
    if (!status) return [];
    const { name, connector, tasks, problem }: Status & Reported = status;
    const to = isMirror(info?.config) ? href`/mirrors/${name}` : connectorPage(name, cluster);
    if (problem?.kind === "held" || (connector.state === "PAUSED" && connector.trace))
      return [{ summary: "Connectors and mirrors that are held", name, to, problem }];
    const summary = "Connectors and tasks that have failed";
    if (mirrors.includes(name)) return [{ summary, name: `a part of mirror ${name}`, to }];
    if (problem?.kind === "stalled") return [{ summary: "Connectors and mirrors that are stalled", name, to, problem }];
    const failed = tasks.filter((task) => task.state === "FAILED").map((task) => `task ${task.id} of ${name}`);
    const names = connector.state === "FAILED" ? [name] : failed;
    const job = [connector, ...tasks].find(({ state }) => state === "FAILED");
    const traced = job && {
      kind: "failed",
      cause: causeOf(errorOf(job)),
      remedy: "Remove the cause, then restart it.",
    };
    return names.map((text) => ({ summary, name: text, to: connectorPage(name, cluster), problem: problem ?? traced }));
  });
  return [...outages, ...troubles];
}

async function queryTroubles(): Promise<Trouble[]> {
  const queries = (await execute("SHOW QUERIES;"))[0].queries as (QuerySummary & Reported)[];
  return queries.flatMap(({ id, state, problem }) => {
    const summary = QUERY_SUMMARIES[problem?.kind ?? (state === "ERROR" ? "failed" : "")];
    return summary ? [{ summary, name: id, to: href`/sql/queries/${id}`, problem }] : [];
  });
}

const CHECKS: Record<Service, [title: string, find: () => Promise<Trouble[]>]> = {
  registry: ["Schema Registry", () => api("GET", proxy("registry", "/schemas/types")).then(() => [])],
  connect: ["Connect", connectorTroubles],
  sql: ["The SQL server", queryTroubles],
};

function grouped(troubles: Trouble[]): ServiceProblem[] {
  return [...new Set(troubles.map(({ summary }) => summary))].map((summary) => {
    const alike = troubles.filter((trouble) => trouble.summary === summary);
    const { name, problem } = alike[0];
    const which = alike.length > 1 ? `${name}: ` : "";
    return {
      summary,
      subjects: alike.map(({ name, to }) => [name, to]),
      advice: problem ? `${which}${problem.cause.replace(/\.$/, "")}. ${problem.remedy}` : undefined,
    };
  });
}

async function check(service: Service): Promise<ServiceProblem[]> {
  const [title, find] = CHECKS[service];
  try {
    return grouped(await find());
  } catch (caught) {
    const { status, message } = asError(caught);
    // A missing right is no fault of the service.
    return status >= 500 ? [{ summary: `${title} could not be checked. ${message}`, subjects: [] }] : [];
  }
}

export function useServiceProblems(service: Service): ServiceProblem[] {
  const isConfigured = useSession().services[service];
  const [problems, setProblems] = useState<ServiceProblem[]>([]);
  useEffect(() => {
    if (!isConfigured) return;
    let [timer, isOpen] = [0, true];
    const refresh = async () => {
      if (!document.hidden) setProblems(await check(service));
      if (isOpen) timer = setTimeout(refresh, document.hidden ? 500 : REFRESH_MS);
    };
    void refresh();
    return () => {
      isOpen = false;
      clearTimeout(timer);
    };
  }, [service, isConfigured]);
  return problems;
}
