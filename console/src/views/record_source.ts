// Loads the records of the browser: page by page, or as a live tail that resumes after an interruption.
import { useCallback, useEffect, useRef, useState } from "react";
import { ApiError, asError, lines, send } from "../api";

export interface FieldText {
  format: string;
  text: string;
  /** JSON without the escapes of visible characters, if `text` has any. */
  unescaped?: string;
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
  /** In a list that has asked for them. */
  columns?: (FieldText | null)[];
  /** Of a record that was loaded by itself. */
  topic_id?: string;
}

type Cursor = [partition: number, first: number, end: number][];

/** With the id, the server refuses offsets of a topic that has been deleted or created again. */
interface Place {
  cursor: Cursor | null;
  topic_id?: string;
  /** For a tail: how many the topic had. One that was added since is read from its start. */
  partitions?: number;
}

const TOPIC_IS_GONE = 410;

/** Why a filter may have missed records. */
export interface FilterReport {
  unevaluated: number;
  problem: string;
  absent: string[];
}

export function addReports(first: FilterReport | undefined, next: FilterReport): FilterReport {
  if (!first) return next;
  return {
    unevaluated: first.unevaluated + next.unevaluated,
    problem: first.problem || next.problem,
    absent: first.absent.filter((name) => next.absent.includes(name)),
  };
}

/** The page so far. It replaces the one before it in the response. */
interface SearchPage {
  total: number;
  filter: FilterReport;
  done?: boolean;
  error?: string;
  records: KafkaRecord[];
  /** The records before the cursor. Those that were examined beyond it count on the next page. */
  scanned: number;
  examined: number;
  partitions: number;
  unavailable: number[];
  open_transaction: boolean;
  cursor: Cursor | null;
  bounds: Cursor;
  topic_id: string;
}

interface TailLine {
  records: KafkaRecord[];
  skipped: number;
  filter: FilterReport;
  cursor: Cursor;
  unavailable: number[];
  error?: string;
  final?: boolean;
}

interface State {
  records: KafkaRecord[];
  scanned: number;
  examined: number;
  skipped: number;
  unavailable: number[];
  endsAtOpenTransaction?: boolean;
  /** The offsets to search, including those of earlier pages. */
  total?: number;
  report?: FilterReport;
  /** Where the next page begins, and where a live tail does. */
  next: Place;
  tail?: Place;
  hasMore: boolean;
  isLoading: boolean;
  error?: ApiError;
}

/** Beyond this, the records furthest from the latest loaded ones are dropped. */
export const RECORDS_MAX = 500;
const INITIAL: State = {
  records: [],
  scanned: 0,
  examined: 0,
  skipped: 0,
  unavailable: [],
  next: { cursor: null },
  hasMore: true,
  isLoading: true,
};

type Update = (change: (last: State) => Partial<State>) => void;

/** Adds a page to `base`. Aborting `stop` keeps what was found, and the next page continues there. */
async function loadPage(path: string, base: State, stop: AbortSignal, update: Update) {
  update(() => ({ isLoading: true, error: undefined }));
  try {
    let isComplete = !path.includes("/scan?");
    for await (const batch of lines(await send("POST", path, base.next, { signal: stop }))) {
      for (const page of batch.map((text) => JSON.parse(text) as SearchPage)) {
        if (page.error) throw new Error(page.error);
        isComplete ||= !!page.done;
        update(() => ({
          records: [...base.records, ...page.records].slice(-RECORDS_MAX),
          scanned: base.scanned + page.scanned,
          examined: base.scanned + page.examined,
          total: base.scanned + page.total,
          report: addReports(base.report, page.filter),
          unavailable: page.unavailable,
          endsAtOpenTransaction: page.open_transaction,
          next: { cursor: page.cursor, topic_id: page.topic_id },
          tail: base.tail ?? { cursor: page.bounds, topic_id: page.topic_id, partitions: page.partitions },
          hasMore: page.cursor !== null,
        }));
      }
    }
    if (!isComplete) throw new Error("The search was interrupted.");
  } catch (caught) {
    if (!stop.aborted) update(() => ({ error: asError(caught) }));
  }
  update(() => ({ isLoading: false }));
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
            unavailable: line.unavailable,
            // Most lines of a tail have seen too few records to tell that a field is absent.
            report: line.filter.unevaluated > 0 ? { ...line.filter, absent: [] } : last.report,
            hasMore: false,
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
  const run = useRef<{ update: Update; page: AbortController }>();
  const startsLive = useRef(isLive);
  startsLive.current = isLive;
  const reload = useCallback(() => setVersion((last) => last + 1), []);

  useEffect(() => {
    let isCurrent = true;
    const update: Update = (change) => isCurrent && setState((last) => ({ ...last, ...change(last) }));
    const current = (run.current = { update, page: new AbortController() });
    setState(INITIAL);
    // A tail waits for its first page, so that one has a time limit.
    void loadPage(`${path}/${startsLive.current ? "search" : "scan"}?${search}`, INITIAL, current.page.signal, update);
    addEventListener("records-changed", reload);
    return () => {
      isCurrent = false;
      current.page.abort();
      removeEventListener("records-changed", reload);
    };
  }, [path, search, version, reload]);

  const tail = isLive && !state.isLoading ? state.tail : undefined;
  useEffect(() => {
    if (!tail) return;
    const abort = new AbortController();
    const { update } = run.current!;
    void follow(`${path}/tail?${search}`, tail, abort.signal, (change) => !abort.signal.aborted && update(change));
    return () => abort.abort();
  }, [path, search, tail]);

  const loadMore = () => {
    if (!run.current || state.isLoading) return;
    run.current.page = new AbortController();
    void loadPage(`${path}/scan?${search}`, state, run.current.page.signal, run.current.update);
  };
  return { ...state, reload, loadMore, stop: () => run.current?.page.abort() };
}
