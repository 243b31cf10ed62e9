// The configuration of a topic or a broker.
import { ReactNode, useState } from "react";
import { api, ApiError, confirmed, useResource } from "../api";
import { bytes, duration, includes } from "../format";
import { useParam } from "../router";
import { DialogButton, FormDialog, KEEP_OPEN } from "./dialog";
import { Checkbox, Input, Search, TextArea } from "./form";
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
              <DialogButton dialog={(close) => <Add path={path} entries={entries} onClose={close} />}>
                Add setting
              </DialogButton>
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
  name: string;
  /** Null removes the override. */
  value: string | null;
  /** The override that the user has seen. The server refuses the change if there is another by now. */
  seen: string | null;
  disabled?: boolean;
  onClose: () => void;
  children: ReactNode;
}

/** If the server finds that records could be lost, the dialog says so, and a second press saves the same change. */
function Change({ path, name, value, seen, children, ...rest }: ChangeProps) {
  const config = { [name]: value };
  const [warning, setWarning] = useState<{ change: string; loss: string }>();
  const change = JSON.stringify(config);
  const loss = warning?.change === change ? warning.loss : undefined;
  const save = () =>
    api("PATCH", loss ? confirmed(path) : path, { config, expected: { [name]: seen } }).catch((error: ApiError) => {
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
function Add({ path, entries, onClose }: { path: string; entries: Entry[]; onClose: () => void }) {
  const [key, setKey] = useState("");
  const [value, setValue] = useState("");
  const existing = entries.find((entry) => entry.name === key.trim() && entry.source === "topic");
  return (
    <Change
      path={path}
      title="Add a setting"
      name={key.trim()}
      value={value}
      seen={null}
      disabled={!!existing}
      onClose={onClose}
    >
      <Input label="Key" value={key} onChange={setKey} hint="For example log.durability" required />
      <Input label="Value" value={value} onChange={setValue} />
      {existing && (
        <Notice tone="warn">
          The topic has <code>{`${existing.name}=${existing.value ?? ""}`}</code> already. Edit it in the list.
        </Notice>
      )}
      {canDelete(key) && <DeletionNotice />}
    </Change>
  );
}

const canDelete = (key: string) => /retention\.|cleanup\.policy/.test(key);

function DeletionNotice() {
  return <Notice tone="warn">Records that the new value does not retain are deleted permanently.</Notice>;
}

function Edit({ path, onClose, ...listed }: { path: string; entry: Entry; isOwn: boolean; onClose: () => void }) {
  // The list may be reloaded meanwhile, and the dialog must remember what the user has seen.
  const [{ entry, isOwn }] = useState(listed);
  const shown = entry.value ?? "";
  const [value, setValue] = useState(shown);
  const [resets, setResets] = useState(false);
  const field = { label: "Value", value, onChange: setValue, disabled: resets, hint: inWords(entry.name, value) };
  // Saving what was not edited would turn a default into an override, or replace a secret with what stands for it.
  return (
    <Change
      path={path}
      title={`Edit ${entry.name}`}
      name={entry.name}
      value={resets ? null : value}
      seen={isOwn ? shown : null}
      disabled={!resets && value === shown}
      onClose={onClose}
    >
      {shown.includes("\n") ? (
        <TextArea {...field} />
      ) : (
        <Input type={entry.sensitive ? "password" : "text"} {...field} />
      )}
      {isOwn && <Checkbox label="Remove the override and use the default" value={resets} onChange={setResets} />}
      {canDelete(entry.name) && <DeletionNotice />}
    </Change>
  );
}
