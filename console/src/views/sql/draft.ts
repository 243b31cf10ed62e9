// The editor's text. It outlasts a change of the page, and a reload unless it may hold a secret.
import { RefObject, useEffect, useLayoutEffect, useRef, useState } from "react";
import { useSession } from "../../api";
import { CLUSTER_PATH } from "../../cluster";
import { setQuery, useParam } from "../../router";

const MAX_STORED_CHARACTERS = 1_000_000;
/** By cluster and user. The browser may write its session storage to disk, but not this. */
const drafts = new Map<string, string>();

const mayHoldSecret = (text: string) => /connector|password|secret|jaas|:\/\//i.test(text) && /['"]/.test(text);

/** A link's `sql` is added to the text and selected, so that Run runs only that. */
export function useDraft(area: RefObject<HTMLTextAreaElement>): [string, (text: string) => void] {
  const key = `sql${CLUSTER_PATH}:${useSession().user}`;
  const linked = useParam("sql")[0].replace(/\r\n?/g, "\n");
  const [text, setText] = useState(() => {
    const draft = drafts.get(key) ?? sessionStorage.getItem(key) ?? "";
    if (draft.endsWith(linked)) return draft;
    return draft.trim() ? `${draft.trimEnd()}\n\n${linked}` : linked;
  });
  const selected = useRef(linked.length);
  useLayoutEffect(() => {
    const input = area.current!;
    if (!selected.current || selected.current === input.value.length) return;
    input.setSelectionRange(input.value.length - selected.current, input.value.length);
    input.parentElement!.scrollTop = input.parentElement!.scrollHeight;
  }, [area]);
  useEffect(() => {
    drafts.set(key, text);
    sessionStorage.setItem(key, text.length < MAX_STORED_CHARACTERS && !mayHoldSecret(text) ? text : "");
    if (linked) setQuery({ sql: "" });
  }, [key, text, linked]);
  return [text, setText];
}
