import { proxy, url } from "../../api";
import { ActionButton } from "../../components/action";
import { Code } from "../../components/code";
import { Confirm, DialogButton } from "../../components/dialog";
import { Icon } from "../../components/icon";
import { HandOverButton, Owner, ownerText, ownerName } from "../../components/owner";
import { Card, Empty, Loaded, Notice, Page } from "../../components/page";
import { Obstacle, State } from "../../components/state";
import { Table } from "../../components/table";
import { count, timestamp } from "../../format";
import { href, Link, navigate, Params } from "../../router";
import { SqlText } from "./input";
import { execute, QueryDescription, QuerySummary, useStatement } from "./ksql";
import { quoted } from "./script";
import { Topology } from "./topology";

export const ownerOf = (query: QuerySummary) => ownerText(query.creator, query.orphaned);

const ownerColumn = {
  title: "Owner",
  value: ownerOf,
  cell: (query: QuerySummary) => <Owner principal={query.creator} hasLeft={query.orphaned} />,
};

const answerColumn = {
  title: "Answer",
  value: (query: QuerySummary) => query.condition ?? "",
  cell: ({ condition }: QuerySummary) => condition && <span title={condition}>May be wrong</span>,
};

const DROP_CAUSES: Record<string, string> = {
  nullKey: "without a key",
  nullValue: "without a value",
  invalidTime: "without a valid time",
  expired: "for an expired window",
  unreadable: "that could not be read",
  unwritable: "that could not be written",
};

const droppedBy = (query: QuerySummary) => Object.values(query.droppedRecords ?? {}).reduce((a, b) => a + b, 0);
const awaitedBy = (query: QuerySummary) =>
  [...new Set(query.waits?.map((wait) => (wait.queryId ? `${wait.queryId} (${wait.state})` : wait.topic)))].join(", ");

export function QueryTable({ queries }: { queries: QuerySummary[] }) {
  return (
    <Table
      rows={queries}
      rowKey={(query) => query.id}
      empty={<Empty title="No queries" icon="terminal" />}
      columns={[
        { title: "Id", value: ({ id }) => id, cell: ({ id }) => <Link to={href`/sql/queries/${id}`}>{id}</Link> },
        { title: "State", value: (query) => query.state, cell: (query) => <State state={query.state} /> },
        ...(queries.some(ownerOf) ? [ownerColumn] : []),
        ...(queries.some((query) => query.condition) ? [answerColumn] : []),
        ...(queries.some(awaitedBy) ? [{ title: "Waits for", value: awaitedBy }] : []),
        ...(queries.some(droppedBy) ? [{ title: "Dropped", value: droppedBy }] : []),
        { title: "Kind", value: (query) => (query.queryType === "PUSH" ? "Push" : "Persistent") },
        { title: "Statement", kind: "wide", cell: ({ queryString }) => <code title={queryString}>{queryString}</code> },
      ]}
    />
  );
}

export function Query({ params: { id } }: { params: Params }) {
  return <QueryPage key={id} id={id} />;
}

function QueryPage({ id }: { id: string }) {
  const resource = useStatement<QueryDescription>(`EXPLAIN ${quoted(id)};`, "queryDescription");
  const { data } = resource;
  return (
    <Page
      title={id}
      parent={["Queries", "/sql/queries"]}
      badge={data?.state && <State state={data.state} />}
      subtitle={data && <Related query={data} />}
      actions={data && <Actions query={data} />}
    >
      <Loaded resource={resource}>
        {(query) => (
          <>
            <Obstacle problem={query.problem} />
            {query.holdReason && !query.problem && <Notice tone="warn">Paused: {query.holdReason}</Notice>}
            {query.condition && <Notice tone="warn">{query.condition}</Notice>}
            <Problems query={query} />
            <div className="query">
              <Card title="Topology">
                <Topology text={query.topology} />
              </Card>
              <div>
                <Card title="Statement">
                  <div className="body flush prose">
                    <SqlText text={query.statementText} />
                  </div>
                </Card>
                <Card title="Plan">
                  <div className="body flush plan">
                    <Code text={query.executionPlan} />
                  </div>
                </Card>
                {!!query.delays?.length && (
                  <Card title="Delays">
                    <div className="body">
                      {query.delays.map(({ step, message }, i) => (
                        <p key={i}>
                          <b>{step ?? "Query"}:</b> {message}
                        </p>
                      ))}
                      {query.held?.map(({ cause, message }) => (
                        <p key={cause}>
                          <b>Now:</b> {message}.
                        </p>
                      ))}
                    </div>
                  </Card>
                )}
              </div>
            </div>
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Problems({ query }: { query: QueryDescription }) {
  const { queryErrors, queryWarnings, ksqlHostQueryStatus, lateRecords, droppedRecords, waits, state } = query;
  const drops = Object.entries(droppedRecords ?? {}).filter(([cause, records]) => records > 0 && cause !== "late");
  const hosts = Object.entries(ksqlHostQueryStatus ?? {});
  const silent = hosts.filter(([, status]) => status === "UNRESPONSIVE").map(([host]) => host);
  return (
    <>
      {queryErrors.map((error, i) => (
        <Notice key={i} tone={state === "ERROR" ? "bad" : "warn"}>
          {timestamp(error.timestamp)}
          {hosts.length > 1 && error.host && ` on ${error.host}`}: {error.errorMessage}
        </Notice>
      ))}
      {waits?.map((wait, i) => (
        <Notice key={`wait${i}`} tone="warn">
          Since {timestamp(wait.timestamp)}: {wait.message}
          {wait.queryId && (
            <>
              {" ("}
              <Link to={href`/sql/queries/${wait.queryId}`}>{wait.queryId}</Link> is {wait.state})
            </>
          )}
        </Notice>
      ))}
      {queryWarnings?.map((warning, i) => (
        <Notice key={`warning${i}`} tone="warn">
          {timestamp(warning.timestamp)}: {warning.message}
        </Notice>
      ))}
      {drops.length > 0 && (
        <Notice tone="warn">
          Dropped records:{" "}
          {drops.map(([cause, records]) => `${count(records)} ${DROP_CAUSES[cause] ?? cause}`).join(", ")}.
        </Notice>
      )}
      {!!query.failedValues && (
        <Notice tone="warn">
          Values that became NULL after an error: {count(query.failedValues)}. Aggregates and filters leave them out.
        </Notice>
      )}
      {query.lastRecordError && (
        <Notice tone="warn">
          Last record error, {timestamp(query.lastRecordError.timestamp)}: {query.lastRecordError.message}
        </Notice>
      )}
      {silent.length > 0 && <Notice tone="warn">The state on {silent.join(", ")} is unknown: no response.</Notice>}
      {!!lateRecords && (
        <Notice tone="warn">
          Late records: {count(lateRecords)}. They came after their window had closed, or after a stream-table join had
          passed their time, so results may be wrong. For a window, a longer GRACE PERIOD accepts them.
        </Notice>
      )}
      {!!query.missedLookups && (
        <Notice tone="warn">
          Lookups without a match: {count(query.missedLookups)}. The table had no such row at the record's time.
        </Notice>
      )}
      {!!query.outlierRecords && (
        <Notice tone="warn">
          Records with a timestamp far in the future: {count(query.outlierRecords)}. They were processed, but were not
          used to close windows.
        </Notice>
      )}
      {!!query.outOfOrderRecords && (
        <Notice tone="warn">
          Out-of-order records: {count(query.outOfOrderRecords)}. They updated a row after a record with a later
          timestamp, so the row's earlier versions do not include them.
        </Notice>
      )}
    </>
  );
}

function Related({ query: { sources, sinks, consumerGroupId, creator } }: { query: QueryDescription }) {
  const links = (names: string[]) =>
    [...new Set(names)].map((name, i) => (
      <span key={name}>
        {i > 0 && ", "}
        <Link to={href`/sql/sources/${name}`}>{name}</Link>
      </span>
    ));
  return (
    <>
      Reads {links(sources)}
      {sinks.length > 0 && <> · writes {links(sinks)}</>}
      {creator && ` · owned by ${ownerName(creator)}`}
      {consumerGroupId && (
        <>
          {" · "}
          <Link to={href`/groups/${consumerGroupId}`}>Consumer group and lag</Link>
        </>
      )}
    </>
  );
}

function Actions({ query: { id, state, queryType, creator } }: { query: QueryDescription }) {
  const isPaused = state === "PAUSED";
  return (
    <>
      {queryType !== "PUSH" && (
        <ActionButton
          run={() => execute(`${isPaused ? "RESUME" : "PAUSE"} ${quoted(id)};`)}
          done={isPaused ? "Query resumed" : "Query paused"}
        >
          <Icon name={isPaused ? "play" : "pause"} /> {isPaused ? "Resume" : "Pause"}
        </ActionButton>
      )}
      {queryType !== "PUSH" && creator && (
        <HandOverButton path={proxy("sql", url`/highwater/owners/${id}`)} kind="query" />
      )}
      <DialogButton
        className="destructive"
        dialog={(close) => (
          <Confirm
            title="Terminate this query?"
            action="Terminate query"
            done="Query terminated"
            onSubmit={() => execute(`TERMINATE ${quoted(id)};`).then(() => navigate("/sql/queries"))}
            onClose={close}
          >
            <b>{id}</b> stops permanently and loses its state. The rows that it has written stay.
          </Confirm>
        )}
      >
        Terminate
      </DialogButton>
    </>
  );
}
