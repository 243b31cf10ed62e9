import { proxy, url } from "../../api";
import { ActionButton } from "../../components/action";
import { Code } from "../../components/code";
import { Confirm, DialogButton } from "../../components/dialog";
import { Icon } from "../../components/icon";
import { HandOverButton, Owner, ownerText, ownerName } from "../../components/owner";
import { Warnings } from "../../components/outcome";
import { Badge, Card, Empty, Loaded, Page } from "../../components/page";
import { State, WorkProblem } from "../../components/state";
import { Table } from "../../components/table";
import { duration } from "../../format";
import { href, Link, navigate, Params } from "../../router";
import { SqlText } from "./input";
import { change, QueryDescription, QuerySummary, useStatement } from "./ksql";
import { QueryNotices } from "./notices";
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
  cell: ({ condition }: QuerySummary) => condition && <span title={condition}>Old or wrong</span>,
};

const ageColumn = {
  title: "Age",
  value: (query: QuerySummary) => query.ageMs ?? -1,
  cell: (query: QuerySummary) => duration(query.ageMs),
};

const replacementColumn = {
  title: "Replacement",
  value: (query: QuerySummary) => query.replacementProgress ?? "",
  cell: (query: QuerySummary) => query.replacement && <span title={query.replacementProgress ?? ""}>Pending</span>,
};

/** RUNNING is the state on the servers that have responded, also of a query without progress. */
function QueryState({ state, problem, hosts }: { state: string; problem?: WorkProblem | null; hosts: string[] }) {
  if (state !== "RUNNING") return <State state={state} />;
  if (problem?.kind === "stalled") return <Badge tone="warn">Stalled</Badge>;
  return <State state={hosts.includes("UNRESPONSIVE") ? "UNRESPONSIVE" : state} />;
}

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
        {
          title: "State",
          value: (query) => query.state,
          cell: ({ state, problem, statusCount }) => (
            <QueryState state={state} problem={problem} hosts={Object.keys(statusCount ?? {})} />
          ),
        },
        ageColumn,
        ...(queries.some(ownerOf) ? [ownerColumn] : []),
        ...(queries.some((query) => query.condition) ? [answerColumn] : []),
        ...(queries.some((query) => query.replacement) ? [replacementColumn] : []),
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
      badge={
        data?.state && (
          <QueryState state={data.state} problem={data.problem} hosts={Object.values(data.ksqlHostQueryStatus ?? {})} />
        )
      }
      subtitle={data && <Related query={data} />}
      actions={data && <Actions query={data} />}
    >
      <Loaded resource={resource}>
        {(query) => (
          <>
            <Warnings warnings={resource.warnings} />
            <QueryNotices query={query} />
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

function Related({ query: { sources, sinks, consumerGroupId, creator, ageMs } }: { query: QueryDescription }) {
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
      {ageMs != null && ` · age ${duration(ageMs)}`}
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
  // RESUME also restarts a query that has failed.
  const isHalted = state === "PAUSED" || state === "ERROR";
  const terminate = async () => {
    const outcome = await change(`TERMINATE ${quoted(id)};`);
    navigate("/sql/queries");
    return outcome;
  };
  return (
    <>
      {queryType !== "PUSH" && (
        <ActionButton
          run={() => change(`${isHalted ? "RESUME" : "PAUSE"} ${quoted(id)};`)}
          done={isHalted ? "Query resumed" : "Query paused"}
        >
          <Icon name={isHalted ? "play" : "pause"} /> {isHalted ? "Resume" : "Pause"}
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
            onSubmit={terminate}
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
