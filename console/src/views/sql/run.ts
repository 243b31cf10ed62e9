// Runs a script statement by statement, and collects the results.
import { useEffect, useRef, useState } from "react";
import { api, asError, lines, proxy, reloadAll, send } from "../../api";
import { showWarnings } from "../../components/outcome";
import { plural } from "../../format";
import { Entity, KSQL } from "./ksql";
import { isPush, isQuery, locate, Problem, splitList, Statement, verbOf } from "./script";
import { isDeletion, Row, TableRows } from "./table_rows";

export const MAX_ROWS = 1000;
const RENDER_INTERVAL_MS = 150;
// The server sends an empty line every second while a query has no rows.
const SILENCE_MS = 10_000;

export interface Column {
  name: string;
  type: string;
}

export interface Result {
  statement: Statement;
  entities?: Entity[];
  columns?: Column[];
  rows: Row[];
  total: number;
  isCut?: boolean;
  /** Of a push query that has its table's whole key. */
  table?: TableRows;
  hasDeletions?: boolean;
  /** What the server says of the answer, and of the records that the query has skipped. */
  notice?: string | null;
  skipNotice?: string;
  mayBeWrong?: boolean;
  isSilent?: boolean;
  state: "Running" | "Live" | "Done" | "Stopped" | "Failed";
}

export interface Run {
  results: Result[];
  isRunning: boolean;
  /** A statement other than a query has been sent, and has no response yet. */
  isChanging: boolean;
  /** The statements after the one that failed or was stopped. */
  skipped: number;
  problem?: Problem;
}

function columnsOf(schema: string) {
  return splitList(schema).map((column) => {
    const [, name = column, type = ""] = /^`((?:[^`]|``)*)` (.*)$/s.exec(column) ?? [];
    return { name: name.replaceAll("``", "`"), type };
  });
}

function addLine(result: Result, line: string) {
  const isPrinted = verbOf(result.statement) === "PRINT";
  if (isPrinted && line.startsWith("Error: ")) throw new Error(line.slice("Error: ".length));
  if (isPrinted || line.startsWith('{"row"')) {
    result.isCut = result.total === MAX_ROWS && !isPush(result.statement);
    if (result.isCut) return;
    const row = { number: ++result.total, line };
    result.rows.push(row);
    result.table?.add(row);
    result.hasDeletions ||= isDeletion(row);
    return;
  }
  const { header, errorMessage, notice, mayBeWrong } = JSON.parse(line);
  if (errorMessage) throw new Error(errorMessage.message);
  if (header) result.columns = columnsOf(header.schema);
  if (mayBeWrong !== undefined) Object.assign(result, { notice, mayBeWrong });
  else if (notice) result.skipNotice = notice;
}

async function readQuery(result: Result, body: object, signal: AbortSignal, onProgress: () => void) {
  const headers = { Accept: "application/vnd.ksqlapi.delimited.v1", "Highwater-Accept-Notices": "true" };
  const response = await send("POST", proxy("sql", "/query"), body, { signal, headers });
  result.notice = response.headers.get("Highwater-Notice");
  const keyColumns = response.headers.get("Highwater-Key-Columns");
  if (keyColumns && isPush(result.statement)) result.table = new TableRows(keyColumns);
  const setSilent = (isSilent: boolean) => {
    result.isSilent = isSilent;
    onProgress();
  };
  let timer = 0;
  try {
    for await (const batch of lines(response)) {
      for (const line of batch) addLine(result, line);
      result.rows = result.rows.slice(-MAX_ROWS);
      if (batch.length || result.isSilent) setSilent(false);
      if (result.isCut) return;
      clearTimeout(timer);
      if (result.columns && result.state === "Live") timer = setTimeout(() => setSilent(true), SILENCE_MS);
    }
  } finally {
    clearTimeout(timer);
  }
}

/** After a failure of a request that may have reached the server. */
const isUncertain = (status: number) => status === 0 || status === 502 || status === 504;

/** The server keeps no session, so each request repeats what SET and DEFINE have said. */
class Session {
  streamsProperties: Record<string, string> = {};
  sessionVariables: Record<string, string> = {};
  commandSequenceNumber?: number;

  remember(statement: Statement, entities: Entity[]) {
    for (const entity of entities)
      this.commandSequenceNumber = entity.commandSequenceNumber ?? this.commandSequenceNumber;
    const verb = verbOf(statement);
    const words = statement.words.slice(1).filter((word) => word !== ";");
    const [name, value] = [words[0] ?? "", words.slice(2).join("").slice(1, -1).replaceAll("''", "'")];
    const property = name.slice(1, -1).replace(/^ksql\.streams\./, "");
    if (verb === "SET") this.streamsProperties[property] = value;
    if (verb === "UNSET") delete this.streamsProperties[property];
    if (verb === "DEFINE") this.sessionVariables[name.toUpperCase()] = value;
    if (verb === "UNDEFINE") delete this.sessionVariables[name.toUpperCase()];
  }
}

export function useRun() {
  const [run, setRun] = useState<Run>();
  const current = useRef<AbortController>();
  const isOpen = useRef(false);
  useEffect(() => {
    isOpen.current = true;
    return () => {
      isOpen.current = false;
      current.current?.abort();
    };
  }, []);

  const start = async (script: string, statements: Statement[], properties: Record<string, string>) => {
    current.current?.abort();
    const abort = (current.current = new AbortController());
    const state: Run = { results: [], isRunning: true, isChanging: false, skipped: 0 };
    const session = new Session();
    session.streamsProperties = properties;
    let timer = 0;
    const render = () => {
      timer = 0;
      if (current.current === abort) setRun({ ...state });
    };
    const renderSoon = () => (timer ||= setTimeout(render, RENDER_INTERVAL_MS));
    for (const statement of statements) {
      const result: Result = {
        statement,
        rows: [],
        total: 0,
        state: isPush(statement) && isQuery(statement) ? "Live" : "Running",
      };
      const body = { ksql: statement.text, ...session };
      state.results.push(result);
      state.isChanging = !isQuery(statement);
      render();
      try {
        if (isQuery(statement)) {
          // A request of its own to cancel, because a result that was cut is still being sent.
          const query = new AbortController();
          abort.signal.onabort = () => query.abort();
          await readQuery(result, body, query.signal, renderSoon).finally(() => query.abort());
        } else {
          result.entities = await api<Entity[]>("POST", KSQL, body, abort);
          session.remember(statement, result.entities);
        }
        result.state = "Done";
      } catch (caught) {
        result.state = abort.signal.aborted ? "Stopped" : "Failed";
        state.skipped = statements.length - state.results.length;
        const { message, status } = asError(caught);
        const doubt = state.isChanging && isUncertain(status) ? " The statement may still take effect." : "";
        if (!abort.signal.aborted) state.problem = locate(message + doubt, statement, script);
        else if (state.isChanging || state.skipped) state.problem = locate(`Stopped.${doubt}`, statement, script);
        if (state.problem && !isOpen.current) {
          const rest = state.skipped ? ` Not run: ${plural(state.skipped, "later statement")}.` : "";
          showWarnings([`Leaving the SQL editor stopped its script at line ${state.problem.line}.${doubt}${rest}`]);
        }
        break;
      }
    }
    state.isRunning = state.isChanging = false;
    render();
    reloadAll();
  };
  return { run, start, stop: () => current.current?.abort() };
}
