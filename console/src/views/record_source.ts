// Loads the records of the browser: page by page, or as a live tail that resumes after an interruption.
import { useCallback, useEffect, useState } from "react";
import { api, ApiError, asError, lines, send } from "../api";

export interface FieldText {
  format: string;
  text: string;
  bytes: number;
  truncated?: boolean;
  schema_id?: number;
  problem?: string;
}

export interface KafkaRecord {
  partition: number;
  offset: number;
  timestamp: number;
  key: FieldText | null;
  value: FieldText | null;
  headers: { key: string; value: FieldText | null }[];
}

type Cursor = [partition: number, first: number, end: number][];

/** With the id, the server refuses offsets of a topic that has been deleted or created again. */
interface Place {
  cursor: Cursor | null;
  topic_id?: string;
}

const TOPIC_IS_GONE = 410;

interface SearchPage {
  records: KafkaRecord[];
  scanned: number;
  unavailable: number[];
  cursor: Cursor | null;
  bounds: Cursor;
  topic_id: string;
}

interface TailLine {
  records: KafkaRecord[];
  skipped: number;
  cursor: Cursor;
  error?: string;
  final?: boolean;
}

interface State {
  records: KafkaRecord[];
  scanned: number;
  skipped: number;
  unavailable: number[];
  cursor: Cursor | null;
  isLoading: boolean;
  error?: ApiError;
}

/** Beyond this, the records furthest from the latest loaded ones are dropped. */
export const RECORDS_MAX = 500;
const INITIAL: State = { records: [], scanned: 0, skipped: 0, unavailable: [], cursor: null, isLoading: true };

type Update = (change: (last: State) => Partial<State>) => void;

async function loadPage(path: string, place: Place, signal: AbortSignal, update: Update) {
  update(() => ({ isLoading: true, error: undefined }));
  try {
    const page = await api<SearchPage>("POST", path, place, { signal });
    update((last) => ({
      records: [...last.records, ...page.records].slice(-RECORDS_MAX),
      scanned: last.scanned + page.scanned,
      unavailable: page.unavailable,
      cursor: page.cursor,
      isLoading: false,
    }));
    return page;
  } catch (caught) {
    update(() => ({ isLoading: false, error: asError(caught) }));
  }
}

async function follow(path: string, start: Place, signal: AbortSignal, update: Update) {
  let cursor = start.cursor;
  while (!signal.aborted) {
    try {
      const response = await send("POST", path, { ...start, cursor }, { signal });
      update(() => ({ error: undefined }));
      for await (const batch of lines(response)) {
        for (const line of batch.map((text) => JSON.parse(text) as TailLine)) {
          if (line.error && line.final) throw new ApiError(line.error, TOPIC_IS_GONE, line);
          if (line.error) throw new Error(line.error);
          cursor = line.cursor;
          const fresh = line.records.reverse().sort((a, b) => b.timestamp - a.timestamp);
          update((last) => ({
            records: [...fresh, ...last.records].slice(0, RECORDS_MAX),
            skipped: last.skipped + line.skipped,
            cursor: null,
          }));
        }
      }
    } catch (caught) {
      const error = asError(caught);
      update(() => ({ error }));
      if (error.status === TOPIC_IS_GONE) return;
    }
    await new Promise((resolve) => setTimeout(resolve, 2000));
  }
}

/** `path` is the topic's, and `search` the query string. Stopping the tail keeps its records. */
export function useRecords(path: string, search: string, isLive: boolean) {
  const [state, setState] = useState(INITIAL);
  const [version, setVersion] = useState(0);
  const [run, setRun] = useState<{ signal: AbortSignal; update: Update; start: Place }>();
  const reload = useCallback(() => setVersion((last) => last + 1), []);

  useEffect(() => {
    const abort = new AbortController();
    const { signal } = abort;
    const update: Update = (change) => !signal.aborted && setState((last) => ({ ...last, ...change(last) }));
    setState(INITIAL);
    setRun(undefined);
    void loadPage(`${path}/search?${search}`, { cursor: null }, signal, update).then(
      (page) =>
        page && !signal.aborted && setRun({ signal, update, start: { cursor: page.bounds, topic_id: page.topic_id } }),
    );
    addEventListener("records-changed", reload);
    return () => {
      abort.abort();
      removeEventListener("records-changed", reload);
    };
  }, [path, search, version, reload]);

  useEffect(() => {
    if (!isLive || !run || run.signal.aborted) return;
    const abort = new AbortController();
    void follow(
      `${path}/tail?${search}`,
      run.start,
      abort.signal,
      (change) => !abort.signal.aborted && run.update(change),
    );
    return () => abort.abort();
  }, [path, search, isLive, run]);

  const loadMore = () =>
    run &&
    !state.isLoading &&
    loadPage(`${path}/search?${search}`, { ...run.start, cursor: state.cursor }, run.signal, run.update);
  return { ...state, reload, loadMore };
}
