// The compatibility level of a subject or, without one, the registry's default.
import { useState } from "react";
import { api, useResource, useSession } from "../../api";
import { DialogButton, FormDialog } from "../../components/dialog";
import { Option, Select } from "../../components/form";
import { Unknown, Unread } from "../../components/page";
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
  const { data, error } = useResource<{ compatibilityLevel?: string }>(`${configPath(subject)}?defaultToGlobal=true`);
  return { level: data?.compatibilityLevel, error };
}

export function Level({ subject }: { subject: string }) {
  const { level, error } = useLevel(subject);
  return <>{level ? label(level) : error ? <Unknown error={error} /> : UNKNOWN}</>;
}

export function LevelButton({ subject }: { subject?: string }) {
  const { level, error } = useLevel(subject);
  const isReadOnly = useSession().read_only;
  if (!level && !error) return null;
  const text = (
    <>
      <span className="muted">{subject === undefined ? "Default compatibility" : "Compatibility"}</span>{" "}
      {level ? label(level) : <Unknown error={error} />}
    </>
  );
  if (isReadOnly || !level) return text;
  return (
    <DialogButton dialog={(close) => <ChangeLevel subject={subject} current={level} onClose={close} />}>
      {text}
    </DialogButton>
  );
}

function ChangeLevel({ subject, current, onClose }: { subject?: string; current: string; onClose: () => void }) {
  const [level, setLevel] = useState(current);
  const own = useResource<object>(subject === undefined ? null : configPath(subject));
  const options = Object.keys(LEVELS).map((name): Option => [name, label(name)]);
  const save = async () => {
    const path = configPath(subject);
    // A DELETE would also remove the subject's other settings, such as an alias.
    const hasOthers = async () =>
      Object.keys(await api<object>("GET", path)).some((key) => key !== "compatibilityLevel");
    return level || (await hasOthers()) ? api("PUT", path, { compatibility: level || null }) : api("DELETE", path);
  };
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
        options={own.data ? [...options, ["", "The default"]] : options}
        hint={LEVELS[level] ?? "The subject follows the default compatibility. Its other settings stay."}
      />
      {own.error?.status !== 404 && <Unread what="The subject's own settings" resource={own} />}
    </FormDialog>
  );
}
