// The record browser.
import { useState } from "react";
import { query, url, useDebounced } from "../api";
import { DialogButton } from "../components/dialog";
import { Checkbox, Input, Option, Search, Select } from "../components/form";
import { Icon } from "../components/icon";
import { Badge, Card, Empty, Meter, Notice } from "../components/page";
import { count, localTime, plural } from "../format";
import { setQuery, useParam, useQuery } from "../router";
import { ProduceAgain } from "./produce";
import { RecordDetails } from "./record";
import { ChooseColumns, parseColumns } from "./record_columns";
import { Condition, FilterNotices } from "./record_filter";
import { KafkaRecord, RECORDS_MAX, useRecords } from "./record_source";
import { RecordTable } from "./record_table";
import { Copy, Export, Import } from "./record_transfer";
import { partitionOptions, TopicSummary } from "./topics";

const FORMATS: Option[] = [
  ["auto", "Auto"],
  ["text", "Text"],
  ["hex", "Hex"],
  ["integer", "Integer"],
  ["double", "Double"],
  ["msgpack", "MessagePack"],
  ["protobuf", "Protobuf"],
];
const STARTS: Option[] = [
  ["newest", "Newest"],
  ["oldest", "Oldest"],
  ["offset", "Offset"],
  ["time", "Time"],
];
const ENDS: Option[] = [
  ["", "None"],
  ["offset", "Offset"],
  ["time", "Time"],
];
const RANGE_PARAMS = ["from", "at", "to", "until", "partition", "committed"];
const OPTION_PARAMS = [...RANGE_PARAMS, "key_format", "value_format"];
const SEARCH_PARAMS = [...OPTION_PARAMS, "filter", "where"];

type Source = ReturnType<typeof useRecords>;

function leftOut(partitions: number[]): string {
  if (partitions.length === 1) return `Partition ${partitions[0]} has no leader, so its records are left out.`;
  return `Partitions ${partitions.slice(0, -1).join(", ")} and ${partitions[partitions.length - 1]} have no leader, so their records are left out.`;
}

function emptyTitle(source: Source, isLive: boolean, hasSelection: boolean): string {
  if (isLive) return "Waiting for records";
  if (source.hasMore) return "No match so far";
  if (source.unavailable.length > 0 || source.endsAtOpenTransaction) return "No records to show";
  return hasSelection ? "No record matches" : "This topic is empty";
}

function Progress({ source: { scanned, total, stop } }: { source: Source }) {
  return (
    <div className="scan" role="status">
      <span>{total ? `Searched ${count(scanned)} of ${count(total)}` : "Searching"}</span>
      <Meter share={total ? scanned / total : 0} />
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
  const [opened, setOpened] = useParam("record");
  const path = url`/api/topics/${topic.name}`;
  const source = useRecords(path, search, isLive && search === listing);
  const hasSelection = isFiltered || RANGE_PARAMS.some((name) => values.has(name));
  // Only a phone folds the options, and at first only if none is set.
  const [showsOptions, setShowsOptions] = useState(() => OPTION_PARAMS.some((name) => values.has(name)));

  const produceAgain = (record: KafkaRecord) => {
    setOpened("");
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
            onOpen={setOpened}
          />
        ) : source.isLoading ? (
          <div className="loading" role="status" aria-label="Loading" />
        ) : (
          !source.error && <Empty title={emptyTitle(source, isLive, hasSelection)} icon="layers" />
        )}
        <footer className="pager">
          <span>
            {isLive && <Badge tone="good">live</Badge>} {source.tail && plural(source.records.length, "record")}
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
      {opened && (
        <RecordDetails
          topic={topic.name}
          id={opened}
          formats={formats}
          onAgain={topic.internal ? undefined : produceAgain}
          onClose={() => setOpened("")}
        />
      )}
      {again && <ProduceAgain topic={topic} original={again} onClose={() => setAgain(undefined)} />}
    </>
  );
}

/** The offset or the time of the query parameter `name`. */
function Place({ kind, name, labels }: { kind: string; name: string; labels: [offset: string, time: string] }) {
  const [place] = useParam(name, "0");
  if (kind === "offset")
    return (
      <Input
        label={labels[0]}
        type="number"
        min={0}
        value={place}
        onChange={(text) => setQuery({ [name]: String(Number(text)) })}
      />
    );
  if (kind !== "time") return null;
  return (
    <Input
      label={labels[1]}
      type="datetime-local"
      step={1}
      value={localTime(Number(place))}
      onChange={(text) => text && setQuery({ [name]: String(Math.max(0, new Date(text).getTime())) })}
    />
  );
}

function Position({ topic }: { topic: TopicSummary }) {
  const [from] = useParam("from", "newest");
  const [at] = useParam("at", "0");
  const [to] = useParam("to");
  const [partition, setPartition] = useParam("partition");
  const [keyFormat, setKeyFormat] = useParam("key_format", "auto");
  const [valueFormat, setValueFormat] = useParam("value_format", "auto");
  const [committed, setCommitted] = useParam("committed");
  const startFrom = (start: string) => {
    const lastHour = Math.floor(Date.now() / 1000) * 1000 - 3_600_000;
    setQuery({
      from: start === "newest" ? "" : start,
      at: { offset: "0", time: String(lastHour) }[start] ?? "",
      live: "",
    });
  };
  const endAt = (end: string) => {
    const now = Math.ceil(Date.now() / 1000) * 1000;
    setQuery({ to: end, until: { offset: from === "offset" ? at : "0", time: String(now) }[end] ?? "", live: "" });
  };
  return (
    <>
      <Select label="Start" value={from} onChange={startFrom} options={STARTS} />
      <Place kind={from} name="at" labels={["Offset", "Time"]} />
      <Select label="End" value={to} onChange={endAt} options={ENDS} />
      <Place kind={to} name="until" labels={["Last offset", "Before"]} />
      <Select label="Partition" value={partition} onChange={setPartition} options={partitionOptions(topic, "All")} />
      <Select label="Key as" value={keyFormat} onChange={setKeyFormat} options={FORMATS} />
      <Select label="Value as" value={valueFormat} onChange={setValueFormat} options={FORMATS} />
      <Checkbox
        label="Include uncommitted"
        value={committed === "false"}
        onChange={(isSet) => setCommitted(isSet ? "false" : "")}
      />
    </>
  );
}
