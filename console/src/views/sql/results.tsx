// The results of a script, the last statement's first.
import { useState } from "react";
import { Code } from "../../components/code";
import { Warnings } from "../../components/outcome";
import { Badge, Card, Empty, Tone } from "../../components/page";
import { Pager, Table } from "../../components/table";
import { count, plural } from "../../format";
import { Entity, warningsIn } from "./ksql";
import { measuresOf, textOf } from "./plot";
import { QueryNotices, WriterNotices } from "./notices";
import { ResultChart } from "./result_chart";
import { MAX_ROWS, Result, Run } from "./run";
import { isPush, isQuery } from "./script";
import { Columns } from "./source";
import { Row, valuesOf } from "./table_rows";
import { Topology } from "./topology";

const PAGE_SIZE = 50;
const MAX_RESULTS = 50;
const TONES = { Running: "info", Live: "info", Done: "good", Stopped: "plain", Failed: "bad" } as const;

export function Results({ run }: { run: Run }) {
  const shown = run.results.filter((result) => result.state !== "Failed" || result.total > 0);
  const earlier = shown.slice(0, -MAX_RESULTS);
  return (
    <>
      {shown
        .slice(-MAX_RESULTS)
        .reverse()
        .map((result) => (
          <Outcome key={result.statement.start} result={result} />
        ))}
      {earlier.length > 0 && <p className="muted">{plural(earlier.length, "earlier statement")} succeeded.</p>}
      <Warnings warnings={earlier.flatMap(noticesOf)} />
    </>
  );
}

const noticesOf = ({ notice, skipNotice, entities }: Result) =>
  [notice, skipNotice, ...warningsIn(entities)].filter((text): text is string => !!text);

function badgeOf(result: Result): [Tone, string] {
  const { state, isSilent, mayBeWrong, notice } = result;
  if (state === "Live" && isSilent) return ["warn", "No response"];
  if (state === "Live" && mayBeWrong) return ["warn", notice?.includes("may be wrong") ? "May be wrong" : "May be old"];
  return [state === "Done" && noticesOf(result).length ? "warn" : TONES[state], state];
}

function Outcome({ result }: { result: Result }) {
  const { statement, entities, columns, total, isCut, state } = result;
  const [tone, label] = badgeOf(result);
  const [view, setView] = useState("Table");
  const canDraw = !!columns && total > 0 && measuresOf(columns).length > 0;
  const isDrawn = canDraw && view === "Chart";
  const message = entities?.[0]?.commandStatus?.message;
  return (
    <Card>
      <header className="outcome">
        <code title={statement.text}>{statement.text}</code>
        <span className="muted">
          {message}
          {isQuery(statement) && (isCut ? `The first ${count(total)} rows` : plural(total, "row"))}
          {total > MAX_ROWS && `, of which the last ${count(MAX_ROWS)} are kept`}
        </span>
        {canDraw && (
          <div className="segments" role="group" aria-label="View">
            {["Table", "Chart"].map((choice) => (
              <button key={choice} aria-pressed={choice === view} onClick={() => setView(choice)}>
                {choice}
              </button>
            ))}
          </div>
        )}
        <Badge tone={tone}>{label}</Badge>
      </header>
      <Warnings warnings={noticesOf(result)} />
      {isDrawn && <ResultChart key={JSON.stringify(columns)} columns={columns} result={result} />}
      {isQuery(statement) &&
        !isDrawn &&
        (total ? <Rows result={result} /> : <Empty title={TONES[state] === "info" ? "Waiting for rows" : "No rows"} />)}
      {!message && entities?.map((entity, i) => <EntityView key={i} entity={entity} />)}
    </Card>
  );
}

function Cells({ row, names }: { row: Row; names: string[] }) {
  const { values, isDeleted } = valuesOf(row);
  return (
    <>
      {values.map((json, i) => {
        const text = textOf(json);
        return (
          <td key={i} className={json === "null" ? "muted" : undefined} title={text} data-title={names[i]}>
            {isDeleted && json === "null" ? "deleted" : text}
          </td>
        );
      })}
    </>
  );
}

function Rows({ result: { statement, columns, rows } }: { result: Result }) {
  const [wantedPage, setPage] = useState(0);
  const page = wantedPage * PAGE_SIZE < rows.length ? wantedPage : 0;
  const shown = (isPush(statement) ? [...rows].reverse() : rows).slice(page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
  return (
    <>
      <div className="scroll" tabIndex={0}>
        <table className="rows fold">
          <thead>
            <tr>
              <th className="number">#</th>
              {columns?.map(({ name, type }) => (
                <th key={name} title={type}>
                  {name} <small>{type}</small>
                </th>
              )) ?? <th>Record</th>}
            </tr>
          </thead>
          <tbody>
            {shown.map((row) => (
              <tr key={row.number}>
                <td className="number muted main" data-title="Row">
                  {row.number}
                </td>
                {columns ? (
                  <Cells row={row} names={columns.map(({ name }) => name)} />
                ) : (
                  <td className="printed">{row.line}</td>
                )}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <Pager page={page} pageSize={PAGE_SIZE} total={rows.length} onPage={setPage} />
    </>
  );
}

const cellText = (value: unknown) => (typeof value === "string" ? value : JSON.stringify(value ?? null));

function EntityView({ entity }: { entity: Entity }) {
  const { queryDescription: query, sourceDescription: source } = entity;
  if (entity["@type"] === "warning_entity") return null;
  if (query)
    return (
      <>
        <QueryNotices query={query} />
        <Topology text={query.topology} />
      </>
    );
  if (source)
    return (
      <>
        <WriterNotices source={source} />
        <Columns fields={source.fields} />
      </>
    );
  const members = Object.entries(entity).filter(([name]) => !["@type", "statementText", "warnings"].includes(name));
  const list = members[0]?.[1];
  if (!Array.isArray(list) || list.some((item) => typeof item !== "object"))
    return (
      <div className="body flush">
        <Code text={JSON.stringify(Object.fromEntries(members))} />
      </div>
    );
  return (
    <Table
      rows={[...list.keys()]}
      rowKey={(i) => i}
      columns={Object.keys(list[0] ?? {}).map((title) => ({ title, value: (i: number) => cellText(list[i][title]) }))}
    />
  );
}
