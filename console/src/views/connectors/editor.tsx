// A connector's configuration, as a form or as JSON. The worker validates it while the user types.
import { FormEvent, useState } from "react";
import { useAnswer } from "../../answer";
import { api, asError, reloadAll, url, useDebounced, useResource } from "../../api";
import { toast } from "../../components/dialog";
import { TextArea } from "../../components/form";
import { Card, Loaded, Notice } from "../../components/page";
import { plural } from "../../format";
import { navigate, useParam } from "../../router";
import { CLUSTERS, Clusters, connect, connectorPage, connectorPath, Settings, shortName, Validation } from "./connect";
import { Fields } from "./fields";

const validatePath = (settings: Settings) =>
  connect(url`/connector-plugins/${settings["connector.class"]}/config/validate`);
const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** Reads a configuration, alone or as the "config" of a request that creates a connector. */
function parseSettings(text: string): Settings {
  const json: unknown = JSON.parse(text.trim());
  if (!isObject(json)) throw new Error("Expected a JSON object.");
  const { config, ...outer } = json;
  const entries = Object.entries(isObject(config) ? { ...outer, ...config } : json).map(([key, value]) => {
    if (typeof value === "object" || (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER))
      throw new Error(`Write the value of ${key} as a string.`);
    return [key, String(value)];
  });
  const settings: Settings = Object.fromEntries(entries);
  if (!settings["connector.class"]) throw new Error("The key connector.class is missing.");
  return settings;
}

/** Edits the connector `name`, or creates one. */
export function Editor({ name, initial }: { name?: string; initial: Settings }) {
  const [cluster, setCluster] = useParam("connect");
  const clusters = useResource<Clusters>(name === undefined ? CLUSTERS : null).data?.clusters ?? [];
  const [settings, setSettings] = useState(initial);
  const [json, setJson] = useState<{ text: string; error?: string }>();
  const [hasSubmitted, setSubmitted] = useState(false);
  const [error, setError] = useState("");
  const [isBusy, setBusy] = useState(false);
  const settled = useDebounced(settings, 400);
  const validation = useAnswer<Validation>("PUT", validatePath(settled), JSON.stringify(settled));

  const change = (next: Settings) => {
    setSettings(next);
    setError("");
  };
  const changeJson = (text: string) => {
    try {
      change(parseSettings(text));
      setJson({ text });
    } catch (caught) {
      setJson({ text, error: asError(caught).message });
    }
  };
  const save = async () => {
    const { error_count } = await api<Validation>("PUT", validatePath(settings), settings);
    if (error_count) {
      validation.reload();
      document.querySelector<HTMLElement>("main [aria-invalid=true]")?.focus();
      throw new Error(`Correct ${plural(error_count, "setting")} first.`);
    }
    if (name === undefined) await api("POST", connect("/connectors"), { name: settings.name, config: settings });
    else await api("PUT", `${connectorPath(name)}/config`, settings);
    toast(name === undefined ? "Connector created" : "Configuration saved");
    navigate(connectorPage(name ?? settings.name.trim(), cluster));
    reloadAll();
  };
  const submit = async (event: FormEvent) => {
    event.preventDefault();
    if (isBusy) return;
    setBusy(true);
    setSubmitted(true);
    await save().catch((caught) => setError(asError(caught).message));
    setBusy(false);
  };

  const modes = (
    <div className="segments">
      <button type="button" aria-pressed={!json} disabled={!!json?.error} onClick={() => setJson(undefined)}>
        Form
      </button>
      <button
        type="button"
        aria-pressed={!!json}
        onClick={() => setJson(json ?? { text: JSON.stringify(settings, null, 2) })}
      >
        JSON
      </button>
    </div>
  );
  const problem = json?.error || error || validation.error?.message;
  return (
    <form className="connector-editor" onSubmit={submit}>
      <Card title={shortName(settings["connector.class"])} actions={modes}>
        {json ? (
          <div className="body">
            <TextArea label="Configuration as JSON" rows={18} value={json.text} onChange={changeJson} />
            {!json.error && validation.data && <Errors validation={validation.data} />}
          </div>
        ) : (
          <Loaded resource={validation.data ? { ...validation, error: undefined } : validation}>
            {({ configs }) => (
              <Fields
                keys={configs}
                settings={settings}
                onChange={change}
                isNew={name === undefined}
                showsMissing={hasSubmitted}
              />
            )}
          </Loaded>
        )}
        <footer>
          {problem && <Notice>{problem}</Notice>}
          {!problem && validation.data?.warning && <Notice tone="warn">{validation.data.warning}</Notice>}
          {clusters.length > 1 && (
            <select aria-label="Connect cluster" value={cluster} onChange={(event) => setCluster(event.target.value)}>
              <option value="">
                Choose by plugin{!cluster && validation.data?.cluster && `: ${validation.data.cluster}`}
              </option>
              {clusters.map((each) => (
                <option key={each}>{each}</option>
              ))}
            </select>
          )}
          <button className="primary" disabled={!!json?.error} aria-busy={isBusy}>
            {name === undefined ? "Create" : "Save"}
          </button>
        </footer>
      </Card>
    </form>
  );
}

function Errors({ validation }: { validation: Validation }) {
  if (!validation.error_count) return null;
  return (
    <Notice>
      {validation.configs.map(({ definition, value }) =>
        value?.errors.map((error) => (
          <p key={definition.name + error}>
            <b>{definition.name}</b>: {error}
          </p>
        )),
      )}
    </Notice>
  );
}
