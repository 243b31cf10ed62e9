// A form cannot show all text as it is stored: a textarea has no carriage returns, and a header has one line. These
// functions carry an edit of what is shown over to what is stored, so that the rest stays as it was.
import { parsePairs } from "../components/form";
import { KafkaRecord } from "./record_source";

/** Replaces only the pieces between the first and the last difference. `store` converts the text that is new. */
function carryOver(pieces: string[], show: (piece: string) => string, edited: string, store: (text: string) => string) {
  let [first, end, from, to] = [0, pieces.length, 0, edited.length];
  while (first < end && edited.startsWith(show(pieces[first]), from)) from += show(pieces[first++]).length;
  const rest = edited.slice(from);
  while (first < end && rest.endsWith(show(pieces[end - 1]), to - from)) to -= show(pieces[--end]).length;
  return pieces.slice(0, first).join("") + store(edited.slice(from, to)) + pieces.slice(end).join("");
}

export const inTextArea = (stored: string) => stored.replace(/\r\n?/g, "\n");

/** A new line ends as the first line of `stored` does. */
export function afterTextAreaEdit(stored: string, edited: string): string {
  if (!stored.includes("\r")) return edited;
  const lineEnd = /\r\n?|\n/.exec(stored)![0];
  const show = (piece: string) => (piece[0] === "\r" ? "\n" : piece);
  return carryOver(stored.match(/\r\n|[^]/g)!, show, edited, (text) => text.replace(/\n/g, lineEnd));
}

type Header = KafkaRecord["headers"][number];

const inOneLine = (text: string) => text.replace(/\r/g, "\\r").replace(/\n/g, "\\n");
const nameOf = ({ key }: Header) => inOneLine(key);
const restOf = ({ value }: Header) =>
  value ? `=${value.format === "hex" ? "0x" : ""}${inOneLine(value.text)}` : " (null)";

export const headerLine = (header: Header) => nameOf(header) + restOf(header);

function afterLineEdit(stored: string, edited: string): string {
  const store = (text: string) => (/[\r\n]/.test(stored) ? text.replace(/\\r/g, "\r").replace(/\\n/g, "\n") : text);
  return carryOver([...stored], inOneLine, edited, store);
}

/** What the line changes in the header. Nothing if it has neither its name nor its value. */
function changeOf(header: Header, line: string): object | undefined {
  const [name, rest] = [nameOf(header), restOf(header)];
  if (line.startsWith(`${name}=`)) {
    const text = line.slice(name.length + 1);
    if (header.value?.format === "hex" && text.startsWith("0x"))
      return { value: { format: "hex", text: text.slice(2) } };
    return { value: afterLineEdit(header.value?.text ?? "", text) };
  }
  const newName = line.slice(0, -rest.length);
  if (!line.endsWith(rest) || !newName.trim() || (newName.includes("=") && !name.includes("="))) return undefined;
  return { key: afterLineEdit(header.key, newName) };
}

/** The headers of a request. A line refers to the original header that it equals, or else that it was edited from. */
export function headerEntries(text: string, originals: Header[]): object[] {
  const unused = new Map(originals.entries());
  const take = (change: (header: Header) => object | undefined) => {
    for (const [original, header] of unused) {
      const changed = change(header);
      if (changed && unused.delete(original)) return [{ original, ...changed }];
    }
  };
  const lines = text.split("\n");
  const unchanged = lines.map((line) => take((header) => (headerLine(header) === line ? {} : undefined)));
  return lines.flatMap(
    (line, i): object[] =>
      unchanged[i] ??
      take((header) => changeOf(header, line)) ??
      parsePairs(line).map(([key, value]) => ({ key, value })),
  );
}
