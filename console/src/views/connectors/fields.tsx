// The form for a plugin's key definitions. Keys that are neither needed nor set are hidden at first.
import { useId, useState } from "react";
import { HIDDEN, useResource } from "../../api";
import { Checkbox, Search } from "../../components/form";
import { Empty, Unread } from "../../components/page";
import { includes } from "../../format";
import { connect, Key, Plugin, Settings } from "./connect";
import { warningOf } from "./validation";

const USUAL_KEY =
  /^(tasks\.max|topics|file|(key|value)\.converter|table\.include\.list|(database|connection)\.(port|user(name)?|password))$/;
const PLUGIN_TYPES: [key: RegExp, type: string][] = [
  [/^(key|value)\.converter$/, "converter"],
  [/^header\.converter$/, "header_converter"],
  [/^transforms\.[^.]+\.type$/, "transformation"],
  [/^predicates\.[^.]+\.type$/, "predicate"],
];

const isSecret = ({ name, type }: Key["definition"]) =>
  type === "PASSWORD" || /password|secret|jaas|user\.info/.test(name);

/** A warning takes the place of a key's group and help. A field must not move while the user types in it. */
class Placement {
  private readonly groups = new Map<string, string>();
  private readonly helps = new Map<string, string>();

  note(keys: Key[]) {
    const plain = keys.filter((key) => !warningOf(key)).map((key) => key.definition);
    for (const { name, documentation } of plain) this.helps.set(name, documentation);
    for (const key of keys) {
      const { name } = key.definition;
      const isAlike = (other: Key["definition"]) => other.name.split(".")[0] === name.split(".")[0];
      if (!this.groups.has(name))
        this.groups.set(name, (warningOf(key) ? plain.find(isAlike) : key.definition)?.group || "Other");
    }
  }

  groupOf = ({ definition }: Key) => this.groups.get(definition.name);
  helpOf = ({ definition }: Key) => this.helps.get(definition.name) ?? "";
}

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
  const plugins = useResource<Plugin[]>(connect("/connector-plugins?connectorsOnly=false"));
  const [search, setSearch] = useState("");
  const [showsAll, setShowsAll] = useState(false);
  const [touched, setTouched] = useState(() => new Set(Object.keys(settings)));
  const [placement] = useState(() => new Placement());
  const errorsOf = ({ definition, value }: Key) =>
    value && (showsMissing || !isNew || touched.has(definition.name)) ? value.errors : [];
  const isShown = (key: Key) => {
    const {
      definition: { name, required },
      value,
    } = key;
    if (search) return includes(name, search);
    if (touched.has(name) || name in settings || value?.errors.length || warningOf(key)) return true;
    return value?.visible !== false && (showsAll || required || USUAL_KEY.test(name));
  };
  const change = (name: string, value: string) => {
    const next = { ...settings, [name]: value };
    if (!value) delete next[name];
    setTouched(new Set(touched).add(name));
    onChange(next);
  };
  const all = withUndefined(keys, [...touched, ...Object.keys(settings)]);
  placement.note(all);
  const { groupOf, helpOf } = placement;
  const shown = all.filter(isShown);
  return (
    <>
      <div className="toolbar options" onKeyDown={(event) => event.key === "Enter" && event.preventDefault()}>
        <Search label="Find a setting" value={search} onChange={setSearch} />
        <Checkbox label="All settings" value={showsAll} onChange={setShowsAll} />
      </div>
      <Unread what="The list of converters and transforms" resource={plugins} />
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
                help={helpOf(key)}
                errors={errorsOf(key)}
                warning={warningOf(key)}
                choices={suggestions(key, plugins.data ?? [])}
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
  help: string;
  errors: string[];
  warning?: string;
  choices: string[];
  isFixed: boolean;
  onChange: (text: string) => void;
}

function Field({ definition, text, help, errors, warning, choices, isFixed, onChange }: FieldProps) {
  const id = useId();
  const control = {
    id,
    value: text,
    placeholder: definition.default_value ?? "",
    spellCheck: false,
    disabled: isFixed,
    "aria-invalid": errors.length > 0,
    "aria-describedby": `${id}-errors ${id}-warning ${id}-help`,
    onChange: (event: { target: { value: string } }) => onChange(event.target.value),
  };
  const hides = isSecret(definition);
  const isKept = text.includes(HIDDEN);
  return (
    <div className="setting">
      <div>
        <label htmlFor={id}>{definition.name}</label>
        {definition.required && <small className="required">required</small>}
        <p id={`${id}-help`}>{help}</p>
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
        <p id={`${id}-warning`} className="warn" aria-live="polite">
          {warning}
        </p>
      </div>
    </div>
  );
}
