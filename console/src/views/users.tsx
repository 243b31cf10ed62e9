import { useState } from "react";
import { api, url, useResource } from "../api";
import { Confirm, DialogButton, FormDialog } from "../components/dialog";
import { Input, Search, Select } from "../components/form";
import { Icon } from "../components/icon";
import { Card, Empty, Loaded, Notice, Page } from "../components/page";
import { Table } from "../components/table";
import { includes } from "../format";
import { Link, useParam } from "../router";
import { exactName, newUserName, withoutType } from "./principals";

interface Credential {
  name: string;
  mechanism: string;
  iterations: number;
}

export function Users() {
  const users = useResource<Credential[]>("/api/users", 10_000);
  const [search, setSearch] = useParam("q");
  const all = users.data ?? [];
  return (
    <Page
      title="Users"
      subtitle="SCRAM credentials that the cluster stores. Users of PLAIN, OAuth, Kerberos and certificates are managed elsewhere."
      actions={
        users.data && (
          <DialogButton className="primary" dialog={(close) => <SetPassword all={all} onClose={close} />}>
            <Icon name="plus" /> Add user
          </DialogButton>
        )
      }
    >
      <Loaded resource={users}>
        {() => (
          <Card>
            <div className="toolbar">
              <Search label="Filter users" value={search} onChange={setSearch} />
            </div>
            <Table
              rows={all.filter((user) => includes(user.name, search))}
              rowKey={(user) => user.mechanism + user.name}
              empty={<Empty title={search ? "No user matches" : "No SCRAM users"} icon="key" />}
              columns={[
                {
                  title: "User",
                  kind: "wide",
                  value: (user) => user.name,
                  cell: ({ name }) => (
                    <Link to={url`/acls?q=User:${name}`} title="Show the ACLs">
                      {exactName(name)}
                    </Link>
                  ),
                },
                { title: "Mechanism", value: (user) => user.mechanism },
                { title: "Iterations", kind: "number", value: (user) => user.iterations },
                {
                  title: "Actions",
                  kind: "buttons",
                  cell: (user) => (
                    <>
                      <DialogButton
                        className="quiet"
                        dialog={(close) => <SetPassword user={user} all={all} onClose={close} />}
                      >
                        Change password
                      </DialogButton>
                      <DialogButton
                        className="quiet"
                        dialog={(close) => <Delete user={user} all={all} onClose={close} />}
                      >
                        Delete
                      </DialogButton>
                    </>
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

const mechanismsOf = (all: Credential[], name: string) =>
  all.filter((other) => other.name === name).map((other) => other.mechanism);

function Delete({ user, all, onClose }: { user: Credential; all: Credential[]; onClose: () => void }) {
  const others = mechanismsOf(all, user.name).filter((mechanism) => mechanism !== user.mechanism);
  return (
    <Confirm
      title="Delete this credential?"
      action="Delete credential"
      done="Credential deleted"
      onSubmit={() => api("DELETE", "/api/users", { name: user.name, mechanism: user.mechanism })}
      onClose={onClose}
      details={others.length > 0 && <Notice tone="warn">The user can still log in with {others.join(" and ")}.</Notice>}
    >
      <b>{exactName(user.name)}</b> can no longer log in with {user.mechanism}. Such connections and sessions end within
      a minute. The user's ACLs stay.
    </Confirm>
  );
}

function SetPassword({ user, all, onClose }: { user?: Credential; all: Credential[]; onClose: () => void }) {
  const [typed, setTyped] = useState("");
  const [mechanism, setMechanism] = useState("SCRAM-SHA-512");
  const [password, setPassword] = useState("");
  const present = mechanismsOf(all, user?.name ?? withoutType(typed));
  const exists = !user && present.includes(mechanism);
  const save = () =>
    user
      ? api("PUT", "/api/users", { name: user.name, password })
      : api("PUT", `/api/users?if_new=${!present.length}`, { name: newUserName(typed), mechanism, password });
  return (
    <FormDialog
      title={user ? `Change the password of ${exactName(user.name)}` : "Add user"}
      action="Save"
      done="Password saved"
      disabled={exists}
      onSubmit={save}
      onClose={onClose}
    >
      {!user && (
        <div className="row">
          <Input label="Name" value={typed} onChange={setTyped} required />
          <Select
            label="Mechanism"
            value={mechanism}
            onChange={setMechanism}
            options={["SCRAM-SHA-512", "SCRAM-SHA-256"]}
          />
        </div>
      )}
      <Input
        label="Password"
        type="password"
        autoComplete="new-password"
        value={password}
        onChange={setPassword}
        hint={user && `For ${present.join(" and ")}.`}
        required
      />
      {!user && present.length > 0 && (
        <Notice tone="warn">
          This user exists already.{!exists && ` The password also replaces the one for ${present.join(" and ")}.`}
        </Notice>
      )}
    </FormDialog>
  );
}
