import { useState } from "react";
import { useAnswer } from "../answer";
import { api, useResource } from "../api";
import { ActionButton } from "../components/action";
import { DialogButton, FormDialog } from "../components/dialog";
import { Checkboxes } from "../components/form";
import { Badge, Card, Empty, Loaded, Meter, Notice, Page, Stats, Unread } from "../components/page";
import { Column, Table } from "../components/table";
import { bytes, count, plural, UNKNOWN } from "../format";
import type { MapBroker } from "./partition_types";
import { Replicas } from "./reassignments";
import { RateInForce, ThrottleInput, throttleOf } from "./throttle";

interface Load {
  bytes: number;
  replicas: number;
  leaders: number;
  leader_bytes_per_second: number;
}
interface BrokerPlan {
  id: number;
  rack: string | null;
  state: string;
  before: Load;
  after: Load;
}
interface Move {
  topic: string;
  partition: number;
  current: number[];
  replicas: number[];
  bytes_to_copy: number;
  bytes_copied?: number;
}
interface Plan {
  moves: number;
  elections: number;
  bytes_to_copy: number;
  notes: string[];
  brokers: BrokerPlan[];
  partitions: Move[];
}
interface Progress {
  state: "idle" | "running" | "stopping" | "stopped" | "done" | "failed";
  error: string;
  moves: number;
  moves_done: number;
  bytes: number;
  bytes_done: number;
  reassignments: number;
  partitions: Move[];
}

const keyOf = (move: Move) => `${move.topic}-${move.partition}`;
const without = (ids: number[], others: number[]) => ids.filter((id) => !others.includes(id));

const MOVE_COLUMNS: Column<Move>[] = [
  { title: "Partition", kind: "wide", value: keyOf },
  { title: "From", cell: (row) => <Replicas ids={row.current} removing={without(row.current, row.replicas)} /> },
  { title: "To", cell: (row) => <Replicas ids={row.replicas} adding={without(row.replicas, row.current)} /> },
  { title: "To copy", kind: "number", value: (row) => row.bytes_to_copy, cell: (row) => bytes(row.bytes_to_copy) },
];

function changeColumn(title: string, field: keyof Load, format: (value: number) => string): Column<BrokerPlan> {
  const change = (row: BrokerPlan) => [...new Set([row.before[field], row.after[field]].map((value) => format(value)))];
  return {
    title,
    kind: "number",
    value: (row) => row.before[field],
    cell: (row) => (field === "bytes" && row.state === "down" ? UNKNOWN : change(row).join(" → ")),
  };
}

export function Balance() {
  const progress = useResource<Progress>("/api/balance", 1000);
  return (
    <Page title="Balance" subtitle="Spread replicas and leaders evenly over racks and brokers, or empty a broker.">
      <Loaded resource={progress}>
        {(now) => {
          const isMoving = now.state === "running" || now.state === "stopping" || now.reassignments > 0;
          return (
            <>
              {now.state !== "idle" && <Run progress={now} />}
              {now.reassignments > 0 && <RateInForce />}
              {isMoving ? <Copies progress={now} /> : <Planning />}
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

function Run({ progress }: { progress: Progress }) {
  const { state, error, moves, moves_done, bytes_done } = progress;
  return (
    <>
      {error && <Notice>{error}</Notice>}
      <Stats
        items={[
          ["Last plan", state],
          ["Partitions", `${count(moves_done)} of ${count(moves)}`],
          ["Copied", `${bytes(bytes_done)} of ${bytes(progress.bytes)}`],
        ]}
      />
    </>
  );
}

function Copies({ progress }: { progress: Progress }) {
  const stop = (
    <ActionButton run={() => api("DELETE", "/api/balance")} done="No further batch will start">
      Stop after this batch
    </ActionButton>
  );
  const share = (row: Move) => (row.bytes_to_copy ? (row.bytes_copied ?? 0) / row.bytes_to_copy : 0);
  return (
    <Card title="In progress" actions={progress.state === "running" && stop}>
      <Table
        rows={progress.partitions}
        rowKey={keyOf}
        empty={<Empty title="Waiting for the next batch" icon="move" />}
        columns={[...MOVE_COLUMNS, { title: "Copied", value: share, cell: (row) => <Meter share={share(row)} /> }]}
      />
    </Card>
  );
}

function Planning() {
  const brokers = useResource<{ brokers: MapBroker[] }>("/api/partitions?limit=0");
  const [chosen, setChosen] = useState<string[]>([]);
  const drain = chosen.map(Number);
  return (
    <>
      <Card>
        <div className="body">
          <Checkboxes
            label="Drain"
            value={chosen}
            onChange={setChosen}
            options={(brokers.data?.brokers ?? []).map(({ id, up }) => [
              String(id),
              `Broker ${id}${up ? "" : " (down)"}`,
            ])}
          />
        </div>
      </Card>
      <Unread what="The brokers" resource={brokers} />
      <Preview key={chosen.join()} drain={drain} />
    </>
  );
}

function Preview({ drain }: { drain: number[] }) {
  const answer = useAnswer<Plan>("POST", "/api/balance/plan", JSON.stringify({ drain }));
  if (answer.error?.status === 409) return <Notice>{answer.error.message}</Notice>;
  return (
    <Loaded resource={answer}>
      {(plan) => (
        <>
          {plan.notes.map((note) => (
            <Notice key={note} tone="warn">
              {note}
            </Notice>
          ))}
          <Card title="Before and after">
            <Table
              rows={plan.brokers}
              rowKey={(row) => row.id}
              columns={[
                { title: "Broker", value: (row) => row.id },
                { title: "Rack", value: (row) => row.rack ?? UNKNOWN },
                {
                  title: "State",
                  kind: "wide",
                  cell: ({ state }) => <Badge tone={state === "up" ? "good" : "warn"}>{state}</Badge>,
                },
                changeColumn("Size", "bytes", bytes),
                changeColumn("Replicas", "replicas", count),
                changeColumn("Leaders", "leaders", count),
                changeColumn("Writes to leaders", "leader_bytes_per_second", (rate) => `${bytes(rate)}/s`),
              ]}
            />
          </Card>
          <Card
            title={plan.moves > plan.partitions.length ? `First of ${plural(plan.moves, "move")}` : "Moves"}
            actions={
              plan.moves + plan.elections > 0 && (
                <DialogButton
                  className="primary"
                  dialog={(close) => <Start plan={plan} drain={drain} onClose={close} />}
                >
                  Execute plan
                </DialogButton>
              )
            }
          >
            <Table
              rows={plan.partitions}
              rowKey={keyOf}
              empty={
                <Empty title="Nothing to move" icon="scales">
                  {plan.elections > 0 &&
                    `Leadership can move to the preferred replica for ${plural(plan.elections, "partition")}.`}
                </Empty>
              }
              columns={MOVE_COLUMNS}
            />
          </Card>
        </>
      )}
    </Loaded>
  );
}

function Start({ plan, drain, onClose }: { plan: Plan; drain: number[]; onClose: () => void }) {
  const [throttle, setThrottle] = useState("");
  const start = () => api("POST", "/api/balance", { drain, throttle: throttleOf(throttle) });
  return (
    <FormDialog title="Balance the cluster?" action="Start" done="Balancing started" onSubmit={start} onClose={onClose}>
      <p>
        This reassigns about {plural(plan.moves, "partition")} and copies {bytes(plan.bytes_to_copy)}. The plan is
        recomputed from the current partition sizes.{" "}
        {drain.length > 0 && "Drained brokers are cordoned, so that they stay empty."}
      </p>
      <ThrottleInput value={throttle} onChange={setThrottle} />
    </FormDialog>
  );
}
