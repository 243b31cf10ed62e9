import { url, useResource } from "../api";
import { Card, Empty, Stats } from "../components/page";
import { Column, Table } from "../components/table";
import { count, UNKNOWN } from "../format";
import { Params } from "../router";
import { GroupPage, listed, Member, Members } from "./group_parts";
import { GROUP_REFRESH_MS } from "./groups";
import { CONSUMER_COLUMN, GroupLag, LagNotes, lagStats, Offsets, TopicLink } from "./lag";
import { LagHistory } from "./lag_history";

interface Subtopology {
  id: string;
  sources: string[];
  repartition_sources: string[];
  repartition_sinks: string[];
  changelogs: string[];
}

interface StreamsMember extends Member {
  process_id: string;
  tags: Record<string, string>;
  active: string[];
  standby: string[];
  warmup: string[];
}

interface Details {
  state: string;
  coordinator: number;
  assignor: string;
  topology_epoch: number;
  subtopologies: Subtopology[];
  members: StreamsMember[];
  lag: GroupLag;
}

export function StreamsGroup({ params: { id } }: { params: Params }) {
  const resource = useResource<Details>(url`/api/streams-group?id=${id}`, GROUP_REFRESH_MS);
  const consequence = "loses its committed offsets. Its changelog and repartition topics stay.";
  return (
    <GroupPage id={id} kind="Streams group" resource={resource} consequence={consequence}>
      {(group) => (
        <>
          <Stats
            items={[
              ...lagStats(group.lag),
              ["Members", count(group.members.length)],
              ["Active tasks", count(group.members.reduce((sum, member) => sum + member.active.length, 0))],
              ["Assignor", group.assignor || UNKNOWN],
              ["Topology epoch", count(group.topology_epoch)],
              ["Coordinator", `Broker ${group.coordinator}`],
            ]}
          />
          <LagNotes lag={group.lag} />
          <LagHistory id={id} />
          <Topology subtopologies={group.subtopologies} />
          <Members
            rows={group.members}
            lag={group.lag}
            more={[
              { title: "Process", kind: "wrap", value: (member) => member.process_id },
              { title: "Active tasks", kind: "wrap", cell: (member) => listed(member.active) },
              { title: "Standby tasks", kind: "wrap", cell: (member) => listed(member.standby) },
              ...usedColumns(group.members),
            ]}
          />
          <Offsets lag={group.lag} offsetTitle="Committed" owners={CONSUMER_COLUMN} />
        </>
      )}
    </GroupPage>
  );
}

const OPTIONAL_COLUMNS: [title: string, entries: (member: StreamsMember) => string[]][] = [
  ["Warm-up tasks", (member) => member.warmup],
  ["Tags", (member) => Object.entries(member.tags).map(([key, value]) => `${key}=${value}`)],
];

/** Those for which a member has a value, so that the table stays narrow. */
const usedColumns = (members: StreamsMember[]) =>
  OPTIONAL_COLUMNS.filter(([, entries]) => members.some((member) => entries(member).length)).map(
    ([title, entries]): Column<StreamsMember> => ({ title, kind: "wrap", cell: (member) => listed(entries(member)) }),
  );

const topics = (names: string[]) =>
  names.length
    ? names.map((name) => (
        <div key={name}>
          <TopicLink name={name} />
        </div>
      ))
    : UNKNOWN;

function Topology({ subtopologies }: { subtopologies: Subtopology[] }) {
  return (
    <Card title="Topology">
      <Table
        rows={subtopologies}
        rowKey={(row) => row.id}
        empty={<Empty title="No topology" />}
        columns={[
          { title: "Subtopology", value: (row) => row.id },
          { title: "Reads", kind: "wrap", cell: (row) => topics([...row.sources, ...row.repartition_sources]) },
          { title: "Repartitions to", kind: "wrap", cell: (row) => topics(row.repartition_sinks) },
          { title: "Changelogs", kind: "wrap", cell: (row) => topics(row.changelogs) },
        ]}
      />
    </Card>
  );
}
