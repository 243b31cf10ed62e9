import { useRef, useState } from "react";
import { Confirm } from "../../components/dialog";
import { Select } from "../../components/form";
import { Icon } from "../../components/icon";
import { useOnce } from "../../components/once";
import { Card, Empty, Notice } from "../../components/page";
import { plural } from "../../format";
import { useParam } from "../../router";
import { useDraft } from "./draft";
import { SqlInput } from "./input";
import { Results } from "./results";
import { useRun } from "./run";
import { isDestructive, Problem, splitStatements, Statement } from "./script";

export function Editor() {
  const area = useRef<HTMLTextAreaElement>(null);
  const [text, setText] = useDraft(area);
  const [from, setFrom] = useParam("from", "earliest");
  const [sent, setSent] = useState("");
  const [unconfirmed, setUnconfirmed] = useState<Statement[]>();
  const { run, start, stop } = useRun();

  const begin = (statements: Statement[]) => {
    setSent(text);
    void start(text, statements, { "auto.offset.reset": from });
  };
  // A new run replaces a query, but not a statement whose outcome would then be unknown.
  const [submit] = useOnce(async () => {
    if (run?.isChanging) return;
    const { selectionStart, selectionEnd } = area.current!;
    const [first, last] = selectionStart < selectionEnd ? [selectionStart, selectionEnd] : [0, text.length];
    const statements = splitStatements(text.slice(first, last), first);
    if (statements.some(isDestructive)) setUnconfirmed(statements);
    else if (statements.length) begin(statements);
  });
  const goTo = ({ offset }: Problem) => {
    area.current!.setSelectionRange(offset, offset);
    area.current!.focus();
  };
  const problem = run?.problem;
  return (
    <>
      <Card>
        <SqlInput
          area={area}
          text={text}
          errorAt={sent === text ? problem?.offset : undefined}
          onChange={setText}
          onRun={submit}
        />
        <div className="toolbar">
          <button className="primary" disabled={!text.trim()} aria-busy={run?.isChanging} onClick={submit}>
            <Icon name="play" /> Run
          </button>
          {run?.isRunning && <button onClick={stop}>Stop</button>}
          <span className="muted shortcut">
            <kbd>Ctrl Enter</kbd> runs the selection, or else everything
          </span>
          <div className="actions">
            <Select
              label="Read streams from"
              value={from}
              onChange={setFrom}
              options={[
                ["earliest", "The beginning"],
                ["latest", "Now"],
              ]}
            />
          </div>
        </div>
      </Card>
      {problem && (
        <Notice>
          <button className="link position" onClick={() => goTo(problem)}>
            Line {problem.line}, column {problem.column}
          </button>{" "}
          {problem.message}
          {run.skipped > 0 && <div>Not run: {plural(run.skipped, "later statement")}.</div>}
        </Notice>
      )}
      {run ? (
        <Results run={run} />
      ) : (
        <Empty title="Results appear here" icon="terminal">
          A query with <code>EMIT CHANGES</code> keeps running and shows each new row.
        </Empty>
      )}
      {unconfirmed && (
        <Confirm
          title="Run these statements?"
          action="Run"
          onSubmit={async () => begin(unconfirmed)}
          onClose={() => setUnconfirmed(undefined)}
        >
          This cannot be undone:
          {unconfirmed.filter(isDestructive).map((statement) => (
            <code key={statement.start} className="statement">
              {statement.text}
            </code>
          ))}
        </Confirm>
      )}
    </>
  );
}
