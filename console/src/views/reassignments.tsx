import { useState } from "react";
import { api, useResource } from "../api";
import { Confirm, DialogButton, FormDialog, KEEP_OPEN, toast } from "../components/dialog";
import { Checkboxes, Input, optionalNumber, TextArea } from "../components/form";
import { Badge, Card, Empty, Loaded, Page, Unknown, Unread } from "../components/page";
import { Table } from "../components/table";
import { plural } from "../format";
import { href, Link } from "../router";
import type { MapRow } from "./partition_types";
import { RateInForce, ThrottleInput, throttleOf } from "./throttle";

interface Move {
  topic: string;
  partition: number;
  replicas: number[];
}
type Running = Move & { adding: number[]; removing: number[]; throttled: boolean | null };
type Planned = Move & { current: number[] };

interface Destination {
  id: number;
  rack: string | null;
  cordoned: boolean | null;
}

const keyOf = (move: Move) => `${move.topic}-${move.partition}`;
const words = (text: string) => text.split(/[\s,]+/).filter(Boolean);

function reassign(moves: Move[], throttle: string) {
  const partitions = moves.map(({ topic, partition, replicas }) => ({ topic, partition, replicas }));
  return api("POST", "/api/reassignments", { partitions, throttle: throttleOf(throttle) });
}

/** The running brokers, and the ids of those that take replicas. */
function useDestinations() {
  const resource = useResource<Destination[]>("/api/destinations");
  return { resource, usable: resource.data?.filter(({ cordoned }) => !cordoned).map(({ id }) => String(id)) };
}

function Throttled({ move: { throttled } }: { move: Running }) {
  if (throttled === null) return <Unknown />;
  return throttled ? <>yes</> : <Badge tone="warn">not throttled</Badge>;
}

export function Replicas(props: { ids: number[]; adding?: number[]; removing?: number[] }) {
  const { ids, adding = [], removing = [] } = props;
  return (
    <span className="badges">
      {ids.map((id) => (
        <Badge key={id} tone={adding.includes(id) ? "info" : removing.includes(id) ? "warn" : "plain"}>
          {adding.includes(id) ? "+" : removing.includes(id) ? "−" : ""}
          {id}
        </Badge>
      ))}
    </span>
  );
}

export function Reassignments() {
  const running = useResource<Running[]>("/api/reassignments", 2000);
  return (
    <Page
      title="Reassignments"
      subtitle="Move the replicas of chosen topics, or change their replication factor."
      actions={
        <>
          <DialogButton dialog={(close) => <Elect onClose={close} />}>Elect preferred leaders</DialogButton>
          <DialogButton className="primary" dialog={(close) => <Plan onClose={close} />}>
            Plan a reassignment
          </DialogButton>
        </>
      }
    >
      {!!running.data?.length && <RateInForce />}
      <Loaded resource={running}>
        {(rows) => (
          <Card title="In progress">
            <Table
              rows={rows}
              rowKey={keyOf}
              empty={
                <Empty title="No reassignment is in progress" icon="move">
                  To move a single partition, use the <Link to="/partitions">partition map</Link>.
                </Empty>
              }
              columns={[
                {
                  title: "Topic",
                  kind: "wide",
                  value: (row) => row.topic,
                  cell: ({ topic }) => <Link to={href`/topics/${topic}/partitions`}>{topic}</Link>,
                },
                { title: "Partition", kind: "number", value: (row) => row.partition },
                {
                  title: "Replicas",
                  cell: (row) => <Replicas ids={row.replicas} adding={row.adding} removing={row.removing} />,
                },
                { title: "Throttled", cell: (row) => <Throttled move={row} /> },
                {
                  title: "Actions",
                  kind: "buttons",
                  cell: (row) => (
                    <DialogButton className="quiet" dialog={(close) => <Cancel move={row} onClose={close} />}>
                      Cancel
                    </DialogButton>
                  ),
                },
              ]}
            />
          </Card>
        )}
      </Loaded>
    </Page>
  );
}

function Cancel({ move, onClose }: { move: Move; onClose: () => void }) {
  const { topic, partition } = move;
  const cancel = () => api("POST", "/api/reassignments", { partitions: [{ topic, partition, replicas: null }] });
  return (
    <Confirm
      title="Cancel the reassignment?"
      action="Cancel reassignment"
      done="Reassignment cancelled"
      onSubmit={cancel}
      onClose={onClose}
    >
      <b>{keyOf(move)}</b> returns to its former replicas. What was copied so far is deleted.
    </Confirm>
  );
}

function Elect({ onClose }: { onClose: () => void }) {
  const elect = async () => {
    const result = await api<{ elected: number }>("POST", "/api/elections");
    toast(`${plural(result.elected, "leader")} changed`);
    return result;
  };
  return (
    <FormDialog title="Elect preferred leaders?" action="Elect" onSubmit={elect} onClose={onClose}>
      <p>The first replica of every partition becomes its leader, if it is in sync. Clients switch automatically.</p>
    </FormDialog>
  );
}

function Plan({ onClose }: { onClose: () => void }) {
  const { resource: brokers, usable } = useDestinations();
  const [topics, setTopics] = useState("");
  const [chosen, setChosen] = useState<string[]>();
  const [replicas, setReplicas] = useState("");
  const [throttle, setThrottle] = useState("");
  const [preview, setPreview] = useState<{ request: string; partitions: Planned[] }>();
  const targets = chosen ?? usable ?? [];
  const request = { topics: words(topics), brokers: targets.map(Number), replicas: optionalNumber(replicas) };
  const plan = preview?.request === JSON.stringify(request) ? preview.partitions : undefined;

  const submit = async () => {
    if (plan) return reassign(plan, throttle);
    const { partitions } = await api<{ partitions: Planned[] }>("POST", "/api/reassignments/plan", request);
    setPreview({ request: JSON.stringify(request), partitions });
    return KEEP_OPEN;
  };
  return (
    <FormDialog
      wide
      title="Plan a reassignment"
      action={plan?.length ? `Reassign ${plural(plan.length, "partition")}` : "Preview"}
      done="Reassignment started"
      disabled={!usable || plan?.length === 0}
      onSubmit={submit}
      onClose={onClose}
    >
      <TextArea
        label="Topics"
        rows={2}
        value={topics}
        onChange={setTopics}
        hint="Names, separated by commas or spaces."
        required
      />
      <Checkboxes
        label="Spread over"
        value={targets}
        onChange={setChosen}
        options={(brokers.data ?? []).map(({ id, rack, cordoned }) => [
          String(id),
          `Broker ${id}${rack ? ` (${rack})` : ""}${cordoned ? ", cordoned" : ""}`,
        ])}
      />
      <Unread what="The brokers" resource={brokers} />
      <Input
        label="Replication factor"
        type="number"
        min={1}
        placeholder="Unchanged"
        value={replicas}
        onChange={setReplicas}
      />
      {plan && (
        <Card>
          <Table
            rows={plan}
            rowKey={keyOf}
            pageSize={8}
            empty={<Empty title="These topics are balanced already" />}
            columns={[
              { title: "Partition", kind: "wide", cell: keyOf },
              {
                title: "Now",
                cell: (row) => (
                  <Replicas ids={row.current} removing={row.current.filter((id) => !row.replicas.includes(id))} />
                ),
              },
              {
                title: "Planned",
                cell: (row) => (
                  <Replicas ids={row.replicas} adding={row.replicas.filter((id) => !row.current.includes(id))} />
                ),
              },
            ]}
          />
        </Card>
      )}
      {!!plan?.length && <ThrottleInput joins value={throttle} onChange={setThrottle} />}
    </FormDialog>
  );
}

export function MoveReplicas({ row, onClose }: { row: MapRow; onClose: () => void }) {
  const { resource: brokers, usable } = useDestinations();
  const [replicas, setReplicas] = useState(row.replicas.join(", "));
  const [throttle, setThrottle] = useState("");
  const move = { topic: row.topic, partition: row.partition, replicas: words(replicas).map(Number) };
  return (
    <FormDialog
      title={`Move ${keyOf(row)}`}
      action="Reassign"
      done="Reassignment started"
      onSubmit={() => reassign([move], throttle)}
      onClose={onClose}
    >
      <Input
        label="Replicas"
        value={replicas}
        onChange={setReplicas}
        required
        pattern="[\s,]*\d+([\s,]+\d+)*[\s,]*"
        hint={`Broker ids, the preferred leader first.${usable ? ` Available: ${usable.join(", ")}.` : ""}`}
      />
      <Unread what="The brokers" resource={brokers} />
      <ThrottleInput joins value={throttle} onChange={setThrottle} />
      <p className="muted">Replicas that you remove are deleted once the new ones are in sync.</p>
    </FormDialog>
  );
}
