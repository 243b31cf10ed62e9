// The form for a plugin's key definitions. Keys that are neither needed nor set are hidden at first.
import { useId, useState } from "react";
import { HIDDEN, useResource } from "../../api";
import { Checkbox, Search } from "../../components/form";
import { Empty } from "../../components/page";
import { includes } from "../../format";
import { connect, Key, Plugin, Settings } from "./connect";

const USUAL_KEYS = ["tasks.max", "topics", "key.converter", "value.converter"];
const PLUGIN_TYPES: [key: RegExp, type: string][] = [
  [/^(key|value)\.converter$/, "converter"],
  [/^header\.converter$/, "header_converter"],
  [/^transforms\.[^.]+\.type$/, "transformation"],
  [/^predicates\.[^.]+\.type$/, "predicate"],
];

const isSecret = ({ name, type }: Key["definition"]) =>
  type === "PASSWORD" || /password|secret|jaas|user\.info/.test(name);
const groupOf = (key: Key) => key.definition.group || "Other";

/** Adds the keys that are set but have no definition, such as client overrides. */
function withUndefined(keys: Key[], names: string[]): Key[] {
  const byName = new Map(keys.map((key) => [key.definition.name, key]));
  const plain = { type: "STRING", required: false, default_value: null, documentation: "", group: null };
  for (const name of names) if (!byName.has(name)) byName.set(name, { definition: { name, ...plain }, value: null });
  byName.delete("connector.class");
  return [...byName.values()];
}

function suggestions({ definition, value }: Key, plugins: Plugin[]): string[] {
  if (definition.type === "BOOLEAN") return ["true", "false"];
  if (value?.recommended_values.length) return value.recommended_values;
  const type = PLUGIN_TYPES.find(([pattern]) => pattern.test(definition.name))?.[1];
  return plugins.filter((plugin) => plugin.type === type).map((plugin) => plugin.class);
}

interface FieldsProps {
  keys: Key[];
  settings: Settings;
  onChange: (settings: Settings) => void;
  isNew: boolean;
  /** Whether fields that the user has not touched show their errors. */
  showsMissing: boolean;
}

export function Fields({ keys, settings, onChange, isNew, showsMissing }: FieldsProps) {
  const plugins = useResource<Plugin[]>(connect("/connector-plugins?connectorsOnly=false")).data ?? [];
  const [search, setSearch] = useState("");
  const [showsAll, setShowsAll] = useState(false);
  const [touched, setTouched] = useState(() => new Set(Object.keys(settings)));
  const errorsOf = ({ definition, value }: Key) =>
    value && (showsMissing || !isNew || touched.has(definition.name)) ? value.errors : [];
  const isShown = ({ definition: { name, required }, value }: Key) => {
    if (search) return includes(name, search);
    if (touched.has(name) || value?.errors.length) return true;
    return value?.visible !== false && (showsAll || required || USUAL_KEYS.includes(name));
  };
  const change = (name: string, value: string) => {
    const next = { ...settings, [name]: value };
    if (!value) delete next[name];
    setTouched(new Set(touched).add(name));
    onChange(next);
  };
  const shown = withUndefined(keys, [...touched]).filter(isShown);
  return (
    <>
      <div className="toolbar options" onKeyDown={(event) => event.key === "Enter" && event.preventDefault()}>
        <Search label="Find a setting" value={search} onChange={setSearch} />
        <Checkbox label="All settings" value={showsAll} onChange={setShowsAll} />
      </div>
      {[...new Set(shown.map(groupOf))].map((group) => (
        <section key={group} aria-label={`${group} settings`}>
          <h3>{group}</h3>
          {shown
            .filter((key) => groupOf(key) === group)
            .map((key) => (
              <Field
                key={key.definition.name}
                definition={key.definition}
                text={settings[key.definition.name] ?? ""}
                errors={errorsOf(key)}
                choices={suggestions(key, plugins)}
                isFixed={!isNew && key.definition.name === "name"}
                onChange={(value) => change(key.definition.name, value)}
              />
            ))}
        </section>
      ))}
      {!shown.length && (
        <Empty title="No setting matches" icon="search">
          Other keys can be added as JSON.
        </Empty>
      )}
    </>
  );
}

interface FieldProps {
  definition: Key["definition"];
  text: string;
  errors: string[];
  choices: string[];
  isFixed: boolean;
  onChange: (text: string) => void;
}

function Field({ definition, text, errors, choices, isFixed, onChange }: FieldProps) {
  const id = useId();
  const control = {
    id,
    value: text,
    placeholder: definition.default_value ?? "",
    spellCheck: false,
    disabled: isFixed,
    "aria-invalid": errors.length > 0,
    "aria-describedby": `${id}-errors ${id}-help`,
    onChange: (event: { target: { value: string } }) => onChange(event.target.value),
  };
  const hides = isSecret(definition);
  const isKept = text.includes(HIDDEN);
  return (
    <div className="setting">
      <div>
        <label htmlFor={id}>{definition.name}</label>
        {definition.required && <small className="required">required</small>}
        <p id={`${id}-help`}>{definition.documentation}</p>
      </div>
      <div>
        {/* An input would drop the line breaks of a certificate. */}
        {text.includes("\n") ? (
          <textarea rows={4} {...control} />
        ) : (
          <input
            type={hides ? "password" : "text"}
            autoComplete={hides ? "new-password" : "off"}
            list={`${id}-list`}
            onFocus={(event) => text === HIDDEN && event.target.select()}
            {...control}
          />
        )}
        <datalist id={`${id}-list`}>
          {choices.map((choice) => (
            <option key={choice} value={choice} />
          ))}
        </datalist>
        {isKept && !errors.length && <small className="muted">The stored secret is kept unless you replace it.</small>}
        <p id={`${id}-errors`} className="bad" aria-live="polite">
          {errors.join(" ")}
        </p>
      </div>
    </div>
  );
}
