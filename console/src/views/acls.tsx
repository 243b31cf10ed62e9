import { useState } from "react";
import { api, useResource } from "../api";
import { Confirm, DialogButton, FormDialog } from "../components/dialog";
import { Checkboxes, Input, newName, Search, Select } from "../components/form";
import { Icon } from "../components/icon";
import { Badge, Card, Empty, Loaded, Notice, Page, Unread } from "../components/page";
import { Table } from "../components/table";
import { includes, plural } from "../format";
import { useParam } from "../router";
import { exactName, newPrincipal } from "./principals";

type Acl = Record<"principal" | "host" | "permission" | "operation" | "resource" | "name" | "pattern", string>;

export const OPERATIONS: Record<string, string[]> = {
  TOPIC: ["READ", "WRITE", "DESCRIBE", "CREATE", "DELETE", "ALTER", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "ALL"],
  GROUP: ["READ", "DESCRIBE", "DELETE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "ALL"],
  CLUSTER: [
    "DESCRIBE",
    "CREATE",
    "ALTER",
    "DESCRIBE_CONFIGS",
    "ALTER_CONFIGS",
    "CLUSTER_ACTION",
    "IDEMPOTENT_WRITE",
    "ALL",
  ],
  TRANSACTIONAL_ID: ["WRITE", "DESCRIBE", "TWO_PHASE_COMMIT", "ALL"],
  DELEGATION_TOKEN: ["DESCRIBE", "ALL"],
  USER: ["CREATE_TOKENS", "DESCRIBE_TOKENS", "ALL"],
};

export const label = (name: string) => name[0] + name.slice(1).toLowerCase().replaceAll("_", " ");
export const labelled = (names: string[]) => names.map((name): [string, string] => [name, label(name)]);

export function Acls() {
  const acls = useResource<Acl[]>("/api/acls", 10_000);
  const check = useResource<string[]>(acls.data ? "/api/acls/warnings" : null);
  const warnings = check.data ?? [];
  const [search, setSearch] = useParam("q");
  const rows = acls.data?.filter((acl) => includes(Object.values(acl).join(" "), search)) ?? [];
  return (
    <Page
      title="ACLs"
      actions={
        acls.data && (
          <DialogButton className="primary" dialog={(close) => <Add onClose={close} />}>
            <Icon name="plus" /> Add ACL
          </DialogButton>
        )
      }
    >
      <Unread what="The warnings about these ACLs" resource={check} />
      {warnings.slice(0, 10).map((warning) => (
        <Notice key={warning} tone="warn">
          {warning}
        </Notice>
      ))}
      {warnings.length > 10 && <Notice tone="warn">highwater acl check lists {warnings.length - 10} more.</Notice>}
      <Loaded resource={acls}>
        {() => (
          <Card>
            <div className="toolbar">
              <Search label="Filter ACLs" value={search} onChange={setSearch} />
              <span className="total">{plural(rows.length, "ACL")}</span>
            </div>
            <Table
              rows={rows}
              rowKey={(acl) => JSON.stringify(acl)}
              empty={<Empty title={search ? "No ACL matches" : "No ACLs"} icon="shield" />}
              columns={[
                { title: "Principal", value: (acl) => exactName(acl.principal) },
                {
                  title: "Permission",
                  value: (acl) => acl.permission,
                  cell: (acl) => (
                    <Badge tone={acl.permission === "ALLOW" ? "good" : "bad"}>{acl.permission.toLowerCase()}</Badge>
                  ),
                },
                { title: "Operation", value: (acl) => label(acl.operation) },
                { title: "Resource", value: (acl) => label(acl.resource) },
                {
                  title: "Name",
                  kind: "wide",
                  value: (acl) => acl.name,
                  cell: (acl) => (
                    <>
                      <code>{exactName(acl.name)}</code> {acl.pattern === "PREFIXED" && <Badge>prefix</Badge>}
                    </>
                  ),
                },
                { title: "Host", value: (acl) => acl.host },
                {
                  title: "Actions",
                  kind: "buttons",
                  cell: (acl) => (
                    <DialogButton className="quiet" dialog={(close) => <Delete acl={acl} onClose={close} />}>
                      Delete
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

function Delete({ acl, onClose }: { acl: Acl; onClose: () => void }) {
  return (
    <Confirm
      title="Delete this ACL?"
      action="Delete ACL"
      done="ACL deleted"
      onSubmit={() => api("DELETE", "/api/acls", { acls: [acl] })}
      onClose={onClose}
    >
      It {acl.permission === "ALLOW" ? "allows" : "denies"} <b>{acl.principal}</b> the operation {label(acl.operation)}{" "}
      on {label(acl.resource).toLowerCase()} {acl.pattern === "PREFIXED" && "prefix "}
      <b>{acl.name}</b>
      {acl.host !== "*" && ` from ${acl.host}`}.
    </Confirm>
  );
}

function Add({ onClose }: { onClose: () => void }) {
  const [acl, setAcl] = useState({
    principal: "",
    host: "*",
    permission: "ALLOW",
    resource: "TOPIC",
    name: "",
    pattern: "LITERAL",
  });
  const [chosen, setChosen] = useState<string[]>([]);
  const bind = (key: keyof typeof acl) => ({
    value: acl[key],
    onChange: (value: string) => setAcl({ ...acl, [key]: value }),
  });
  const operations = chosen.filter((operation) => OPERATIONS[acl.resource].includes(operation));
  const isCluster = acl.resource === "CLUSTER";
  const add = () => {
    const resource = isCluster ? { name: "kafka-cluster", pattern: "LITERAL" } : { name: newName(acl.name, "name") };
    const shared = { ...acl, ...resource, principal: newPrincipal(acl.principal), host: newName(acl.host, "host") };
    return api("POST", "/api/acls", { acls: operations.map((operation) => ({ ...shared, operation })) });
  };
  return (
    <FormDialog
      wide
      title="Add ACL"
      action="Add"
      done="ACL added"
      disabled={!operations.length}
      onSubmit={add}
      onClose={onClose}
    >
      <div className="row three">
        <Input label="Principal" placeholder="User:name or Group:name" required {...bind("principal")} />
        <Select label="Permission" options={labelled(["ALLOW", "DENY"])} {...bind("permission")} />
        <Input
          label="Host"
          hint="An IP address, a range such as 10.0.0.0/8, or * for all."
          required
          {...bind("host")}
        />
      </div>
      <div className="row three">
        <Select label="Resource" options={labelled(Object.keys(OPERATIONS))} {...bind("resource")} />
        {!isCluster && <Select label="Match" options={labelled(["LITERAL", "PREFIXED"])} {...bind("pattern")} />}
        {!isCluster && <Input label="Name" hint="A literal * matches all." required {...bind("name")} />}
      </div>
      <Checkboxes
        label="Operations"
        value={operations}
        onChange={setChosen}
        options={labelled(OPERATIONS[acl.resource])}
      />
    </FormDialog>
  );
}
