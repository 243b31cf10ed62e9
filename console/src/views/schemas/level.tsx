// The compatibility level of a subject or, without one, the registry's default.
import { useState } from "react";
import { api, useResource, useSession } from "../../api";
import { DialogButton, FormDialog } from "../../components/dialog";
import { Option, Select } from "../../components/form";
import { UNKNOWN } from "../../format";
import { registry, segment } from "./registry";

const LEVELS: Record<string, string> = {
  BACKWARD: "A new schema must be able to read data written with the latest version. Upgrade consumers first.",
  BACKWARD_TRANSITIVE: "A new schema must be able to read data written with any version. Upgrade consumers first.",
  FORWARD: "The latest version must be able to read data written with a new schema. Upgrade producers first.",
  FORWARD_TRANSITIVE: "All versions must be able to read data written with a new schema. Upgrade producers first.",
  FULL: "A new schema and the latest version must be able to read each other's data.",
  FULL_TRANSITIVE: "A new schema and all versions must be able to read each other's data.",
  NONE: "Any valid schema is accepted, even one that breaks consumers.",
};

const configPath = (subject?: string) => registry(subject === undefined ? "/config" : `/config/${segment(subject)}`);
const label = (level: string) => level[0] + level.slice(1).toLowerCase().replace("_", " ");

function useLevel(subject?: string) {
  return useResource<{ compatibilityLevel?: string }>(`${configPath(subject)}?defaultToGlobal=true`).data
    ?.compatibilityLevel;
}

export function Level({ subject }: { subject: string }) {
  const level = useLevel(subject);
  return <>{level ? label(level) : UNKNOWN}</>;
}

export function LevelButton({ subject }: { subject?: string }) {
  const level = useLevel(subject);
  const isReadOnly = useSession().read_only;
  if (!level) return null;
  const text = (
    <>
      <span className="muted">{subject === undefined ? "Default compatibility" : "Compatibility"}</span> {label(level)}
    </>
  );
  if (isReadOnly) return text;
  return (
    <DialogButton dialog={(close) => <ChangeLevel subject={subject} current={level} onClose={close} />}>
      {text}
    </DialogButton>
  );
}

function ChangeLevel({ subject, current, onClose }: { subject?: string; current: string; onClose: () => void }) {
  const [level, setLevel] = useState(current);
  const hasOwn = !!useResource(subject === undefined ? null : configPath(subject)).data;
  const options = Object.keys(LEVELS).map((name): Option => [name, label(name)]);
  const save = () =>
    level ? api("PUT", configPath(subject), { compatibility: level }) : api("DELETE", configPath(subject));
  return (
    <FormDialog
      title={subject === undefined ? "Default compatibility" : `Compatibility of ${subject}`}
      action="Save"
      done="Compatibility level saved"
      onSubmit={save}
      onClose={onClose}
    >
      <Select
        label="Level"
        value={level}
        onChange={setLevel}
        options={hasOwn ? [...options, ["", "The default"]] : options}
        hint={LEVELS[level] ?? "This removes the subject's whole config, including an alias or default rules."}
      />
    </FormDialog>
  );
}
