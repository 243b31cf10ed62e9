import { useState } from "react";
import { api, url, useResource } from "../api";
import { Confirm, DialogButton, FormDialog } from "../components/dialog";
import { Input, Search, Select } from "../components/form";
import { Icon } from "../components/icon";
import { Card, Empty, Loaded, Notice, Page } from "../components/page";
import { Table } from "../components/table";
import { includes } from "../format";
import { Link, useParam } from "../router";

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
          <DialogButton className="primary" dialog={(close) => <SetPassword others={all} onClose={close} />}>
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
                      {name}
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
                        dialog={(close) => <SetPassword user={user} others={[]} onClose={close} />}
                      >
                        Change password
                      </DialogButton>
                      <DialogButton className="quiet" dialog={(close) => <Delete user={user} onClose={close} />}>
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

function Delete({ user, onClose }: { user: Credential; onClose: () => void }) {
  return (
    <Confirm
      title="Delete this credential?"
      action="Delete credential"
      done="Credential deleted"
      onSubmit={() => api("DELETE", "/api/users", { name: user.name, mechanism: user.mechanism })}
      onClose={onClose}
    >
      <b>{user.name}</b> can no longer log in with {user.mechanism}. Such connections and sessions end within a minute.
      The user's ACLs stay.
    </Confirm>
  );
}

function SetPassword({ user, others, onClose }: { user?: Credential; others: Credential[]; onClose: () => void }) {
  const [name, setName] = useState(user?.name ?? "");
  const [mechanism, setMechanism] = useState(user?.mechanism ?? "SCRAM-SHA-512");
  const [password, setPassword] = useState("");
  const exists = others.some((other) => other.name === name && other.mechanism === mechanism);
  return (
    <FormDialog
      title={user ? `Change the password of ${name}` : "Add user"}
      action="Save"
      done="Password saved"
      disabled={exists}
      onSubmit={() => api("PUT", "/api/users", { name, mechanism, password })}
      onClose={onClose}
    >
      {!user && (
        <div className="row">
          <Input label="Name" value={name} onChange={setName} required />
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
        required
      />
      {exists && <Notice tone="warn">This user exists already.</Notice>}
    </FormDialog>
  );
}
