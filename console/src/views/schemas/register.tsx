// Registers a schema, as a new subject or as the next version of `base`, after a compatibility check.
import { useState } from "react";
import { api, asError } from "../../api";
import { FormDialog, KEEP_OPEN, toast } from "../../components/dialog";
import { Input, newName, parsePairs, Select, TextArea } from "../../components/form";
import { Failure } from "../../components/outcome";
import { Notice } from "../../components/page";
import { href, navigate } from "../../router";
import { formatOf, FORMATS, Reference, registry, segment, subjectPath, textOf, Version } from "./registry";

interface Verdict {
  is_compatible: boolean;
  messages?: string[];
}

function parseReferences(text: string): Reference[] {
  return parsePairs(text).map(([name, target]) => {
    const parts = /^(.+)@(\d+)$/.exec(target);
    if (!parts) throw new Error(`Expected name=subject@version, but found "${name}=${target}".`);
    return { name, subject: parts[1].trim(), version: Number(parts[2]) };
  });
}

function newSubject(text: string): string {
  const subject = newName(text, "subject");
  if (/\s.*-(key|value)$/.test(subject) || /-\s+(key|value)$/.test(subject))
    throw new Error(`The subject "${subject}" has a blank, so it cannot belong to any topic.`);
  return subject;
}

function Outcome({ verdict }: { verdict: Verdict }) {
  if (verdict.is_compatible) return <Notice tone="good">The schema is compatible.</Notice>;
  return (
    <Notice>
      <strong>The schema cannot be registered</strong>
      <ul className="reasons">
        {verdict.messages?.map((reason, i) => (
          <li key={i}>{reason}</li>
        ))}
      </ul>
    </Notice>
  );
}

export function Register({ base, onClose }: { base?: Version; onClose: () => void }) {
  const [draft, setDraft] = useState({
    subject: base?.subject ?? "",
    schemaType: base ? formatOf(base) : "AVRO",
    schema: base ? textOf(base) : "",
    references: base?.references?.map((one) => `${one.name}=${one.subject}@${one.version}`).join("\n") ?? "",
  });
  const [checked, setChecked] = useState<{ draft: typeof draft; verdict?: Verdict; error?: unknown }>();
  // The page reloads `base`, but the draft comes from this one.
  const [editedVersion] = useState(base?.version);
  const { schemaType, schema, references } = draft;
  const subjectOfDraft = () => base?.subject ?? newSubject(draft.subject);
  const change = (field: keyof typeof draft) => (value: string) => setDraft({ ...draft, [field]: value });
  const body = () => ({ schemaType, schema, references: parseReferences(references) });

  const check = async () => {
    try {
      const path = registry(`/compatibility/subjects/${segment(subjectOfDraft())}/versions?verbose=true`);
      const verdict = await api<Verdict>("POST", path, body());
      setChecked({ draft, verdict });
      return verdict.is_compatible;
    } catch (error) {
      setChecked({ draft, error });
      return false;
    }
  };
  const refuseNewerVersion = async (subject: string, edited: number) => {
    const versions = await api<number[]>("GET", `${subjectPath(subject)}/versions`).catch((error) => {
      if (asError(error).status === 404) return [];
      throw error;
    });
    const latest = versions.at(-1) ?? 0;
    if (latest > edited)
      throw new Error(
        `Version ${latest} was registered while you edited version ${edited}. Copy your changes, and make them in that one.`,
      );
  };
  const register = async () => {
    const subject = subjectOfDraft();
    if (editedVersion) await refuseNewerVersion(subject, editedVersion);
    if (!(await check())) return KEEP_OPEN;
    const { id, version } = await api<Partial<Version>>("POST", `${subjectPath(subject)}/versions`, body());
    toast(`The schema has the id ${id}`);
    navigate(href`/schemas/${subject}` + (version ? `?version=${version}` : ""));
  };
  return (
    <FormDialog
      title={base ? `New version of ${base.subject}` : "Register schema"}
      action="Register"
      onSubmit={register}
      onClose={onClose}
      wide
    >
      {!base && (
        <div className="row lead">
          <Input
            label="Subject"
            placeholder="orders-value"
            value={draft.subject}
            onChange={change("subject")}
            required
          />
          <Select label="Format" value={schemaType} onChange={change("schemaType")} options={Object.entries(FORMATS)} />
        </div>
      )}
      <TextArea label="Schema" rows={base ? 15 : 12} value={schema} onChange={change("schema")} required />
      <TextArea
        label="References"
        rows={2}
        placeholder="name=subject@version, one per line"
        value={references}
        onChange={change("references")}
      />
      <div>
        <button type="button" disabled={!draft.subject || !schema} onClick={check}>
          Check compatibility
        </button>
      </div>
      {checked?.draft === draft && (
        <div ref={reveal}>
          {checked.verdict ? <Outcome verdict={checked.verdict} /> : <Failure error={checked.error} />}
        </div>
      )}
    </FormDialog>
  );
}

const reveal = (element: HTMLElement | null) => element?.scrollIntoView({ block: "nearest" });
