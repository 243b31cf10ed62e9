import { useState } from "react";
import { api, useResource } from "../api";
import { Confirm, DialogButton, FormDialog } from "../components/dialog";
import { Input, newName, optionalNumber, Select } from "../components/form";
import { Icon } from "../components/icon";
import { Card, Empty, Loaded, Notice, Page } from "../components/page";
import { Column, Table } from "../components/table";
import { bytes, UNKNOWN } from "../format";
import { exactName, withoutType } from "./principals";

interface Quota {
  /** Names by type. Null is the default of that type. */
  entity: Record<string, string | null>;
  quotas: Record<string, number | undefined>;
}

const TYPES: Record<string, string> = { user: "User", "client-id": "Client id", ip: "IP address" };
const byteRate = (value: number) => `${bytes(value)}/s`;
const KINDS = [
  { key: "producer_byte_rate", title: "Produce", unit: "bytes/s", format: byteRate },
  { key: "consumer_byte_rate", title: "Consume", unit: "bytes/s", format: byteRate },
  { key: "request_percentage", title: "Request time", unit: "% of a thread", format: (value: number) => `${value}%` },
  {
    key: "controller_mutation_rate",
    title: "Mutations",
    unit: "partitions/s",
    format: (value: number) => `${value}/s`,
  },
  {
    key: "connection_creation_rate",
    title: "Connections",
    unit: "per second",
    format: (value: number) => `${value}/s`,
  },
];

const nameOf = ({ entity }: Quota) =>
  Object.keys(TYPES)
    .filter((type) => type in entity)
    .map((type) => `${TYPES[type]} ${entity[type] === null ? "(default)" : exactName(entity[type])}`)
    .join(", ");

const isSame = (a: Quota["entity"], b: Quota["entity"]) => Object.keys(TYPES).every((type) => a[type] === b[type]);

/** The server refuses the change if one of these limits is no longer as in `seen`. */
function change(seen: Quota, quotas: Record<string, number | null>) {
  const expected = Object.fromEntries(Object.keys(quotas).map((key) => [key, seen.quotas[key] ?? null]));
  return api("PATCH", "/api/quotas", { entity: seen.entity, quotas, expected });
}

export function Quotas() {
  const quotas = useResource<Quota[]>("/api/quotas", 10_000);
  const limits = KINDS.map(({ key, title, format }): Column<Quota> => ({
    title,
    kind: "number",
    value: (row) => row.quotas[key],
    cell: ({ quotas: { [key]: value } }) => (value === undefined ? UNKNOWN : format(value)),
  }));
  return (
    <Page
      title="Quotas"
      subtitle="Limits per broker. A client that exceeds one is slowed down."
      actions={
        quotas.data && (
          <DialogButton className="primary" dialog={(close) => <Edit all={quotas.data!} onClose={close} />}>
            <Icon name="plus" /> Add quota
          </DialogButton>
        )
      }
    >
      <Loaded resource={quotas}>
        {(rows) => (
          <Card>
            <Table
              rows={rows}
              rowKey={(row) => JSON.stringify(row.entity)}
              empty={<Empty title="No quotas" icon="gauge" />}
              columns={[
                { title: "Applies to", kind: "wide", value: nameOf },
                ...limits,
                {
                  title: "Actions",
                  kind: "buttons",
                  cell: (row) => (
                    <>
                      <DialogButton
                        className="quiet"
                        dialog={(close) => <Edit quota={row} all={rows} onClose={close} />}
                      >
                        Edit
                      </DialogButton>
                      <DialogButton className="quiet" dialog={(close) => <Delete quota={row} onClose={close} />}>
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

function Delete({ quota, onClose }: { quota: Quota; onClose: () => void }) {
  const quotas = Object.fromEntries(Object.keys(quota.quotas).map((key) => [key, null]));
  return (
    <Confirm
      title="Delete these quotas?"
      action="Delete quotas"
      done="Quotas deleted"
      onSubmit={() => change(quota, quotas)}
      onClose={onClose}
    >
      The limits of <b>{nameOf(quota)}</b> are removed. Default quotas still apply.
    </Confirm>
  );
}

function Edit({ quota, all, onClose }: { quota?: Quota; all: Quota[]; onClose: () => void }) {
  // The list is refreshed meanwhile, and the dialog must remember what the user has seen.
  const [known] = useState(all);
  const [types, setTypes] = useState("user");
  const [names, setNames] = useState<Record<string, string>>({});
  const [values, setValues] = useState<Record<string, string>>({});
  const meant = (type: string) =>
    !names[type] ? null : type === "user" ? withoutType(names[type]) : names[type].trim();
  const entity = quota?.entity ?? Object.fromEntries(types.split(",").map((type) => [type, meant(type)]));
  const existing = known.find((other) => isSame(other.entity, entity));
  const seen = existing ?? { entity, quotas: {} };
  const kinds = KINDS.filter(({ key }) => (key === "connection_creation_rate") === "ip" in entity);
  const changed = kinds
    .filter(({ key }) => key in values && optionalNumber(values[key]) !== (seen.quotas[key] ?? null))
    .map(({ key }) => [key, optionalNumber(values[key])] as const);
  const save = async () => {
    if (!existing) for (const name of Object.values(entity)) if (name !== null) newName(name, "name");
    return change(seen, Object.fromEntries(changed));
  };
  return (
    <FormDialog
      title={quota ? nameOf(quota) : "Add quota"}
      action="Save"
      done="Quotas saved"
      disabled={!changed.length}
      onSubmit={save}
      onClose={onClose}
    >
      {!quota && (
        <>
          <Select
            label="Applies to"
            value={types}
            onChange={setTypes}
            options={[...Object.entries(TYPES), ["user,client-id", "User and client id"]]}
          />
          {types.split(",").map((type) => (
            <Input
              key={type}
              label={TYPES[type]}
              placeholder="Default for all"
              value={names[type] ?? ""}
              onChange={(name) => setNames({ ...names, [type]: name })}
            />
          ))}
          {existing && (
            <Notice tone="warn">
              {nameOf(existing)} has quotas already:{" "}
              {KINDS.flatMap(({ key, title, format }) => {
                const value = existing.quotas[key];
                return value === undefined ? [] : `${title} ${format(value)}`;
              }).join(", ")}
              . Saving changes those that you edit.
            </Notice>
          )}
        </>
      )}
      <div className="row">
        {kinds.map(({ key, title, unit }) => (
          <Input
            key={key}
            label={`${title} (${unit})`}
            type="number"
            min={0}
            step="any"
            placeholder="No limit"
            value={values[key] ?? String(seen.quotas[key] ?? "")}
            onChange={(value) => setValues({ ...values, [key]: value })}
          />
        ))}
      </div>
    </FormDialog>
  );
}
