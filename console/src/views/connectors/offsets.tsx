// A connector's offsets. Those of a source are any JSON, and stay text so that no digit is lost.
import { useState } from "react";
import { api, confirmed, useResource } from "../../api";
import { Confirm, DialogButton, FormDialog } from "../../components/dialog";
import { Input, newName, TextArea } from "../../components/form";
import { Card, Empty, Loaded, Notice, Writable } from "../../components/page";
import { Column, Table } from "../../components/table";
import { indentJson } from "../../format";
import { memberOf, partsOf } from "../../json_text";
import { href, Link } from "../../router";
import { connectorPath, Status } from "./connect";

interface Entry {
  partition: string;
  offset: string;
}

interface EntryDialog {
  path: string;
  entry?: Entry;
  onClose: () => void;
}

const entriesOf = (json: string): Entry[] =>
  partsOf(memberOf(json, "offsets")).map((entry) => ({
    partition: memberOf(entry, "partition"),
    offset: memberOf(entry, "offset"),
  }));

const topicOf = ({ partition }: Entry) => String(JSON.parse(memberOf(partition, "kafka_topic")));
const indexOf = ({ partition }: Entry) => memberOf(partition, "kafka_partition");
const positionOf = ({ offset }: Entry) => memberOf(offset, "kafka_offset");

/** Apache's workers say so if a connector may keep its offsets elsewhere too. */
async function send(method: string, path: string, body?: Blob) {
  const { message } = await api<{ message?: string }>(method, confirmed(path), body);
  // Foreign text: only the message tells that.
  return { warnings: message?.includes("framework-managed") ? [message] : [] };
}

function change(path: string, { partition, offset }: Entry) {
  const body = `{"offsets": [{"partition": ${partition}, "offset": ${offset}}]}`;
  return send("PATCH", path, new Blob([body], { type: "application/json" }));
}

const SINK_COLUMNS: Column<Entry>[] = [
  {
    title: "Topic",
    kind: "wide",
    value: topicOf,
    cell: (entry) => <Link to={href`/topics/${topicOf(entry)}`}>{topicOf(entry)}</Link>,
  },
  { title: "Partition", kind: "number", value: (entry) => Number(indexOf(entry)) },
  { title: "Next offset", kind: "number", value: (entry) => Number(positionOf(entry)), cell: positionOf },
];
const SOURCE_COLUMNS: Column<Entry>[] = [
  { title: "Source partition", kind: "wrap", cell: (entry) => <code>{entry.partition}</code> },
  { title: "Offset", kind: "wrap", cell: (entry) => <code>{entry.offset}</code> },
];

export function Offsets({ status }: { status: Status }) {
  const path = `${connectorPath(status.name)}/offsets`;
  const resource = useResource<string>(path, 3000, { asText: true });
  const isSink = status.type === "sink";
  const isStopped = status.connector.state === "STOPPED";
  const Change = isSink ? ChangeSinkOffset : ChangeSourceOffset;
  const repetition = isSink
    ? "starts again as a new connector would, and may write the same records twice"
    : "reads its source again as a new connector would, and may produce the same records twice";
  const reset =
    (title: string, subject: string, run: () => Promise<unknown>, typed?: string) => (close: () => void) => (
      <Confirm title={title} action="Reset" done="Offsets reset" typed={typed} onSubmit={run} onClose={close}>
        For {subject}, <b>{status.name}</b> {repetition}.
      </Confirm>
    );
  const buttons: Column<Entry> = {
    title: "Actions",
    kind: "buttons",
    cell: (entry) => (
      <>
        <DialogButton className="quiet" dialog={(close) => <Change path={path} entry={entry} onClose={close} />}>
          Change
        </DialogButton>
        <DialogButton
          className="quiet"
          dialog={reset("Reset this offset?", isSink ? `${topicOf(entry)}-${indexOf(entry)}` : entry.partition, () =>
            change(path, { ...entry, offset: "null" }),
          )}
        >
          Reset
        </DialogButton>
      </>
    ),
  };
  const actions = (
    <>
      <DialogButton dialog={(close) => <Change path={path} onClose={close} />}>Add offset</DialogButton>
      <DialogButton
        className="destructive"
        dialog={reset("Reset all offsets?", "every partition", () => send("DELETE", path), status.name)}
      >
        Reset all
      </DialogButton>
    </>
  );
  return (
    <Loaded resource={resource}>
      {(json) => (
        <>
          {!isStopped && (
            <Writable>
              <Notice tone="plain">To change or reset offsets, stop the connector first.</Notice>
            </Writable>
          )}
          <Card title="Committed offsets" actions={isStopped && actions}>
            <Table
              rows={entriesOf(json)}
              rowKey={(entry) => entry.partition}
              empty={<Empty title="No committed offsets" />}
              columns={[...(isSink ? SINK_COLUMNS : SOURCE_COLUMNS), ...(isStopped ? [buttons] : [])]}
            />
          </Card>
        </>
      )}
    </Loaded>
  );
}

const CONSEQUENCE = <Notice tone="warn">An earlier offset repeats records, and a later one skips them.</Notice>;
const DIALOG = { title: "Set the offset", action: "Set offset", done: "Offset set", danger: true };

function ChangeSinkOffset({ path, entry, onClose }: EntryDialog) {
  const [topic, setTopic] = useState(entry ? topicOf(entry) : "");
  const [index, setIndex] = useState(entry ? indexOf(entry) : "0");
  const [position, setPosition] = useState(entry ? positionOf(entry) : "0");
  const submit = async () =>
    change(path, {
      partition: JSON.stringify({ kafka_topic: newName(topic, "topic name"), kafka_partition: Number(index) }),
      offset: `{"kafka_offset": ${BigInt(position)}}`,
    });
  return (
    <FormDialog {...DIALOG} onSubmit={submit} onClose={onClose}>
      <div className="row lead">
        <Input label="Topic" value={topic} onChange={setTopic} disabled={!!entry} required />
        <Input label="Partition" type="number" min={0} value={index} onChange={setIndex} disabled={!!entry} required />
      </div>
      <Input label="Next offset" inputMode="numeric" pattern="\d+" value={position} onChange={setPosition} required />
      {CONSEQUENCE}
    </FormDialog>
  );
}

function checkedObject(label: string, text: string): string {
  if (!text.trim().startsWith("{") || indentJson(text) === null) throw new Error(`The ${label} must be a JSON object.`);
  return text;
}

function ChangeSourceOffset({ path, entry, onClose }: EntryDialog) {
  const [partition, setPartition] = useState(entry?.partition ?? "");
  const [offset, setOffset] = useState(indentJson(entry?.offset ?? "") ?? "");
  const submit = async () =>
    change(path, {
      partition: entry?.partition ?? checkedObject("partition", partition),
      offset: checkedObject("offset", offset),
    });
  return (
    <FormDialog {...DIALOG} wide onSubmit={submit} onClose={onClose}>
      <TextArea label="Source partition" rows={2} value={partition} onChange={setPartition} disabled={!!entry} />
      <TextArea label="Offset" rows={8} value={offset} onChange={setOffset} />
      {CONSEQUENCE}
    </FormDialog>
  );
}
