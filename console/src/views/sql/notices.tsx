// All that the server reports of a query's health.
import { Fragment } from "react";
import { Notice } from "../../components/page";
import { Obstacle } from "../../components/state";
import { count, timestamp } from "../../format";
import { href, Link } from "../../router";
import { QueryDescription, Replaceable, SourceDescription } from "./ksql";

const DROP_CAUSES: Record<string, string> = {
  nullKey: "without a key",
  nullValue: "without a value",
  invalidTime: "without a valid time",
  expired: "for an expired window",
  unreadable: "that could not be read",
  unwritable: "that could not be written",
};

function Replacement({ query: { replacement, replacementProgress } }: { query: Replaceable }) {
  if (!replacement) return null;
  return (
    <Notice tone="warn">
      <strong>A replacement is pending.</strong> The earlier definition applies until this one has caught up.{" "}
      {replacementProgress}
      <code className="statement">{replacement}</code>
    </Notice>
  );
}

/** Of the queries that write a stream or table. */
export function WriterNotices({ source }: { source: SourceDescription }) {
  return (
    <>
      {source.writeQueries.map((query) => (
        <Fragment key={query.id}>
          {query.condition && <Notice tone="warn">{query.condition}</Notice>}
          <Replacement query={query} />
        </Fragment>
      ))}
    </>
  );
}

export function QueryNotices({ query }: { query: QueryDescription }) {
  return (
    <>
      <Obstacle problem={query.problem} />
      {query.holdReason && !query.problem && <Notice tone="warn">Paused: {query.holdReason}</Notice>}
      {query.condition && <Notice tone="warn">{query.condition}</Notice>}
      <Replacement query={query} />
      <Problems query={query} />
    </>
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
