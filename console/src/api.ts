// Calls to the console's API, and to the other services through it.
import {
  createContext,
  useCallback,
  useContext,
  useEffect,
  useLayoutEffect,
  useState,
  useSyncExternalStore,
} from "react";
import { inCluster } from "./cluster";

export type Service = "registry" | "connect" | "sql";
export interface Session {
  user: string | null;
  read_only: boolean;
  services: Record<Service, boolean>;
}
export const SessionContext = createContext<Session>({
  user: null,
  read_only: false,
  services: { registry: false, connect: false, sql: false },
});
export const useSession = () => useContext(SessionContext);

/** What the server sends instead of a secret. */
export const HIDDEN = "[hidden]";

export class ApiError extends Error {
  constructor(
    message: string,
    readonly status: number, // 0 if there was no response
    readonly body?: unknown,
    readonly causeName?: string | null, // where the status does not tell the cause
  ) {
    super(message);
  }
}

export const asError = (error: unknown) =>
  error instanceof ApiError ? error : new ApiError(error instanceof Error ? error.message : String(error), 0);

/** Escapes the interpolated values: url`/api/topics/${name}`. */
export function url(parts: TemplateStringsArray, ...values: (string | number)[]): string {
  return parts.reduce((text, part, i) => text + encodeURIComponent(values[i - 1]) + part);
}

/** A query string without the empty values. */
export function query(values: Record<string, string | number | boolean | null | undefined>): string {
  const entries = Object.entries(values).filter(([, value]) => value != null && value !== "" && value !== false);
  return entries.map(([key, value]) => url`${key}=${String(value)}`).join("&");
}

/** The path of another service's endpoint: proxy("registry", "/subjects"). */
export const proxy = (service: Service, path: string) => `/api/proxy/${service}${path}`;

/** For a request that destroys data, once the user has seen what would be lost and has agreed. */
export const confirmed = (path: string) => `${path}${path.includes("?") ? "&" : "?"}confirm=true`;

export interface RequestOptions {
  signal?: AbortSignal;
  headers?: Record<string, string>;
}

function parseOrKeep(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** Throws an ApiError unless the status is 2xx. */
export async function send(method: string, path: string, body?: unknown, options: RequestOptions = {}) {
  const response = await fetch(inCluster(path), {
    method,
    body: body === undefined || body instanceof Blob ? body : JSON.stringify(body),
    headers: {
      Accept: "application/json",
      ...(body === undefined || body instanceof Blob ? {} : { "Content-Type": "application/json" }),
      ...options.headers,
    },
    signal: options.signal,
  }).catch(() => {
    throw new ApiError("The console's server cannot be reached.", 0);
  });
  if (response.ok) return response;
  if (response.status === 401 && path !== "/api/login") dispatchEvent(new Event("unauthorized"));
  const details = parseOrKeep(await response.text()) as { message?: unknown } | null;
  const message = typeof details?.message === "string" ? details.message : `The request failed (${response.status}).`;
  throw new ApiError(message, response.status, details, response.headers.get("Highwater-Error-Cause"));
}

export async function api<T = unknown>(method: string, path: string, body?: unknown, options?: RequestOptions) {
  return parseOrKeep(await (await send(method, path, body, options)).text()) as T;
}

/** The non-empty lines of a streamed response, in the batches in which they arrive. */
export async function* lines(response: Response): AsyncGenerator<string[]> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let pending = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const complete = part.value.split("\n");
    complete[0] = pending + complete[0];
    pending = complete.pop()!;
    yield complete.filter((line) => line.trim());
  }
  if (pending.trim()) yield [pending];
}

/** Reloads every resource on the page. Dialogs call it after a change. */
export function reloadAll() {
  dispatchEvent(new Event("reload"));
  // A broker may learn of a change shortly after the controller has confirmed it.
  setTimeout(() => dispatchEvent(new Event("reload")), 700);
}

export interface Resource<T> {
  data?: T;
  error?: ApiError;
  reload: () => void;
}

const OVERDUE_MS = 10_000;

/** Calls `report` if the request takes so long that what the page shows cannot be trusted. The request goes on. */
export function reportingDelay<T>(request: Promise<T>, report: (error: ApiError) => void): Promise<T> {
  const error = new ApiError(`There has been no response for ${OVERDUE_MS / 1000} seconds.`, 504);
  const timer = setTimeout(() => report(error), OVERDUE_MS);
  return request.finally(() => clearTimeout(timer));
}

let staleResources = 0;

function countStale(change: number) {
  staleResources += change;
  dispatchEvent(new Event("stale"));
}

function onStale(listener: () => void) {
  addEventListener("stale", listener);
  return () => removeEventListener("stale", listener);
}

/** Whether the page shows any data that could not be refreshed. */
export const useIsStale = () => useSyncExternalStore(onStale, () => staleResources > 0);

/** Returns the resource, and counts it for useIsStale. */
export function useWatched<T>(resource: Resource<T>): Resource<T> {
  const isStale = resource.data !== undefined && resource.error !== undefined;
  useLayoutEffect(() => {
    if (!isStale) return;
    countStale(1);
    return () => countStale(-1);
  }, [isStale]);
  return resource;
}

const withoutQuery = (path: string | null) => path?.split("?")[0];

/**
 * Loads `path`, unless it is null, and again every `refreshMs` while the page is visible. Slow responses are refreshed
 * less often. With `keep`, the data stays while only the query changes. With `asText`, it is not parsed.
 */
export function useResource<T>(path: string | null, refreshMs = 0, { keep = false, asText = false } = {}): Resource<T> {
  const [state, setState] = useState<{ path: string | null; data?: T; error?: ApiError }>({ path });
  const [version, setVersion] = useState(0);
  const reload = useCallback(() => setVersion((last) => last + 1), []);

  useEffect(() => {
    if (path === null) return;
    const abort = new AbortController();
    let timer = 0;
    let previousMs = 0;
    const fail = (error: ApiError) => {
      const isPassing = error.status === 0 || error.status >= 500;
      if (!abort.signal.aborted)
        setState((last) => ({ path, error, data: isPassing && last.path === path ? last.data : undefined }));
    };
    const load = async () => {
      const start = performance.now();
      try {
        const text = await reportingDelay(
          send("GET", path, undefined, abort).then((response) => response.text()),
          fail,
        );
        const data = (asText ? text : parseOrKeep(text)) as T;
        if (!abort.signal.aborted) setState({ path, data });
      } catch (caught) {
        fail(asError(caught));
      }
      const elapsedMs = performance.now() - start;
      // A single slow response may mean that a broker has just failed, so the next one must not be late.
      schedule(Math.max(refreshMs, Math.min(4 * elapsedMs, 4 * previousMs, 15_000)));
      previousMs = elapsedMs;
    };
    const schedule = (delay: number) => {
      if (refreshMs && !abort.signal.aborted)
        timer = setTimeout(() => (document.hidden ? schedule(500) : load()), delay);
    };
    void load();
    addEventListener("reload", reload);
    return () => {
      abort.abort();
      clearTimeout(timer);
      removeEventListener("reload", reload);
    };
  }, [path, refreshMs, asText, version, reload]);

  const isCurrent = state.path === path || (keep && withoutQuery(state.path) === withoutQuery(path));
  return useWatched(isCurrent ? { data: state.data, error: state.error, reload } : { reload });
}

export function useDebounced<T>(value: T, delayMs = 250): T {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), delayMs);
    return () => clearTimeout(timer);
  }, [value, delayMs]);
  return settled;
}
