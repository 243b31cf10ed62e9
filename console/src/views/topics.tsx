import { useMemo, useState } from "react";
import { api, url, useResource } from "../api";
import { DialogButton, FormDialog } from "../components/dialog";
import { Checkbox, Input, Option, optionalNumber, parsePairs, Search, Select, TextArea } from "../components/form";
import { Icon } from "../components/icon";
import { Badge, Card, Empty, Loaded, Page } from "../components/page";
import { Column, Table } from "../components/table";
import { bytes, count, includes, plural, UNKNOWN } from "../format";
import { href, Link, navigate, useParam } from "../router";
import { areComplete, Lags, TopicLag, unreadOf } from "./groups";
import { atLeast } from "./lag";

export interface TopicSummary {
  name: string;
  internal: boolean;
  partitions: number;
  replicas: number;
  under_replicated: number;
  offline: number;
}

export interface TopicSize {
  name: string;
  records: number | null;
  bytes: number | null;
  tiered: boolean;
  remote_bytes: number | null;
}

export function TopicState({ topic }: { topic: TopicSummary }) {
  if (topic.offline) return <Badge tone="bad">{count(topic.offline)} offline</Badge>;
  if (topic.under_replicated) return <Badge tone="warn">{count(topic.under_replicated)} under-replicated</Badge>;
  return <Badge tone="good">in sync</Badge>;
}

export const partitionOptions = (topic: TopicSummary, none: string): Option[] => [
  ["", none],
  ...Array.from({ length: topic.partitions }, (_, i) => String(i)),
];

const isHidden = (topic: TopicSummary) => topic.internal || topic.name.startsWith("_");

/** How many groups read each topic, and the highest of their lags. Some groups may be left out. */
function useConsumerColumns(isWanted: boolean): Column<TopicSummary>[] {
  const { data, error } = useResource<Lags>(isWanted ? "/api/group-lags" : null, 10_000);
  const known = error ? undefined : data;
  const lags = useMemo(() => {
    const byTopic = new Map<string, TopicLag[]>();
    for (const topic of known?.groups.flatMap(({ topics }) => topics) ?? [])
      byTopic.set(topic.name, [...(byTopic.get(topic.name) ?? []), topic]);
    return byTopic;
  }, [known]);
  const isComplete = !!known?.complete && !known.unanswered;
  const shown = (value: number | null, isWhole = true) =>
    value === null ? UNKNOWN : atLeast(value, isComplete && isWhole);
  const groups = ({ name }: TopicSummary) => lags.get(name)?.length ?? (isComplete ? 0 : null);
  const highest = ({ name }: TopicSummary) => {
    const parts = lags.get(name);
    return parts ? Math.max(...parts.map(unreadOf)) : null;
  };
  return [
    {
      title: "Consumers",
      kind: "number",
      value: groups,
      cell: (topic) =>
        groups(topic) ? (
          <Link to={href`/topics/${topic.name}/consumers`} title="The groups that read this topic">
            {shown(groups(topic))}
          </Link>
        ) : (
          shown(groups(topic))
        ),
    },
    {
      title: "Highest lag",
      kind: "number",
      value: highest,
      cell: (topic) => (groups(topic) === 0 ? "" : shown(highest(topic), areComplete(lags.get(topic.name) ?? []))),
    },
  ];
}

export function Topics() {
  const topics = useResource<TopicSummary[]>("/api/topics", 5000);
  // Sizes cost more than names, so they follow the list.
  const measured = useResource<TopicSize[]>(topics.data ? "/api/topic-sizes" : null, 10_000);
  const sizeList = measured.error ? undefined : measured.data;
  const sizes = useMemo(() => new Map(sizeList?.map((size) => [size.name, size])), [sizeList]);
  const consumerColumns = useConsumerColumns(!!topics.data);
  const [search, setSearch] = useParam("q");
  const [internal, setInternal] = useParam("internal");
  const rows = topics.data?.filter((topic) => (internal || !isHidden(topic)) && includes(topic.name, search)) ?? [];
  const remote: Column<TopicSummary> = {
    title: "Remote",
    kind: "number",
    value: ({ name }) => sizes.get(name)?.remote_bytes,
    cell: ({ name }) => (sizes.get(name)?.tiered === false ? "" : bytes(sizes.get(name)?.remote_bytes)),
  };
  return (
    <Page
      title="Topics"
      actions={
        <DialogButton className="primary" dialog={(close) => <Create onClose={close} />}>
          <Icon name="plus" /> Create topic
        </DialogButton>
      }
    >
      <Loaded resource={topics}>
        {() => (
          <Card>
            <div className="toolbar">
              <Search label="Filter topics" value={search} onChange={setSearch} />
              <Checkbox
                label="Internal topics"
                value={!!internal}
                onChange={(isSet) => setInternal(isSet ? "true" : "")}
              />
              <span className="total">{plural(rows.length, "topic")}</span>
            </div>
            <Table
              rows={rows}
              rowKey={(topic) => topic.name}
              empty={
                search ? (
                  <Empty title="No topic matches" icon="search" />
                ) : (
                  <Empty title="No topics" icon="layers">
                    Topics that you may describe appear here.
                  </Empty>
                )
              }
              columns={[
                {
                  title: "Name",
                  kind: "wide",
                  value: ({ name }) => name,
                  cell: ({ name }) => (
                    <Link to={href`/topics/${name}`} title={name}>
                      {name}
                    </Link>
                  ),
                },
                {
                  title: "State",
                  value: (topic) => -(topic.offline * 1e6 + topic.under_replicated),
                  cell: (topic) => <TopicState topic={topic} />,
                },
                { title: "Partitions", kind: "number", value: (topic) => topic.partitions },
                { title: "Replicas", kind: "number", value: (topic) => topic.replicas },
                { title: "Records", kind: "number", value: ({ name }) => sizes.get(name)?.records },
                {
                  title: "On disk",
                  kind: "number",
                  value: ({ name }) => sizes.get(name)?.bytes,
                  cell: ({ name }) => bytes(sizes.get(name)?.bytes),
                },
                ...(sizeList?.some((size) => size.tiered) ? [remote] : []),
                ...consumerColumns,
              ]}
            />
          </Card>
        )}
      </Loaded>
    </Page>
  );
}

/** Brokers learn of a new topic shortly after the controller has created it. */
async function waitUntilKnown(name: string) {
  for (let attempt = 0; attempt < 20; attempt++) {
    if (await api("GET", url`/api/topics/${name}`).catch(() => null)) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

function Create({ onClose }: { onClose: () => void }) {
  const [name, setName] = useState("");
  const [partitions, setPartitions] = useState("");
  const [replicas, setReplicas] = useState("");
  const [policy, setPolicy] = useState("");
  const [retention, setRetention] = useState("");
  const [more, setMore] = useState("");
  const create = async () => {
    const chosen = Object.entries({ "cleanup.policy": policy, "retention.ms": retention }).filter(([, value]) => value);
    const config = Object.fromEntries([...chosen, ...parsePairs(more)]);
    await api("POST", "/api/topics", {
      name: name.trim(),
      partitions: optionalNumber(partitions),
      replicas: optionalNumber(replicas),
      config,
    });
    await waitUntilKnown(name.trim());
    navigate(href`/topics/${name.trim()}`);
  };
  return (
    <FormDialog title="Create topic" action="Create" done="Topic created" onSubmit={create} onClose={onClose}>
      <Input
        label="Name"
        value={name}
        onChange={setName}
        maxLength={249}
        hint="Letters, digits, periods, underscores and hyphens."
        required
      />
      <div className="row">
        <Input
          label="Partitions"
          type="number"
          min={1}
          placeholder="Default"
          value={partitions}
          onChange={setPartitions}
        />
        <Input
          label="Replication factor"
          type="number"
          min={1}
          placeholder="Default"
          value={replicas}
          onChange={setReplicas}
        />
      </div>
      <div className="row">
        <Select
          label="Cleanup policy"
          value={policy}
          onChange={setPolicy}
          options={[["", "Default"], "delete", "compact", "compact,delete"]}
        />
        <Select
          label="Retention"
          value={retention}
          onChange={setRetention}
          options={[
            ["", "Default"],
            ["3600000", "1 hour"],
            ["86400000", "1 day"],
            ["604800000", "7 days"],
            ["2592000000", "30 days"],
            ["-1", "Unlimited"],
          ]}
        />
      </div>
      <TextArea
        label="Other settings"
        rows={3}
        placeholder="min.insync.replicas=2"
        value={more}
        onChange={setMore}
        hint="One key=value per line."
      />
    </FormDialog>
  );
}
