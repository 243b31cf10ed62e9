// The record browser.
import { useState } from "react";
import { query, url, useDebounced } from "../api";
import { DialogButton } from "../components/dialog";
import { Search } from "../components/form";
import { Icon } from "../components/icon";
import { Badge, Card, Empty, Meter, Notice } from "../components/page";
import { count, plural } from "../format";
import { setQuery, useQuery } from "../router";
import { ProduceAgain } from "./produce";
import { RecordDetails } from "./record";
import { ChooseColumns, parseColumns } from "./record_columns";
import { Condition, FilterNotices } from "./record_filter";
import { Import } from "./record_import";
import { useOpenRecord } from "./record_link";
import { Position } from "./record_position";
import { KafkaRecord, RECORDS_MAX, useRecords } from "./record_source";
import { RecordTable } from "./record_table";
import { Copy, Export } from "./record_transfer";
import { TopicSummary } from "./topics";

const RANGE_PARAMS = ["from", "at", "to", "until", "partition", "committed"];
const OPTION_PARAMS = [...RANGE_PARAMS, "key_format", "value_format"];
const SEARCH_PARAMS = [...OPTION_PARAMS, "filter", "where"];

type Source = ReturnType<typeof useRecords>;

function leftOut(partitions: number[]): string {
  if (partitions.length === 1) return `Partition ${partitions[0]} has no leader, so its records are left out.`;
  return `Partitions ${partitions.slice(0, -1).join(", ")} and ${partitions[partitions.length - 1]} have no leader, so their records are left out.`;
}

function emptyTitle(source: Source, isLive: boolean, hasSelection: boolean): string {
  if (source.report?.unevaluated) return "Some records could not be searched";
  if (isLive) return "Waiting for records";
  if (source.hasMore) return "No match so far";
  if (source.unavailable.length > 0 || source.endsAtOpenTransaction) return "No records to show";
  return hasSelection ? "No record matches" : "This topic is empty";
}

function Progress({ source: { examined, total, stop } }: { source: Source }) {
  return (
    <div className="scan" role="status">
      <span>{total ? `Searched ${count(examined)} of ${count(total)}` : "Searching"}</span>
      <Meter share={total ? examined / total : 0} />
      <button onClick={stop}>Stop</button>
    </div>
  );
}

export function Records({ topic }: { topic: TopicSummary }) {
  const values = useQuery();
  const chosen = Object.fromEntries(SEARCH_PARAMS.map((name) => [name, values.get(name)]));
  const wanted = query(chosen);
  const listing = [wanted, query({ columns: values.get("columns") })].filter(Boolean).join("&");
  const search = useDebounced(listing);
  const columns = parseColumns(new URLSearchParams(search).get("columns"));
  const { key_format, value_format, committed } = chosen;
  const formats = query({ key_format, value_format, committed });
  const [again, setAgain] = useState<KafkaRecord>();
  const isLive = values.has("live") && !values.has("from") && !values.has("to");
  const isFiltered = values.has("filter") || values.has("where");
  const opened = useOpenRecord();
  const path = url`/api/topics/${topic.name}`;
  const source = useRecords(path, search, isLive && search === listing);
  const hasSelection = isFiltered || RANGE_PARAMS.some((name) => values.has(name));
  const undecoded = source.records.find(({ value }) => value?.problem)?.value?.problem;
  // Only a phone folds the options, and at first only if none is set.
  const [showsOptions, setShowsOptions] = useState(() => OPTION_PARAMS.some((name) => values.has(name)));

  const produceAgain = (record: KafkaRecord) => {
    opened.close();
    setAgain(record);
  };
  const toggleLive = () => {
    setQuery(isLive ? { live: "" } : { live: "true", from: "", at: "", to: "", until: "" });
    if (!isLive) source.reload();
  };
  return (
    <>
      {source.error && <Notice>{source.error.message}</Notice>}
      {source.unavailable.length > 0 && <Notice tone="warn">{leftOut(source.unavailable)}</Notice>}
      {source.endsAtOpenTransaction && !isLive && (
        <Notice tone="plain">An open transaction hides newer records. “Include uncommitted” shows them.</Notice>
      )}
      <FilterNotices report={source.report} />
      {undecoded && !source.report?.unevaluated && (
        <Notice tone="plain">Some values are shown as bytes. {undecoded}</Notice>
      )}
      <Card>
        <div className="toolbar record-filters">
          <Search label="Find text" value={values.get("filter") ?? ""} onChange={(filter) => setQuery({ filter })} />
          <Condition />
          <div className="actions">
            <button aria-pressed={isLive} onClick={toggleLive}>
              <Icon name={isLive ? "pause" : "play"} /> Live tail
            </button>
            <button onClick={source.reload}>
              <Icon name="refresh" /> Refresh
            </button>
            <button className="more" aria-expanded={showsOptions} onClick={() => setShowsOptions(!showsOptions)}>
              Options
            </button>
          </div>
        </div>
        <div className={`toolbar options record-options ${showsOptions ? "" : "folded"}`}>
          <Position topic={topic} />
          <div className="actions">
            <DialogButton
              reads
              dialog={(close) => (
                <ChooseColumns
                  path={path}
                  formats={formats}
                  records={source.records}
                  columns={columns}
                  onClose={close}
                />
              )}
            >
              Columns
            </DialogButton>
            <DialogButton reads dialog={(close) => <Export path={path} search={wanted} onClose={close} />}>
              Export
            </DialogButton>
            <DialogButton dialog={(close) => <Copy topic={topic} path={path} search={wanted} onClose={close} />}>
              Copy to
            </DialogButton>
            {!topic.internal && (
              <DialogButton dialog={(close) => <Import topic={topic} onClose={close} />}>Import</DialogButton>
            )}
          </div>
        </div>
        {source.isLoading && isFiltered && !isLive && <Progress source={source} />}
        {source.records.length > 0 ? (
          <RecordTable
            records={source.records}
            columns={columns}
            isPartial={source.hasMore || isLive || source.records.length >= RECORDS_MAX}
            onOpen={opened.open}
          />
        ) : source.isLoading ? (
          <div className="loading" role="status" aria-label="Loading" />
        ) : (
          !source.error && <Empty title={emptyTitle(source, isLive, hasSelection)} icon="layers" />
        )}
        <footer className="pager">
          <span>
            {isLive && (source.error ? <Badge tone="warn">interrupted</Badge> : <Badge tone="good">live</Badge>)}{" "}
            {source.tail && plural(source.records.length, "record")}
            {source.tail && isFiltered && !isLive && `, ${count(source.scanned)} searched`}
            {source.skipped > 0 && `, ${count(source.skipped)} more arrived too fast to show`}
          </span>
          {source.hasMore && !isLive && (source.tail || (!source.isLoading && !source.error)) && (
            <button onClick={source.loadMore} aria-busy={source.isLoading}>
              {isFiltered ? "Search further" : "Load more"}
            </button>
          )}
        </footer>
      </Card>
      {opened.id && !again && (
        <RecordDetails
          topic={topic.name}
          id={opened.id}
          formats={formats}
          onAgain={topic.internal ? undefined : produceAgain}
          onClose={opened.close}
        />
      )}
      {again && <ProduceAgain topic={topic} original={again} onClose={() => setAgain(undefined)} />}
    </>
  );
}
