// Labelled inputs. Each takes its value and a function that receives the new one.
import { InputHTMLAttributes, ReactNode, useId } from "react";
import { Icon } from "./icon";

interface Control<T> {
  label: string;
  value: T;
  onChange: (value: T) => void;
  hint?: ReactNode;
}

function Field({ label, hint, children }: { label: string; hint?: ReactNode; children: (id: string) => ReactNode }) {
  const id = useId();
  return (
    <div className="field">
      <label htmlFor={id}>{label}</label>
      {children(id)}
      {hint && <small>{hint}</small>}
    </div>
  );
}

type InputProps = Control<string> & Omit<InputHTMLAttributes<HTMLInputElement>, "value" | "onChange">;

export function Input({ label, hint, onChange, ...rest }: InputProps) {
  return (
    <Field label={label} hint={hint}>
      {(id) => (
        <input
          id={id}
          autoComplete="off"
          spellCheck={false}
          onChange={(event) => onChange(event.target.value)}
          {...rest}
        />
      )}
    </Field>
  );
}

type TextAreaProps = Control<string> & { rows?: number; placeholder?: string; required?: boolean; disabled?: boolean };

export function TextArea({ label, hint, onChange, rows = 5, ...rest }: TextAreaProps) {
  return (
    <Field label={label} hint={hint}>
      {(id) => (
        <textarea id={id} rows={rows} spellCheck={false} onChange={(event) => onChange(event.target.value)} {...rest} />
      )}
    </Field>
  );
}

/** An option is its value, or a value and a label. */
export type Option = string | [value: string, label: string];

export function Select({ label, hint, value, onChange, options }: Control<string> & { options: Option[] }) {
  return (
    <Field label={label} hint={hint}>
      {(id) => (
        <select id={id} value={value} onChange={(event) => onChange(event.target.value)}>
          {options
            .map((option) => (typeof option === "string" ? [option, option] : option))
            .map(([key, text]) => (
              <option key={key} value={key}>
                {text}
              </option>
            ))}
        </select>
      )}
    </Field>
  );
}

export function Checkbox({ label, value, onChange }: Control<boolean>) {
  return (
    <label className="checkbox">
      <input type="checkbox" checked={value} onChange={(event) => onChange(event.target.checked)} /> {label}
    </label>
  );
}

export function Checkboxes({ label, value, onChange, options }: Control<string[]> & { options: [string, string][] }) {
  return (
    <fieldset>
      <legend>{label}</legend>
      {options.map(([key, text]) => (
        <Checkbox
          key={key}
          label={text}
          value={value.includes(key)}
          onChange={(isSet) => onChange(isSet ? [...value, key] : value.filter((other) => other !== key))}
        />
      ))}
    </fieldset>
  );
}

/** The "/" key focuses it. */
export function Search({ label, value, onChange }: Control<string>) {
  return (
    <div className="search">
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        value={value}
        spellCheck={false}
        onChange={(event) => onChange(event.target.value)}
      />
      {!value && <kbd>/</kbd>}
    </div>
  );
}

/** Reads lines of key=value. Throws if a line has no "=". */
export function parsePairs(text: string): [string, string][] {
  return text
    .split("\n")
    .filter((line) => line.trim())
    .map((line) => {
      const at = line.indexOf("=");
      if (at < 1) throw new Error(`Expected key=value, but found "${line.trim()}".`);
      return [line.slice(0, at).trim(), line.slice(at + 1).trim()];
    });
}

/** The name that a user meant by this text. Throws if it could only be a mistake. `what` is such as "user name". */
export function newName(text: string, what: string): string {
  const name = text.trim();
  if (!name) throw new Error(`The ${what} is missing.`);
  // Joiners are a part of some scripts and of emoji.
  const invisible = /(?![\u200c\u200d])[\p{Cc}\p{Cf}]/u.exec(name)?.[0].codePointAt(0);
  if (invisible !== undefined) {
    const code = invisible.toString(16).toUpperCase().padStart(4, "0");
    throw new Error(`The ${what} has the invisible character U+${code}. Type it instead of pasting it.`);
  }
  if (name === "." || name === "..") throw new Error(`The ${what} cannot be "${name}", which no URL can hold.`);
  return name;
}

export const optionalNumber = (text: string) => (text === "" ? null : Number(text));
