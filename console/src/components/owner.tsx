// The owner of a connector or a query.
import { useState } from "react";
import { api } from "../api";
import { DialogButton, FormDialog } from "./dialog";
import { Input, newName, Select } from "./form";
import { Badge } from "./page";

export const ownerName = (principal: string) => principal.replace(/^User:/, "").replace(/^Group:/, "group ");

export const absence = (principal: string) => (principal.startsWith("Group:") ? "no longer exists" : "has left");

/** For sorting and filtering. */
export const ownerText = (principal?: string | null, hasLeft = false) =>
  principal ? ownerName(principal) + (hasLeft ? ` ${absence(principal)}` : "") : "";

export function Owner({ principal, hasLeft }: { principal?: string | null; hasLeft?: boolean }) {
  const text = ownerText(principal, hasLeft);
  return hasLeft ? <Badge tone="warn">{text}</Badge> : <>{text}</>;
}

/** `path` takes the new owner. */
export function HandOverButton(props: { path: string; kind: "connector" | "query" }) {
  return <DialogButton dialog={(close) => <HandOver {...props} onClose={close} />}>Hand over</DialogButton>;
}

function HandOver({ path, kind, onClose }: { path: string; kind: string; onClose: () => void }) {
  const [name, setName] = useState("");
  const [type, setType] = useState("User");
  const owner = name.trim() && (/^(User|Group):/.test(name.trim()) ? name.trim() : `${type}:${name.trim()}`);
  const isGroup = type === "Group";
  return (
    <FormDialog
      title={`Hand this ${kind} over`}
      action={owner || isGroup ? "Hand over" : "Take over"}
      done="Owner changed"
      onSubmit={() => api("PUT", path, owner ? { owner: newName(owner, "owner") } : {})}
      onClose={onClose}
    >
      <p>The {kind} continues from its current position. Its new owner needs the rights to create it.</p>
      <Select
        label="Owner type"
        value={type}
        onChange={setType}
        options={[
          ["User", "A user"],
          ["Group", "A group"],
        ]}
      />
      <Input
        label="New owner"
        hint={
          isGroup
            ? `The ${kind} then keeps running when members leave the group. You must be a member, or have ALTER on the cluster.`
            : "Leave it empty to become the owner. Naming another user needs ALTER on the cluster."
        }
        required={isGroup}
        value={name}
        onChange={setName}
      />
    </FormDialog>
  );
}
