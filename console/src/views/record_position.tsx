// The range, the partition and the formats of the listed records.
import { useState } from "react";
import { Checkbox, Input, Option, Select } from "../components/form";
import { localTime } from "../format";
import { setQuery, useParam } from "../router";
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

/** The offset or the time of the query parameter `name`. Text that is neither yet, such as half a year, only stays in the field. */
function Place({ kind, name, labels }: { kind: string; name: string; labels: [offset: string, time: string] }) {
  const [place] = useParam(name, "0");
  const [draft, setDraft] = useState<string>();
  if (kind !== "offset" && kind !== "time") return null;
  const isTime = kind === "time";
  const edit = (text: string) => {
    setDraft(text);
    const number = isTime ? new Date(text).getTime() : Number(text);
    if (text && Number.isSafeInteger(number) && number >= 0) setQuery({ [name]: String(number) });
  };
  const field = { onChange: edit, onBlur: () => setDraft(undefined) };
  if (!isTime) return <Input label={labels[0]} type="number" min={0} value={draft ?? place} {...field} />;
  return (
    <Input
      label={labels[1]}
      type="datetime-local"
      step={1}
      max="9999-12-31T23:59:59"
      value={draft ?? localTime(Number(place))}
      {...field}
    />
  );
}

export function Position({ topic }: { topic: TopicSummary }) {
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
      <Place key={`from ${from}`} kind={from} name="at" labels={["Offset", "Time"]} />
      <Select label="End" value={to} onChange={endAt} options={ENDS} />
      <Place key={`to ${to}`} kind={to} name="until" labels={["Last offset", "Before"]} />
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
