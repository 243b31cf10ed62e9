// What the pages of share groups and streams groups have in common.
import { ReactNode } from "react";
import { api, confirmed, Resource, url } from "../api";
import { Confirm, DialogButton } from "../components/dialog";
import { Card, Empty, Loaded, Page } from "../components/page";
import { Column, Table } from "../components/table";
import { UNKNOWN } from "../format";
import { navigate } from "../router";
import { GroupState } from "./groups";

export interface Member {
  id: string;
  client_id: string;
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

export function Members<Row extends Member>({ rows, more }: { rows: Row[]; more: Column<Row>[] }) {
  return (
    <Card title="Members">
      <Table
        rows={rows}
        rowKey={(member) => member.id}
        empty={<Empty title="No active members" />}
        columns={[
          { title: "Client id", kind: "wrap", value: (member) => member.client_id },
          { title: "Member id", kind: "wrap", cell: (member) => <code>{member.id}</code> },
          { title: "Host", value: (member) => member.host.replace(/^\//, "") },
          ...more,
        ]}
      />
    </Card>
  );
}

export const listed = (names: string[]) => names.join(", ") || UNKNOWN;
