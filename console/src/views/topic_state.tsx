// A topic's state by the health check. The metadata alone may still name a dead broker as leader and as in sync.
import { useMemo } from "react";
import { ApiError, useResource } from "../api";
import { Badge, Unknown } from "../components/page";
import { count } from "../format";
import { Health, isConclusive, Problem } from "./health";

/** By the metadata, which comes sooner. */
export interface TopicCounts {
  name: string;
  under_replicated: number;
  offline: number;
}

interface Trouble {
  count: number;
  label: string;
  isCritical: boolean;
}

export interface TopicStates {
  troubleOf: (topic: TopicCounts) => Trouble | undefined;
  /** A topic without trouble is known to be in sync. */
  isCertain: boolean;
  isChecking: boolean;
  error?: ApiError;
}

const LABELS: Partial<Record<string, string>> = {
  offline_partitions: "offline",
  under_replicated: "under-replicated",
  under_min_isr: "below the minimum ISR",
  unwritable_partitions: "not writable",
  unreadable_partitions: "not readable",
};

/** The first problem of each topic, which is its worst. */
function troublesIn(problems: Problem[]): Map<string, Trouble> {
  const troubles = new Map<string, Trouble>();
  for (const { code, severity, partitions = {} } of problems)
    for (const [topic, { length }] of Object.entries(partitions))
      if (!troubles.has(topic))
        troubles.set(topic, { count: length, label: LABELS[code] ?? "faulty", isCritical: severity === "critical" });
  return troubles;
}

export function useTopicStates(): TopicStates {
  const { data, error } = useResource<Health>("/api/health?partitions=true", 10_000);
  const troubles = useMemo(() => troublesIn(data?.problems ?? []), [data]);
  const troubleOf = ({ name, offline, under_replicated }: TopicCounts) => {
    const found = troubles.get(name);
    if (found?.isCritical) return found;
    if (offline) return { count: offline, label: "offline", isCritical: true };
    return under_replicated ? { count: under_replicated, label: "under-replicated", isCritical: false } : found;
  };
  const isCertain = !!data && !error && isConclusive(data);
  return { troubleOf, isCertain, isChecking: !data && !error, error };
}

/** Sorts the worst first. */
export function rankOf(topic: TopicCounts, { troubleOf }: TopicStates): number {
  const trouble = troubleOf(topic);
  return trouble ? -trouble.count * (trouble.isCritical ? 1e6 : 1) : 0;
}

export function TopicState({ topic, states }: { topic: TopicCounts; states: TopicStates }) {
  const trouble = states.troubleOf(topic);
  const doubt = states.isChecking ? <Badge>checking</Badge> : !states.isCertain && <Unknown error={states.error} />;
  if (!trouble) return doubt || <Badge tone="good">in sync</Badge>;
  // The check takes longest in an outage, when the metadata understates the trouble.
  return (
    <>
      <Badge tone={trouble.isCritical ? "bad" : "warn"}>
        {count(trouble.count)} {trouble.label}
      </Badge>{" "}
      {!trouble.isCritical && doubt}
    </>
  );
}
