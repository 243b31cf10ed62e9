// A group's lag, for groups of every type. docs/tools/lag.md explains the fields.
import { ReactNode } from "react";
import { Badge, Card, Empty, Meter, Notice } from "../components/page";
import { Column, Table } from "../components/table";
import { count, duration, UNKNOWN } from "../format";
import { href, Link } from "../router";

export interface PartitionLag {
  topic: string;
  partition: number;
  offset: number | null;
  start: number | null;
  end: number | null;
  unread: number | null;
  basis: string;
  age_ms: number | null;
  age_state: string;
  /** The names of those to which it is assigned. */
  members: string[];
}

export interface TotalLag {
  unread: number;
  complete: boolean;
  oldest: PartitionLag | null;
  ages_complete: boolean;
}

export interface MemberLag extends TotalLag {
  /** Unique in its group. */
  name: string;
  member_id: string;
  partitions: { topic: string; partition: number }[];
}

export interface GroupLag extends TotalLag {
  notes: string[];
  members: MemberLag[];
  partitions: PartitionLag[];
}

export const partitionName = (row: { topic: string; partition: number }) => `${row.topic}-${row.partition}`;

/** Marks a lower bound. One of zero says nothing. */
export const atLeast = (value: number, isComplete: boolean, format: (value: number) => string = count) =>
  isComplete ? format(value) : value ? `≥ ${format(value)}` : UNKNOWN;

export const oldestAge = ({ oldest, ages_complete }: TotalLag) =>
  oldest ? atLeast(oldest.age_ms ?? 0, ages_complete, duration) : ages_complete ? "none" : UNKNOWN;

export const lagStats = (lag: GroupLag): [string, ReactNode][] => [
  ["Total lag", lag.partitions.length ? atLeast(lag.unread, lag.complete) : UNKNOWN],
  ["Oldest unread", lag.partitions.length ? oldestAge(lag) : UNKNOWN],
];

export function LagNotes({ lag }: { lag: GroupLag }) {
  if (!lag.notes.length) return null;
  return (
    <Notice tone="warn">
      {lag.notes.map((note) => (
        <div key={note}>{note}</div>
      ))}
    </Notice>
  );
}

export const LagMeter = ({ lag, highest }: { lag: number | null; highest: number }) =>
  lag === null ? null : <Meter share={lag / (highest || 1)} />;

export const TopicLink = ({ name }: { name: string }) => <Link to={href`/topics/${name}`}>{name}</Link>;

function OffsetLink({ row }: { row: PartitionLag }) {
  const { topic, partition, offset, start, unread } = row;
  if (offset === null && !unread) return <>{UNKNOWN}</>;
  const next = Math.max(offset ?? 0, start ?? 0);
  return (
    <Link to={href`/topics/${topic}?from=offset&at=${next}&partition=${partition}`} title="Show the next records">
      {offset === null ? <Badge tone="warn">no commit</Badge> : count(offset)}
    </Link>
  );
}

const ageText = ({ unread, age_ms, age_state }: PartitionLag) =>
  unread === 0 ? "" : age_state === "only_markers" ? "only markers" : duration(age_ms);

export const CONSUMER_COLUMN: Column<PartitionLag> = {
  title: "Consumer",
  kind: "wide",
  value: ({ members }) => members[0] ?? UNKNOWN,
};

export function Offsets(props: { lag: GroupLag; offsetTitle: string; owners: Column<PartitionLag> }) {
  const { lag, offsetTitle, owners } = props;
  const highest = lag.partitions.reduce((most, { unread }) => Math.max(most, unread ?? 0), 0);
  return (
    <Card title="Offsets">
      <Table
        rows={lag.partitions}
        rowKey={partitionName}
        empty={<Empty title="No offsets" />}
        columns={[
          {
            title: "Topic",
            kind: owners.kind === "wide" ? undefined : "wide",
            value: (row) => row.topic,
            cell: (row) => <TopicLink name={row.topic} />,
          },
          { title: "Partition", kind: "number", value: (row) => row.partition },
          owners,
          { title: offsetTitle, kind: "number", value: (row) => row.offset, cell: (row) => <OffsetLink row={row} /> },
          { title: "High watermark", kind: "number", value: (row) => row.end },
          { title: "Oldest unread", kind: "number", value: (row) => row.age_ms, cell: ageText },
          {
            title: "Lag",
            kind: "number",
            value: (row) => row.unread,
            cell: (row) => (
              <>
                {count(row.unread)} <LagMeter lag={row.unread} highest={highest} />
              </>
            ),
          },
        ]}
      />
    </Card>
  );
}
