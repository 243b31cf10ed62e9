// Like useResource, for APIs that take a read-only request as a PUT or POST.
import { useCallback, useEffect, useState } from "react";
import { api, ApiError, asError, reportingDelay, Resource, useWatched } from "./api";

/** The last data stays while the request changes, and after an error. `body` is JSON text. */
export function useAnswer<T>(method: string, path: string, body: string, refreshMs = 0): Resource<T> {
  const [state, setState] = useState<{ data?: T; error?: ApiError }>({});
  const [version, setVersion] = useState(0);
  const reload = useCallback(() => setVersion((last) => last + 1), []);
  useEffect(() => {
    const abort = new AbortController();
    let timer = 0;
    const refresh = () => (document.hidden ? (timer = setTimeout(refresh, 500)) : reload());
    const reportDelay = (error: ApiError) => abort.signal.aborted || setState((last) => ({ ...last, error }));
    void reportingDelay(api<T>(method, path, JSON.parse(body), abort), reportDelay)
      .then(
        (data) => ({ data, error: undefined }),
        (caught) => ({ error: asError(caught) }),
      )
      .then((outcome) => {
        if (abort.signal.aborted) return;
        setState((last) => ({ ...last, ...outcome }));
        if (refreshMs) timer = setTimeout(refresh, refreshMs);
      });
    addEventListener("reload", reload);
    return () => {
      abort.abort();
      clearTimeout(timer);
      removeEventListener("reload", reload);
    };
  }, [method, path, body, refreshMs, version, reload]);
  return useWatched({ ...state, reload });
}
