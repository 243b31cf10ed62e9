// A connector's configuration, as a form or as JSON. The worker validates it while the user types.
import { FormEvent, useState } from "react";
import { useAnswer } from "../../answer";
import { api, asError, reloadAll, useDebounced, useResource } from "../../api";
import { toast } from "../../components/dialog";
import { newName, TextArea } from "../../components/form";
import { useOnce } from "../../components/once";
import { showWarnings, Warnings } from "../../components/outcome";
import { Card, Loaded, Notice } from "../../components/page";
import { plural } from "../../format";
import { navigate, useParam } from "../../router";
import { changesOf, conflictsOf, saveChanges, withChanges } from "./changes";
import { CLUSTERS, Clusters, connect, connectorPage, connectorPath, Settings, shortName, Validation } from "./connect";
import { Fields } from "./fields";
import { validatePath, warningsIn } from "./validation";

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
  // The page around it says if they cannot be read.
  const clusters = useResource<Clusters>(name === undefined ? CLUSTERS : null).data?.clusters ?? [];
  const [stored, setStored] = useState(initial);
  const [settings, setSettings] = useState(initial);
  const [json, setJson] = useState<{ text: string; error?: string }>();
  const [hasSubmitted, setSubmitted] = useState(false);
  const [error, setError] = useState("");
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
  const check = async (config: Settings) => {
    const result = await api<Validation>("PUT", validatePath(config), config);
    if (!result.error_count) return result;
    validation.reload();
    document.querySelector<HTMLElement>("main [aria-invalid=true]")?.focus();
    throw new Error(`Correct ${plural(result.error_count, "setting")} first.`);
  };
  const finish = (connector: string, done: string, result: Validation) => {
    toast(done);
    showWarnings(warningsIn(result));
    navigate(connectorPage(connector, cluster));
    reloadAll();
  };
  const create = async () => {
    const config = settings.name ? { ...settings, name: newName(settings.name, "connector name") } : settings;
    const result = await check(config);
    await api("POST", connect("/connectors"), { name: config.name, config });
    finish(config.name, "Connector created", result);
  };
  const update = async (connector: string) => {
    const path = `${connectorPath(connector)}/config`;
    const changes = changesOf(stored, settings);
    const present = await api<Settings>("GET", path);
    const merged = withChanges(present, changes);
    const conflicts = conflictsOf(changes, changesOf(stored, present));
    // The editor then shows what the next Save would store.
    setStored(present);
    setSettings(merged);
    if (json) setJson({ text: JSON.stringify(merged, null, 2) });
    if (conflicts.length) throw new Error(`${conflicts.join(" ")} Nothing was saved. To replace that, save again.`);
    const result = await check(merged);
    await saveChanges(path, changes, merged);
    finish(connector, "Configuration saved", result);
  };
  const [save, isBusy] = useOnce(async () => {
    setSubmitted(true);
    setError("");
    await (name === undefined ? create() : update(name)).catch((caught) => setError(asError(caught).message));
  });
  const submit = (event: FormEvent) => {
    event.preventDefault();
    void save();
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
  const checked = json?.error ? undefined : validation.data;
  const problem = json?.error || error || validation.error?.message;
  return (
    <form className="connector-editor" onSubmit={submit}>
      <Card title={shortName(settings["connector.class"])} actions={modes}>
        {json ? (
          <div className="body">
            <TextArea label="Configuration as JSON" rows={18} value={json.text} onChange={changeJson} />
            {checked && <Errors validation={checked} />}
            {checked && <Warnings warnings={warningsIn(checked)} />}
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
          {!problem && !json && checked && (
            <Warnings warnings={warningsIn(checked, ({ definition }) => definition.name === "connector.class")} />
          )}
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
