import { useMemo, useState } from "react";
import { api, Resource, url, useResource } from "../api";
import { DialogButton, FormDialog } from "../components/dialog";
import {
  Checkbox,
  Input,
  newName,
  Option,
  optionalNumber,
  parsePairs,
  Search,
  Select,
  TextArea,
} from "../components/form";
import { Icon } from "../components/icon";
import { Card, Empty, Loaded, Page, Unread } from "../components/page";
import { Column, Table } from "../components/table";
import { bytes, includes, plural, UNKNOWN } from "../format";
import { href, Link, navigate, useParam } from "../router";
import { areComplete, Lags, TopicLag, unreadOf } from "./groups";
import { atLeast } from "./lag";
import { rankOf, TopicCounts, TopicState, useTopicStates } from "./topic_state";

export interface TopicSummary extends TopicCounts {
  internal: boolean;
  hidden: boolean;
  partitions: number;
  replicas: number;
}

export interface TopicSize {
  name: string;
  records: number | null;
  bytes: number | null;
  tiered: boolean;
  remote_bytes: number | null;
}

export const partitionOptions = (topic: TopicSummary, none: string): Option[] => [
  ["", none],
  ...Array.from({ length: topic.partitions }, (_, i) => String(i)),
];

/** How many groups read each topic, and the highest of their lags. Some groups may be left out. */
function useConsumerColumns({ data, error }: Resource<Lags>): Column<TopicSummary>[] {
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
  const states = useTopicStates();
  // Sizes cost more than names, so they follow the list.
  const measured = useResource<TopicSize[]>(topics.data ? "/api/topic-sizes" : null, 10_000);
  const sizeList = measured.error ? undefined : measured.data;
  const sizes = useMemo(() => new Map(sizeList?.map((size) => [size.name, size])), [sizeList]);
  const lags = useResource<Lags>(topics.data ? "/api/group-lags" : null, 10_000);
  const consumerColumns = useConsumerColumns(lags);
  const [search, setSearch] = useParam("q");
  const [internal, setInternal] = useParam("internal");
  const rows = topics.data?.filter((topic) => (internal || !topic.hidden) && includes(topic.name, search)) ?? [];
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
      {!topics.error && (
        <>
          <Unread what="The sizes" resource={{ ...measured, data: undefined }} />
          <Unread what="The lag" resource={{ ...lags, data: undefined }} />
        </>
      )}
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
                  value: (topic) => rankOf(topic, states),
                  cell: (topic) => <TopicState topic={topic} states={states} />,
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

/** Throws if a key is given twice, since one of its values would be dropped. */
function settingsOf(fields: [label: string, key: string, value: string][], others: string): Record<string, string> {
  const settings = new Map(fields.filter(([, , value]) => value).map(([, key, value]) => [key, value]));
  for (const [key, value] of parsePairs(others)) {
    if (settings.has(key) && settings.get(key) !== value) {
      const label = fields.find((field) => field[1] === key && field[2])?.[0];
      throw new Error(
        `${key} is set ${label ? `both by ${label} and` : "twice"} under Other settings. Remove one of them.`,
      );
    }
    settings.set(key, value);
  }
  return Object.fromEntries(settings);
}

function Create({ onClose }: { onClose: () => void }) {
  const [name, setName] = useState("");
  const [partitions, setPartitions] = useState("");
  const [replicas, setReplicas] = useState("");
  const [policy, setPolicy] = useState("");
  const [retention, setRetention] = useState("");
  const [more, setMore] = useState("");
  const create = async () => {
    const topic = newName(name, "topic name");
    const config = settingsOf(
      [
        ["Cleanup policy", "cleanup.policy", policy],
        ["Retention", "retention.ms", retention],
      ],
      more,
    );
    await api("POST", "/api/topics", {
      name: topic,
      partitions: optionalNumber(partitions),
      replicas: optionalNumber(replicas),
      config,
    });
    await waitUntilKnown(topic);
    navigate(href`/topics/${topic}`);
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
