// Mirrors that keep offsets are connectors whose task publishes a report. Null is unknown.
import { proxy } from "../../api";
import { connectorPath, Entry, errorOf, overallState, Settings, Status } from "../connectors/connect";

export interface Lag {
  lag: number | null;
  lag_ms: number | null;
}

export interface PartitionReport extends Lag {
  partition: number;
  state: string;
  error: string | null;
  end: number | null;
  position: number | null;
  source_end: number | null;
  lost: [from: number, to: number][];
}

export interface TopicReport {
  topic: string;
  state: string;
  error: string | null;
  partitions: PartitionReport[];
}

export interface Synced {
  copied: number;
  error: string | null;
}

export interface Item {
  kind: string;
  name: string;
  state: "copied" | "pending" | "left_out" | "conflict";
  reason?: string;
}

export interface Report extends Lag {
  state: string;
  message: string | null;
  cut_off?: string | null; // since when the source is silent
  topics: TopicReport[];
  groups: Synced | null;
  connectors?: Synced | null;
  schemas: Synced | null;
  acls: Synced | null;
  settings: Synced | null;
  inventory?: Item[];
}

export type Connectors = Record<string, Entry>;

export const CONNECTORS = proxy("connect", "/connectors?expand=status&expand=info");
export const reportPath = (name: string) => `${connectorPath(name)}/report`;
export const isMirror = (config?: Settings) =>
  /^(io\.highwater\.connect\.MirrorConnector|MirrorConnector|Mirror)$/.test(config?.["connector.class"]?.trim() ?? "");
export const hasEnded = ({ state }: { state: string }) => state === "promoted" || state === "failed_over";
export const kindTitle = (kind: string) =>
  kind === "acl" ? "ACL" : kind.slice(0, 1).toUpperCase() + kind.slice(1).replace("_", " ");

/** A task that does not run has no report, so Connect's state takes precedence. */
export function mirrorState(status: Status, report?: Report): string {
  const state = overallState(status);
  if (state === "PAUSED" && report && hasEnded(report)) return report.state;
  if (state !== "FAILED" && problemsOf(status, report).length) return "needs_attention";
  if (state !== "RUNNING" && state !== "RETRYING") return state.toLowerCase();
  if (report?.state !== "mirroring") return report?.state ?? "unknown";
  if (report.cut_off) return "cut_off";
  if (status.problem?.kind === "stalled") return "stalled";
  return report.lag === null || report.message ? "waiting" : "mirroring";
}

/** What needs a person. */
export function problemsOf(status: Status, report?: Report): string[] {
  const held = status.connector.state === "PAUSED" && status.connector.trace ? [status.connector.trace] : [];
  const failed = [status.connector, ...status.tasks].filter((job) => job.state === "FAILED").map(errorOf);
  const ofTopics = (report?.topics ?? []).flatMap(({ topic, error, partitions }) => [
    ...(error ? [`${topic}: ${error}`] : []),
    ...partitions.filter(({ state }) => state === "failed").map((one) => `${topic}-${one.partition}: ${one.error}`),
  ]);
  const conflicts = (report?.inventory ?? [])
    .filter(({ kind, state }) => state === "conflict" && kind !== "topic")
    .map(({ kind, name, reason }) => `${kindTitle(kind)} ${name}: ${reason}`);
  return [...held, ...failed, ...ofTopics, ...conflicts];
}

/** What the inventory does not show: lost records, and errors that concern a whole kind. */
export function notesOf(report: Report): [subject: string, text: string][] {
  const notes: [string, string][] = [];
  for (const { topic, partitions } of report.topics)
    for (const { partition, lost } of partitions)
      for (const [from, to] of lost)
        notes.push([
          `Offsets ${from} to ${to - 1} of ${topic}-${partition}`,
          "The source deleted them before they were copied.",
        ]);
  const { groups, connectors, schemas, acls, settings } = report;
  const kinds = { Groups: groups, Connectors: connectors, Schemas: schemas, ACLs: acls, Settings: settings };
  for (const [title, synced] of Object.entries(kinds)) if (synced?.error) notes.push([title, synced.error]);
  return notes;
}
