// Runs a script statement by statement, and collects the results.
import { useEffect, useRef, useState } from "react";
import { api, asError, lines, proxy, reloadAll, send } from "../../api";
import { Entity, KSQL } from "./ksql";
import { isPush, isQuery, locate, Problem, splitList, Statement, verbOf } from "./script";

export const MAX_ROWS = 1000;
const RENDER_INTERVAL_MS = 150;

export interface Row {
  number: number;
  /** A line of the response. Only the rows that are shown are parsed. */
  line: string;
}

/** Each value is its JSON text. */
export function valuesOf(row: Row) {
  const members = splitList(row.line.slice('{"row":{'.length, -2));
  const values = splitList(members[0].slice('"columns":['.length, -1));
  return { values, isDeleted: members.includes('"tombstone":true') };
}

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
  notice?: string | null;
  state: "Running" | "Live" | "Done" | "Stopped" | "Failed";
}

export interface Run {
  results: Result[];
  isRunning: boolean;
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
    if (result.total === MAX_ROWS && !isPush(result.statement)) result.isCut = true;
    else result.rows.push({ number: ++result.total, line });
    return;
  }
  const { header, errorMessage } = JSON.parse(line);
  if (errorMessage) throw new Error(errorMessage.message);
  if (header) result.columns = columnsOf(header.schema);
}

async function readQuery(result: Result, body: object, signal: AbortSignal, onProgress: () => void) {
  const headers = { Accept: "application/vnd.ksqlapi.delimited.v1" };
  const response = await send("POST", proxy("sql", "/query"), body, { signal, headers });
  result.notice = response.headers.get("Highwater-Notice");
  for await (const batch of lines(response)) {
    for (const line of batch) addLine(result, line);
    result.rows = result.rows.slice(-MAX_ROWS);
    if (batch.length) onProgress();
    if (result.isCut) return;
  }
}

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
  useEffect(() => () => current.current?.abort(), []);

  const start = async (script: string, statements: Statement[], properties: Record<string, string>) => {
    current.current?.abort();
    const abort = (current.current = new AbortController());
    const state: Run = { results: [], isRunning: true };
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
        if (!abort.signal.aborted) state.problem = locate(asError(caught).message, statement, script);
        else if (!isQuery(statement))
          state.problem = locate("Stopped. The statement may still take effect.", statement, script);
        break;
      }
    }
    state.isRunning = false;
    render();
    reloadAll();
  };
  return { run, start, stop: () => current.current?.abort() };
}
