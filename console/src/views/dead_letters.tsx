// The dead letters of share groups: the groups of a topic, and the origin of a record.
import { Fragment } from "react";
import { url, useResource } from "../api";
import { Notice, Unread } from "../components/page";
import { plural } from "../format";
import { href, Link } from "../router";
import { KafkaRecord } from "./record_source";

const GroupLink = ({ id }: { id: string }) => <Link to={href`/share-groups/${id}`}>{id}</Link>;

export function DeadLetterGroups({ topic }: { topic: string }) {
  const resource = useResource<{ enabled: boolean; groups: string[] }>(url`/api/topics/${topic}/dead-letter-groups`);
  const { data, error } = resource;
  if (!data && error?.status !== 403 && error?.status !== 501)
    return <Unread what="Its use for dead letters" resource={resource} />;
  if (!data?.enabled) return null;
  return (
    <Notice tone="info">
      This is a dead-letter topic for share groups
      {data.groups.map((id, index) => (
        <Fragment key={id}>
          {index ? ", " : ": "}
          <GroupLink id={id} />
        </Fragment>
      ))}
      .
    </Notice>
  );
}

/** Null for a record that is no dead letter. */
export function deadLetterOf(record: KafkaRecord) {
  const [topic, partition, offset, group, deliveries, message] = [
    "topic",
    "partition",
    "offset",
    "group",
    "delivery.count",
    "message",
  ].map((name) => record.headers.filter(({ key }) => key === `__dlq.errors.${name}`).at(-1)?.value?.text);
  return topic && partition && offset && group ? { topic, partition, offset, group, deliveries, message } : null;
}

export function DeadLetterOrigin({ record }: { record: KafkaRecord }) {
  const letter = deadLetterOf(record);
  if (!letter) return null;
  const { topic, partition, offset, group, deliveries, message } = letter;
  return (
    <Notice tone="info">
      A dead letter of <GroupLink id={group} /> for{" "}
      <Link to={href`/topics/${topic}?record=${`${partition}-${offset}`}`}>
        {topic}-{partition}, offset {offset}
      </Link>
      {deliveries && `, after ${plural(Number(deliveries), "delivery attempt")}`}. {message}
    </Notice>
  );
}
