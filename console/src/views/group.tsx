import { useState } from "react";
import { api, asError, confirmed, url, useResource } from "../api";
import { Confirm, DialogButton, FormDialog, KEEP_OPEN } from "../components/dialog";
import { Input, optionalNumber, Select } from "../components/form";
import { Part } from "../components/outcome";
import { Card, Loaded, Notice, Page, Stats } from "../components/page";
import { Table } from "../components/table";
import { count, localTime, plural, UNKNOWN } from "../format";
import { navigate, Params } from "../router";
import { Member, Members } from "./group_parts";
import { GROUP_REFRESH_MS, GroupState } from "./groups";
import { CONSUMER_COLUMN, GroupLag, LagNotes, lagStats, Offsets, partitionName } from "./lag";
import { LagHistory } from "./lag_history";

interface Details {
  id: string;
  type: string;
  state: string;
  assignor: string;
  coordinator: number;
  members: (Member & { partitions: number })[];
  offsets: { topic: string }[];
  lag: GroupLag;
}

interface GroupDialog {
  group: Details;
  onClose: () => void;
}

const topicsOf = (rows: { topic: string }[]) => [...new Set(rows.map((row) => row.topic))];

export function Group({ params: { id } }: { params: Params }) {
  const resource = useResource<Details>(url`/api/group?id=${id}`, GROUP_REFRESH_MS);
  const { data } = resource;
  const [lastReset, setLastReset] = useState<{ id: string; offsets: Target[] }>();
  return (
    <Page
      title={id}
      parent={["Consumer groups", "/groups"]}
      badge={data && <GroupState state={data.state} />}
      actions={data && <Actions group={data} onReset={(offsets) => setLastReset({ id, offsets })} />}
    >
      <Loaded resource={resource}>
        {(group) => (
          <>
            <Stats
              items={[
                ...lagStats(group.lag),
                ["Members", count(group.members.length)],
                ["Partitions", count(group.lag.partitions.length)],
                ["Protocol", group.type],
                ["Assignor", group.assignor || UNKNOWN],
                ["Coordinator", `Broker ${group.coordinator}`],
              ]}
            />
            {lastReset?.id === id && (
              <Card title="Last reset" actions={<button onClick={() => setLastReset(undefined)}>Dismiss</button>}>
                <ResetTable offsets={lastReset.offsets} formerTitle="Old offset" />
              </Card>
            )}
            <LagNotes lag={group.lag} />
            <LagHistory id={id} />
            <Offsets lag={group.lag} offsetTitle="Committed" owners={CONSUMER_COLUMN} />
            <Members
              rows={group.members}
              lag={group.lag}
              more={[{ title: "Partitions", kind: "number", value: (member) => member.partitions }]}
            />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Actions({ group, onReset }: Omit<ResetProps, "onClose">) {
  const remove = () => api("DELETE", confirmed(url`/api/group?id=${group.id}`)).then(() => navigate("/groups"));
  return (
    <>
      {group.offsets.length > 0 && (
        <DialogButton dialog={(close) => <DeleteOffsets group={group} onClose={close} />}>Delete offsets</DialogButton>
      )}
      <DialogButton
        className="destructive"
        dialog={(close) => (
          <Confirm
            title="Delete this group?"
            action="Delete group"
            done="Group deleted"
            onSubmit={remove}
            onClose={close}
          >
            <b>{group.id}</b> loses its committed offsets. Consumers that join it later start at their{" "}
            <code>auto.offset.reset</code>.
          </Confirm>
        )}
      >
        Delete
      </DialogButton>
      <DialogButton className="primary" dialog={(close) => <Reset group={group} onReset={onReset} onClose={close} />}>
        Reset offsets
      </DialogButton>
    </>
  );
}

function DeleteOffsets({ group, onClose }: GroupDialog) {
  const [topic, setTopic] = useState(group.offsets[0].topic);
  return (
    <FormDialog
      danger
      title="Delete offsets?"
      action="Delete offsets"
      done="Offsets deleted"
      onSubmit={() => api("DELETE", confirmed(url`/api/group/offsets?id=${group.id}&topic=${topic}`))}
      onClose={onClose}
    >
      <Select label="Topic" value={topic} onChange={setTopic} options={topicsOf(group.offsets)} />
      <p>The group loses its position in this topic.</p>
    </FormDialog>
  );
}

interface Target {
  topic: string;
  partition: number;
  committed: number | null;
  offset: number;
  high_watermark: number;
}

interface Preview {
  offsets: Target[];
  /** The group has no offset in these partitions. */
  left_out: string[];
}

interface ResetProps extends GroupDialog {
  /** Receives the partitions that were reset, with their old offsets. */
  onReset: (offsets: Target[]) => void;
}

function Reset({ group, onReset, onClose }: ResetProps) {
  const [topic, setTopic] = useState("");
  const [partition, setPartition] = useState("");
  const [to, setTo] = useState("earliest");
  const [amount, setAmount] = useState("0");
  const [time, setTime] = useState(() => localTime(Date.now() - 3_600_000));
  const [preview, setPreview] = useState<Preview & { request: string }>();
  const request = {
    topic: topic || null,
    partition: optionalNumber(partition),
    to,
    value: to === "time" ? new Date(time).getTime() : Number(amount),
  };
  const { offsets, left_out = [] } = preview?.request === JSON.stringify(request) ? preview : {};
  const isActive = group.members.length > 0;

  const reset = async (targets: Target[]) => {
    try {
      await api("PUT", confirmed(url`/api/group/offsets?id=${group.id}`), { offsets: targets });
      onReset(targets);
    } catch (caught) {
      const { parts = [] } = (asError(caught).body ?? {}) as { parts?: Part[] };
      const done = new Set(parts.filter((part) => !part.error).map((part) => part.name));
      if (done.size) onReset(targets.filter((target) => done.has(partitionName(target))));
      setPreview(undefined);
      throw caught;
    }
  };
  const submit = async () => {
    if (offsets) return reset(offsets);
    const found = await api<Preview>("POST", url`/api/group/reset-preview?id=${group.id}`, request);
    setPreview({ request: JSON.stringify(request), ...found });
    return KEEP_OPEN;
  };
  return (
    <FormDialog
      wide
      title="Reset offsets"
      action={offsets ? `Reset ${plural(offsets.length, "partition")}` : "Preview"}
      done="Offsets reset"
      danger={!!offsets}
      disabled={!!offsets && isActive}
      onSubmit={submit}
      onClose={onClose}
    >
      <div className="row">
        <Select
          label="Topic"
          value={topic}
          onChange={setTopic}
          options={[["", "All topics"], ...topicsOf(group.lag.partitions)]}
        />
        <Input label="Partition" type="number" min={0} placeholder="All" value={partition} onChange={setPartition} />
      </div>
      <div className="row">
        <Select
          label="Reset to"
          value={to}
          onChange={setTo}
          options={[
            ["earliest", "Earliest"],
            ["latest", "Latest"],
            ["time", "A time"],
            ["offset", "An offset"],
            ["shift", "A relative offset"],
          ]}
        />
        {to === "time" && (
          <Input label="Local time" type="datetime-local" step={1} value={time} onChange={setTime} required />
        )}
        {(to === "offset" || to === "shift") && (
          <Input
            label={to === "shift" ? "Shift by" : "Offset"}
            type="number"
            value={amount}
            onChange={setAmount}
            required
          />
        )}
      </div>
      {isActive && <Notice tone="warn">The group has active members. Stop them before you reset its offsets.</Notice>}
      {left_out.length > 0 && (
        <Notice tone="warn">
          The reset leaves out {plural(left_out.length, "partition")} without an offset:{" "}
          {left_out.slice(0, 8).join(", ")}
          {left_out.length > 8 && ", …"}
        </Notice>
      )}
      {offsets && (
        <Card>
          <ResetTable offsets={offsets} formerTitle="Committed" />
        </Card>
      )}
    </FormDialog>
  );
}

function ResetTable({ offsets, formerTitle }: { offsets: Target[]; formerTitle: string }) {
  const effect = ({ committed, offset }: Target) => {
    if (committed === null) return "first commit";
    if (committed === offset) return "no change";
    return `${offset < committed ? "replays" : "skips"} ${count(Math.abs(offset - committed))}`;
  };
  return (
    <Table
      rows={offsets}
      rowKey={partitionName}
      pageSize={8}
      columns={[
        { title: "Partition", kind: "wide", cell: partitionName },
        { title: formerTitle, kind: "number", value: (row) => row.committed },
        { title: "New offset", kind: "number", value: (row) => row.offset },
        { title: "New lag", kind: "number", value: (row) => row.high_watermark - row.offset },
        { title: "Effect", cell: effect },
      ]}
    />
  );
}
