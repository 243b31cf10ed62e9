// What the pages of all types of groups have in common.
import { ReactNode } from "react";
import { api, confirmed, Resource, url } from "../api";
import { Confirm, DialogButton } from "../components/dialog";
import { Card, Empty, Loaded, Page } from "../components/page";
import { Column, Table } from "../components/table";
import { UNKNOWN } from "../format";
import { navigate } from "../router";
import { GroupState } from "./groups";
import { atLeast, GroupLag, LagMeter, oldestAge } from "./lag";

export interface Member {
  id: string;
  client_id: string;
  instance_id?: string | null;
  host: string;
}

interface GroupPageProps<Details> {
  id: string;
  kind: string;
  resource: Resource<Details>;
  /** What deleting the group means. */
  consequence: string;
  children: (group: Details) => ReactNode;
}

export function GroupPage<Details extends { state: string }>(props: GroupPageProps<Details>) {
  const { id, kind, resource, consequence, children } = props;
  const remove = () => api("DELETE", confirmed(url`/api/group?id=${id}`)).then(() => navigate("/groups"));
  const confirm = (close: () => void) => (
    <Confirm title="Delete this group?" action="Delete group" done="Group deleted" onSubmit={remove} onClose={close}>
      <b>{id}</b> {consequence}
    </Confirm>
  );
  return (
    <Page
      title={id}
      subtitle={kind}
      parent={["Consumer groups", "/groups"]}
      badge={resource.data && <GroupState state={resource.data.state} />}
      actions={
        resource.data && (
          <DialogButton className="destructive" dialog={confirm}>
            Delete
          </DialogButton>
        )
      }
    >
      <Loaded resource={resource}>{children}</Loaded>
    </Page>
  );
}

interface MembersProps<Row> {
  rows: Row[];
  lag: GroupLag;
  /** A partition's lag then counts for each of its members. */
  sharesPartitions?: boolean;
  more: Column<Row>[];
}

/** The lag is read after the members, so one that has just left has none. */
export function Members<Row extends Member>({ rows, lag, sharesPartitions, more }: MembersProps<Row>) {
  const lags = new Map(lag.members.map((member) => [member.member_id, member]));
  const highest = lag.members.reduce((most, { unread }) => Math.max(most, unread), 0);
  const nameOf = (member: Row) => lags.get(member.id)?.name ?? member.client_id;
  return (
    <Card title="Members">
      <Table
        rows={rows}
        rowKey={(member) => member.id}
        empty={<Empty title="No active members" />}
        columns={[
          {
            title: "Member",
            kind: "wrap",
            value: nameOf,
            cell: (member) => (
              <>
                {nameOf(member)}
                {member.instance_id && <div className="muted">static, client id {member.client_id}</div>}
              </>
            ),
          },
          { title: "Member id", kind: "wrap", cell: (member) => <code>{member.id}</code> },
          { title: "Host", value: (member) => member.host.replace(/^\//, "") },
          ...more,
          {
            title: "Oldest unread",
            kind: "number",
            value: ({ id }) => lags.get(id)?.oldest?.age_ms,
            cell: ({ id }) => (lags.has(id) ? oldestAge(lags.get(id)!) : UNKNOWN),
          },
          {
            title: sharesPartitions ? "Lag of its partitions" : "Lag",
            kind: "number",
            value: ({ id }) => lags.get(id)?.unread,
            cell: ({ id }) => {
              const own = lags.get(id);
              if (!own) return UNKNOWN;
              return (
                <>
                  {atLeast(own.unread, own.complete)} <LagMeter lag={own.unread} highest={highest} />
                </>
              );
            },
          },
        ]}
      />
    </Card>
  );
}

export const listed = (names: string[]) => names.join(", ") || UNKNOWN;
