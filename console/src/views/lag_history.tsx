// A group's lag over the last hour, with a line for each topic.
import { url, useResource } from "../api";
import { TimeChart } from "../components/chart";
import { History, HistoryNotes, RangeTitle, useRange } from "../components/history";
import { Notice } from "../components/page";
import { compact, plural } from "../format";

interface Lags extends History {
  topics: { name: string; lag: (number | null)[] }[];
  omitted: number;
  /** The group is not in the brokers' metrics. */
  on_demand: boolean;
  problem: string | null;
}

export function LagHistory({ id }: { id: string }) {
  const { data, error } = useResource<Lags>(url`/api/group/lag-history?id=${id}`, 3000);
  return (
    <>
      <RangeTitle title="Lag over time" />
      {error && <Notice tone={[403, 501].includes(error.status) ? "plain" : "warn"}>{error.message}</Notice>}
      {data?.problem && (
        <Notice tone="warn">The console cannot sample this lag with its own credentials. {data.problem}</Notice>
      )}
      {data && <Lines lags={data} />}
    </>
  );
}

function Lines({ lags }: { lags: Lags }) {
  const { range, series } = useRange(lags);
  const lines = lags.topics.map(({ name, lag }) => series(name, lag));
  const notes = [
    lags.omitted > 0 && `Not drawn: ${plural(lags.omitted, "topic")} with less lag.`,
    lags.on_demand && "This group is sampled only for an hour after its page has been opened.",
  ];
  return (
    <>
      <TimeChart title="Records behind" series={lines} format={compact} named {...range} />
      <HistoryNotes history={lags} more={notes.filter(Boolean).join(" ")} />
    </>
  );
}
