// What is happening to a topic: its traffic, and what uses it.
import { url, useResource } from "../api";
import { TimeChart } from "../components/chart";
import { History, HistoryNotes, RangeTitle, useRange } from "../components/history";
import { Loaded } from "../components/page";
import { bytes, compact } from "../format";
import { useUses } from "./topic_uses";
import { UseGraph } from "./use_graph";

type Traffic = History & { has_metrics: boolean } & Record<"records_in" | "bytes_in" | "bytes_out", (number | null)[]>;

export function TopicActivity({ topic }: { topic: string }) {
  const traffic = useResource<Traffic>(url`/api/topics/${topic}/traffic`, 3000);
  const uses = useUses(topic);
  return (
    <>
      <RangeTitle title="Traffic" />
      <Loaded resource={traffic}>{(data) => <Charts traffic={data} />}</Loaded>
      <Loaded resource={uses}>{(map) => <UseGraph topic={topic} map={map} />}</Loaded>
    </>
  );
}

function Charts({ traffic }: { traffic: Traffic }) {
  const { range, series } = useRange(traffic);
  return (
    <>
      <div className="charts">
        <TimeChart
          title="Records per second"
          series={[series("Produced", traffic.records_in)]}
          format={compact}
          {...range}
        />
        {traffic.has_metrics && (
          <TimeChart
            title="Bytes per second"
            series={[series("In", traffic.bytes_in), series("Out", traffic.bytes_out)]}
            format={bytes}
            binary
            {...range}
          />
        )}
      </div>
      <HistoryNotes
        history={traffic}
        more={
          !traffic.has_metrics && "To show byte rates, set highwater.console.metrics.urls to the nodes' HTTP listeners."
        }
      />
    </>
  );
}
