// The record that is open. Opening one adds an entry to the browser's history, so that Back closes it.
import { currentPath } from "../cluster";
import { navigate, setQuery, useParam } from "../router";

const OPENED_FROM_LIST = "record";

function open(id: string) {
  const values = new URLSearchParams(location.search);
  if (values.has("record")) return;
  values.set("record", id);
  navigate(`${currentPath()}?${values}`);
  history.replaceState(OPENED_FROM_LIST, "");
}

function close() {
  if (history.state !== OPENED_FROM_LIST) return setQuery({ record: "" });
  // Going back takes a moment, in which a second call must not leave the page.
  history.replaceState(null, "");
  history.back();
}

/** `id` is PARTITION-OFFSET, or empty. */
export const useOpenRecord = () => ({ id: useParam("record")[0], open, close });
