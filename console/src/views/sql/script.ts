// As much of SQL's syntax as the editor needs: tokens, statements, and positions of errors.
const TOKEN = /--[^\n]*|\/\*[^]*?(?:\*\/|$)|'[^']*'?|"[^"]*"?|`[^`]*`?|\w+|\s+|[^]/gu;

export const tokensOf = (text: string): string[] => text.match(TOKEN) ?? [];
export const isComment = (token: string) => token.startsWith("--") || token.startsWith("/*");
export const quoted = (name: string) => `\`${name.replaceAll("`", "``")}\``;

export interface Statement {
  text: string;
  /** Its offset in the editor. */
  start: number;
  /** Its tokens, without spaces and comments. */
  words: string[];
}

/** `offset` is where `script` begins in the editor. The last semicolon is optional. */
export function splitStatements(script: string, offset: number): Statement[] {
  const statements: Statement[] = [];
  let open: Statement | undefined;
  for (const token of tokensOf(script)) {
    const isWord = token.trim() && !isComment(token);
    if (!open && isWord && token !== ";") statements.push((open = { text: "", start: offset, words: [] }));
    if (open) open.text += token;
    if (isWord) open?.words.push(token);
    if (token === ";") open = undefined;
    offset += token.length;
  }
  if (open) open.text = open.text.trimEnd() + (/--[^\n]*$/.test(open.text.trimEnd()) ? "\n;" : ";");
  return statements;
}

export const verbOf = (statement: Statement) => statement.words[0].toUpperCase();
export const isDestructive = (statement: Statement) => ["DROP", "TERMINATE"].includes(verbOf(statement));
export const isQuery = (statement: Statement) => ["SELECT", "WITH", "VALUES", "(", "PRINT"].includes(verbOf(statement));
export const isPush = (statement: Statement) =>
  verbOf(statement) === "PRINT" || statement.words.some((word) => word.toUpperCase() === "EMIT");

export interface Problem {
  message: string;
  offset: number;
  line: number;
  column: number;
}

/** The server counts lines and code points from the start of the statement; the user, from that of the editor. */
export function locate(message: string, statement: Statement, script: string): Problem {
  // Foreign text: ksqlDB's API has the position only in the message.
  const [prefix = "", line = 1, column = 1] = /\bline (\d+):(\d+): /.exec(message) ?? [];
  const lines = statement.text.split("\n").slice(0, Number(line));
  lines.push([...lines.pop()!].slice(0, Number(column) - 1).join(""));
  const offset = statement.start + lines.join("\n").length;
  const before = script.slice(0, offset).split("\n");
  return { message: message.replace(prefix, ""), offset, line: before.length, column: [...before.at(-1)!].length + 1 };
}

/** Splits at the commas outside of quotes and brackets, so JSON numbers keep all their digits. */
export function splitList(text: string): string[] {
  const items = [""];
  let depth = 0;
  for (const token of text.match(/"[^"\\]*(?:\\.[^"\\]*)*"|`[^`]*`|[^"`[\]{}()<>,]+|[^]/g) ?? []) {
    if ("[{(<".includes(token)) depth++;
    if ("]})>".includes(token)) depth--;
    if (token === "," && depth === 0) items.push("");
    else items[items.length - 1] += token;
  }
  return items.map((item) => item.trim());
}
