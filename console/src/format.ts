// Numbers, sizes and times as the views show them. An unknown value is a dash.
type Maybe = number | null | undefined;

export const UNKNOWN = "–";
const whole = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });

export const count = (value: Maybe) => (value == null ? UNKNOWN : whole.format(value));
export const compact = (value: Maybe) => (value == null ? UNKNOWN : short.format(value));
export const plural = (value: number, noun: string) => `${count(value)} ${noun}${value === 1 ? "" : "s"}`;

function scaled(value: number, units: [string, number][]): string {
  const [unit, size] = units.find(([, least]) => value >= least) ?? units[units.length - 1];
  const number = value / size;
  return `${number >= 100 ? Math.round(number) : Number(number.toPrecision(3))} ${unit}`;
}

const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"]
  .map((unit, i): [string, number] => [unit, 1024 ** i])
  .reverse();
const TIME_UNITS = Object.entries({ d: 86_400_000, h: 3_600_000, min: 60_000, s: 1000, ms: 1 });

export const bytes = (value: Maybe) => (value == null || value < 0 ? UNKNOWN : scaled(value, BYTE_UNITS));
export const duration = (ms: Maybe) => (ms == null ? UNKNOWN : scaled(ms, TIME_UNITS));

/** In the browser's time zone, as 2024-05-01 13:45:10.250. */
export function timestamp(ms: number): string {
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  if (ms < 0) return UNKNOWN;
  return isNaN(local.getTime()) ? String(ms) : local.toISOString().replace("T", " ").slice(0, -1);
}

/** The value of an <input type="datetime-local">. */
export const localTime = (ms: number) => timestamp(ms).slice(0, 19).replace(" ", "T");

/** Spells out the characters that are invisible or change the direction of text. */
export const printable = (text: string) =>
  text.replace(/[\p{Cc}\p{Bidi_Control}]/gu, (character) => {
    const code = character.charCodeAt(0);
    return (code < 256 ? "\\x" : "\\u") + code.toString(16).padStart(code < 256 ? 2 : 4, "0");
  });

export const includes = (text: string, search: string) => text.toLowerCase().includes(search.trim().toLowerCase());

/** Indents JSON without parsing its numbers, which would round 64-bit integers. Null if the text is no object or array. */
export function indentJson(text: string): string | null {
  try {
    if (!/^\s*[[{]/.test(text) || !JSON.parse(text)) return null;
  } catch {
    return null;
  }
  let depth = 0;
  const newline = () => "\n" + "  ".repeat(Math.min(depth, 32));
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\[\s*]|{\s*}|[[\]{},:]|\s+/g, (token) => {
    if (token === "{" || token === "[") {
      depth++;
      return token + newline();
    }
    if (token === "}" || token === "]") {
      depth--;
      return newline() + token;
    }
    if (token === ",") return token + newline();
    return token === ":" ? ": " : token.trim();
  });
}
