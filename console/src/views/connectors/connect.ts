// Connect's paths and types. Apache's workers do not report lag, retries, progress, gaps or the last error.
import { proxy, url } from "../../api";
import { ownerText } from "../../components/owner";
import { WorkProblem } from "../../components/state";
import { bytes, count, timestamp, UNKNOWN } from "../../format";
import { href } from "../../router";

export type Settings = Record<string, string>;

/** Changes of a table that have no events. */
export interface Gap {
  table: string;
  reason: string;
}

export interface Job {
  state: string;
  worker_id: string;
  trace?: string;
  retrying?: boolean;
  last_error?: string;
  last_error_ms?: number;
  last_progress_ms?: number;
  lag?: number;
  lag_bytes?: number;
  gaps?: Gap[];
  unlisted_gaps?: number;
}

export interface Status {
  name: string;
  type: string;
  cluster?: string; // only with several Connect clusters
  is_apache?: boolean; // likewise
  owner?: string; // only with login
  orphaned?: boolean; // the owner has left
  deletion_note?: string; // what would stay in the database
  capture?: { mode: string; reason?: string };
  kept_settings?: Settings; // defaults of the release that created it
  problem?: WorkProblem | null;
  connector: Job;
  tasks: (Job & { id: number })[];
}

export interface Entry {
  status?: Status;
  info?: { config: Settings };
  cluster?: string;
  namesakes?: Entry[]; // on other Connect clusters
}

export interface Clusters {
  clusters: string[];
  missing: { cause: string; is_outage: boolean }[];
}

export interface Plugin {
  class: string;
  type: string;
  clusters?: string[];
}

export interface Key {
  definition: {
    name: string;
    type: string;
    required: boolean;
    default_value: string | null;
    documentation: string;
    group: string | null;
  };
  value: { recommended_values: string[]; errors: string[]; visible: boolean } | null;
}

export interface Validation {
  error_count: number;
  configs: Key[];
  cluster?: string;
  warning?: string;
}

export const CLUSTERS = proxy("connect", "/highwater/clusters");
export const withNamesakes = (entries: Record<string, Entry>) =>
  Object.values(entries).flatMap((entry) => [entry, ...(entry.namesakes ?? [])]);
export const connectorPage = (name: string, cluster?: string, tab = "") =>
  href`/connectors/${name}` + tab + (cluster ? url`?connect=${cluster}` : "");

/** On the Connect cluster that the page's query names. Otherwise the server chooses. */
export function connect(path: string) {
  const cluster = new URLSearchParams(location.search).get("connect");
  return proxy("connect", (cluster ? url`/clusters/${cluster}` : "") + path);
}

export const connectorPath = (name: string) => connect(url`/connectors/${name}`);
export const shortName = (className = "") => className.slice(className.lastIndexOf(".") + 1);

export const ownerOf = ({ owner, orphaned }: Status) => ownerText(owner, orphaned);
export const stateOf = (job: Job) => (job.retrying && job.state === "RUNNING" ? "RETRYING" : job.state);
export const errorOf = (job: Job) => job.trace ?? job.last_error ?? "";
/** The root cause of a Java exception without its package, or else the first line. */
export const causeOf = (trace: string) =>
  trace
    .split("\nCaused by: ")
    .pop()!
    .split("\n", 1)[0]
    .replace(/^([a-z]\w*\.)+(?=\w+(Exception|Error)\b)/, "");

/** A connector is RUNNING even if its tasks are not, so their trouble takes precedence. */
export function overallState({ connector, tasks }: Status): string {
  const states = [connector, ...tasks].map(stateOf);
  return ["FAILED", "RETRYING", "UNASSIGNED"].find((state) => states.includes(state)) ?? states[0];
}

/** Unknown if one task's part is. */
function total(jobs: Job[], key: "lag" | "lag_bytes"): number | undefined {
  return jobs.length && jobs.every((job) => key in job)
    ? jobs.reduce((sum, job) => sum + (job[key] ?? 0), 0)
    : undefined;
}

export const gapCount = (jobs: Job[]) =>
  jobs.reduce((sum, job) => sum + (job.gaps?.length ?? 0) + (job.unlisted_gaps ?? 0), 0);

export const progressOf = (jobs: Job[]) => Math.max(0, ...jobs.map((job) => job.last_progress_ms ?? 0));
export const progressText = (jobs: Job[]) => (progressOf(jobs) ? timestamp(progressOf(jobs)) : UNKNOWN);

export const lagOf = (jobs: Job[]) => total(jobs, "lag") ?? total(jobs, "lag_bytes");
export const lagText = (jobs: Job[]) => (jobs.some((job) => "lag" in job) ? count : bytes)(lagOf(jobs));
