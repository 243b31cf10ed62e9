// The condition on fields, and what the server reports about it.
import { useEffect, useState } from "react";
import { Input } from "../components/form";
import { Notice } from "../components/page";
import { plural } from "../format";
import { useParam } from "../router";
import { FilterReport } from "./record_source";

/** Applied with Enter or on leaving the field, because half an expression is a syntax error. */
export function Condition() {
  const [applied, apply] = useParam("where");
  const [draft, setDraft] = useState(applied);
  useEffect(() => setDraft(applied), [applied]);
  const edit = (text: string) => {
    setDraft(text);
    if (!text) apply("");
  };
  return (
    <form
      className="condition"
      onSubmit={(event) => {
        event.preventDefault();
        apply(draft.trim());
      }}
    >
      <Input
        label="Where"
        placeholder="status = 'paid' AND customer->age > 30"
        title="A SQL condition on the fields of the value, and on KEY, VALUE, HEADERS['name'], ROWTIME, ROWPARTITION and ROWOFFSET. Enter applies it."
        autoCapitalize="off"
        enterKeyHint="search"
        value={draft}
        onChange={edit}
        onBlur={() => apply(draft.trim())}
      />
    </form>
  );
}

export function FilterNotices({ report }: { report: FilterReport | undefined }) {
  if (!report) return null;
  const { unevaluated, problem, absent } = report;
  return (
    <>
      {unevaluated > 0 && (
        <Notice tone="warn">
          The filter could not be evaluated for {plural(unevaluated, "record")}. {problem}
        </Notice>
      )}
      {absent.length > 0 && (
        <Notice tone="plain">
          No record so far has a value for {absent.join(", ")}.
          {absent.some((name) => name.startsWith("`")) && " Text needs single quotes."}
        </Notice>
      )}
    </>
  );
}
