import { useState } from "react";
import { api, url, useResource } from "../api";
import { Config } from "../components/config";
import { DialogButton, FormDialog } from "../components/dialog";
import { Input } from "../components/form";
import { Icon } from "../components/icon";
import { Badge, Loaded, Notice, Page, Tabs } from "../components/page";
import { bytes, plural } from "../format";
import { href, navigate, Params } from "../router";
import { DeadLetterGroups } from "./dead_letters";
import { GroupTable } from "./groups";
import { PartitionMap } from "./partitions";
import { Produce } from "./produce";
import { Records } from "./records";
import { TopicActivity } from "./topic_activity";
import { TopicState, useTopicStates } from "./topic_state";
import { ConfirmDeletion } from "./topic_uses";
import { TopicSize, TopicSummary } from "./topics";

type Details = TopicSummary & TopicSize;

function describe(topic: Details): string {
  return [
    plural(topic.partitions, "partition"),
    `replication factor ${topic.replicas}`,
    topic.records !== null && plural(topic.records, "record"),
    topic.bytes !== null && `${bytes(topic.bytes)} on disk`,
    topic.remote_bytes !== null && `${bytes(topic.remote_bytes)} in remote storage`,
  ]
    .filter(Boolean)
    .join(" · ");
}

export function Topic({ params: { name, tab } }: { params: Params }) {
  const path = url`/api/topics/${name}`;
  const resource = useResource<Details>(path, 5000);
  const { data } = resource;
  const states = useTopicStates();
  const base = href`/topics/${name}`;
  return (
    <Page
      title={name}
      parent={["Topics", "/topics"]}
      badge={
        data && (
          <>
            <TopicState topic={data} states={states} />
            {data.internal && <Badge>internal</Badge>}
          </>
        )
      }
      subtitle={data && describe(data)}
      actions={data && !data.internal && <Actions topic={data} path={path} />}
    >
      <Loaded resource={resource}>
        {(topic) => (
          <>
            <DeadLetterGroups topic={name} />
            <Tabs
              tabs={[
                ["Records", base],
                ["Activity", `${base}/activity`],
                ["Partitions", `${base}/partitions`],
                ["Consumers", `${base}/consumers`],
                ["Configuration", `${base}/config`],
              ]}
            />
            {!tab && <Records topic={topic} />}
            {tab === "activity" && <TopicActivity key={name} topic={name} />}
            {tab === "partitions" && <PartitionMap topic={name} />}
            {tab === "consumers" && <GroupTable topic={name} />}
            {tab === "config" && <Config path={`${path}/config`} owner="topic" />}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Actions({ topic, path }: { topic: Details; path: string }) {
  const { name } = topic;
  return (
    <>
      <DialogButton dialog={(close) => <AddPartitions topic={topic} path={path} onClose={close} />}>
        Add partitions
      </DialogButton>
      <DialogButton
        dialog={(close) => (
          <ConfirmDeletion
            title="Delete all records?"
            action="Delete records"
            done="Records deleted"
            topic={name}
            purges
            path={`${path}/records`}
            onDeleted={() => dispatchEvent(new Event("records-changed"))}
            onClose={close}
          >
            All records of <b>{name}</b> are deleted permanently. The topic and its configuration stay.
          </ConfirmDeletion>
        )}
      >
        Purge
      </DialogButton>
      <DialogButton
        className="destructive"
        dialog={(close) => (
          <ConfirmDeletion
            title="Delete this topic?"
            action="Delete topic"
            done="Topic deleted"
            topic={name}
            path={path}
            onDeleted={() => navigate("/topics")}
            onClose={close}
          >
            <b>{name}</b> and all its records are deleted permanently.
          </ConfirmDeletion>
        )}
      >
        Delete
      </DialogButton>
      <DialogButton className="primary" dialog={(close) => <Produce topic={topic} onClose={close} />}>
        <Icon name="plus" /> Produce
      </DialogButton>
    </>
  );
}

function AddPartitions({ topic, path, onClose }: { topic: Details; path: string; onClose: () => void }) {
  const [total, setTotal] = useState(String(topic.partitions + 1));
  return (
    <FormDialog
      title="Add partitions"
      action="Add"
      done="Partitions added"
      onSubmit={() => api("POST", `${path}/partitions`, { total: Number(total) })}
      onClose={onClose}
    >
      <Input
        label="Total number of partitions"
        type="number"
        min={topic.partitions + 1}
        value={total}
        onChange={setTotal}
        required
      />
      <Notice tone="warn">
        This cannot be undone. New records of a key may go to another partition than its earlier ones.
      </Notice>
    </FormDialog>
  );
}
