// The configuration of a topic or a broker.
import { ReactNode, useState } from "react";
import { api, ApiError, confirmed, HIDDEN, useResource } from "../api";
import { bytes, duration, includes } from "../format";
import { useParam } from "../router";
import { DialogButton, FormDialog, KEEP_OPEN } from "./dialog";
import { Checkbox, Input, Search } from "./form";
import { Badge, Card, Empty, Loaded, Notice } from "./page";
import { Table } from "./table";

interface Entry {
  name: string;
  value: string | null;
  source: "topic" | "broker" | "cluster" | "file" | "default";
  sensitive: boolean;
  read_only: boolean;
}

function inWords(name: string, text: string | null): string {
  const value = Number(text);
  if (!/\.(ms|bytes)$/.test(name)) return "";
  if (value > 9e18 || (value === -1 && name.includes("retention"))) return "unlimited";
  if (!(value >= 1000)) return "";
  return name.endsWith(".ms") ? duration(value) : bytes(value);
}

export function Config({ path, owner }: { path: string; owner: "topic" | "broker" }) {
  const config = useResource<Entry[]>(path);
  const [search, setSearch] = useParam("q");
  const own = (entry: Entry) => Number(entry.source === owner);
  // Our own topic keys are read-only just for MirrorMaker. Commands manage those that begin with `highwater.`.
  const isEditable = (entry: Entry) => (owner === "topic" ? !entry.name.startsWith("highwater.") : !entry.read_only);
  return (
    <Loaded resource={config}>
      {(entries) => (
        <Card>
          <div className="toolbar">
            <Search label="Filter settings" value={search} onChange={setSearch} />
            {owner === "topic" && (
              <DialogButton dialog={(close) => <Add path={path} onClose={close} />}>Add setting</DialogButton>
            )}
          </div>
          <Table
            rows={entries.filter((entry) => includes(entry.name, search)).sort((a, b) => own(b) - own(a))}
            rowKey={(entry) => entry.name}
            empty={<Empty title="No setting matches" />}
            columns={[
              {
                title: "Setting",
                value: (entry) => entry.name,
                cell: (entry) => <code title={entry.name}>{entry.name}</code>,
              },
              {
                title: "Value",
                kind: "wide",
                cell: (entry) => (
                  <>
                    <code title={entry.value ?? ""}>{entry.sensitive ? "••••••" : entry.value}</code>{" "}
                    {inWords(entry.name, entry.value) && <Badge>{inWords(entry.name, entry.value)}</Badge>}
                  </>
                ),
              },
              {
                title: "Source",
                value: (entry) => entry.source,
                cell: (entry) =>
                  own(entry) ? (
                    <Badge tone="info">{entry.source}</Badge>
                  ) : (
                    <span className="muted">{entry.source}</span>
                  ),
              },
              {
                title: "Actions",
                kind: "buttons",
                cell: (entry) =>
                  isEditable(entry) && (
                    <DialogButton
                      className="quiet"
                      dialog={(close) => <Edit path={path} entry={entry} isOwn={!!own(entry)} onClose={close} />}
                    >
                      Edit
                    </DialogButton>
                  ),
              },
            ]}
          />
        </Card>
      )}
    </Loaded>
  );
}

interface ChangeProps {
  path: string;
  title: string;
  config: Record<string, string | null>;
  disabled?: boolean;
  onClose: () => void;
  children: ReactNode;
}

/** If the server finds that records could be lost, the dialog says so, and a second press saves the same change. */
function Change({ path, config, children, ...rest }: ChangeProps) {
  const [warning, setWarning] = useState<{ change: string; loss: string }>();
  const change = JSON.stringify(config);
  const loss = warning?.change === change ? warning.loss : undefined;
  const save = () =>
    api("PATCH", loss ? confirmed(path) : path, { config }).catch((error: ApiError) => {
      if (error.causeName !== "unconfirmed") throw error;
      setWarning({ change, loss: (error.body as { loss: string }).loss });
      return KEEP_OPEN;
    });
  return (
    <FormDialog {...rest} action={loss ? "Save anyway" : "Save"} danger={!!loss} done="Setting saved" onSubmit={save}>
      {children}
      {loss && <Notice>{loss}</Notice>}
    </FormDialog>
  );
}

// For the keys that a topic lists only where it sets them.
function Add({ path, onClose }: { path: string; onClose: () => void }) {
  const [key, setKey] = useState("");
  const [value, setValue] = useState("");
  return (
    <Change path={path} title="Add a setting" config={{ [key.trim()]: value }} onClose={onClose}>
      <Input label="Key" value={key} onChange={setKey} hint="For example log.durability" />
      <Input label="Value" value={value} onChange={setValue} />
      {canDelete(key) && <DeletionNotice />}
    </Change>
  );
}

const canDelete = (key: string) => /retention\.|cleanup\.policy/.test(key);

function DeletionNotice() {
  return <Notice tone="warn">Records that the new value does not retain are deleted permanently.</Notice>;
}

function Edit({ path, entry, isOwn, onClose }: { path: string; entry: Entry; isOwn: boolean; onClose: () => void }) {
  const [value, setValue] = useState(entry.value ?? "");
  const [resets, setResets] = useState(false);
  // The page does not have a secret, so it must not write back what it shows instead.
  const keepsSecret = !resets && value === (entry.value ?? "") && (entry.sensitive || value.includes(HIDDEN));
  return (
    <Change
      path={path}
      title={`Edit ${entry.name}`}
      config={{ [entry.name]: resets ? null : value }}
      disabled={keepsSecret}
      onClose={onClose}
    >
      <Input
        label="Value"
        type={entry.sensitive ? "password" : "text"}
        value={value}
        onChange={setValue}
        disabled={resets}
        hint={inWords(entry.name, value)}
      />
      {isOwn && <Checkbox label="Remove the override and use the default" value={resets} onChange={setResets} />}
      {canDelete(entry.name) && <DeletionNotice />}
    </Change>
  );
}
