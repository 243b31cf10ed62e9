// What writes, reads or needs a topic, and the confirmation before it or its records are deleted.
import { ReactNode } from "react";
import { api, confirmed, url, useResource, useSession } from "../api";
import { Confirm, Modal } from "../components/dialog";
import { ownerName } from "../components/owner";
import { Notice } from "../components/page";
import { count, printable } from "../format";
import { href, Link } from "../router";

export interface Use {
  kind: string;
  name: string | null;
  hidden: boolean;
  role: "writes" | "reads" | "needs";
  purpose: string | null;
  owner: string | null;
  state: string | null;
  trouble: { condition: string; reason: string; remedy: string } | null;
}

export interface UseMap {
  verdict: "unused" | "in use" | "unknown";
  owners: string[];
  owner_reason: string | null;
  uses: Use[];
  unknown: { source: string; text: string }[];
  /** The other topics that a writer reads, or that a reader writes: the first few, and how many there are. */
  neighbours: (Pick<Use, "kind" | "name" | "role"> & { topics: string[]; count: number })[];
}

export const useUses = (topic: string) => useResource<UseMap>(url`/api/topics/${topic}/uses`, 5000);
export const keyOfUse = ({ kind, name, role, purpose }: Use, index: number) =>
  JSON.stringify([kind, name || index, role, purpose]);

function pathOf(kind: string, name: string, services: Record<string, boolean>): string | false | undefined {
  return {
    producer: href`/clients?search=${name}`,
    connector: services.connect && href`/connectors/${name}`,
    mirror: services.connect && href`/mirrors/${name}`,
    query: services.sql && href`/sql/queries/${name}`,
    stream: services.sql && href`/sql/sources/${name}`,
    table: services.sql && href`/sql/sources/${name}`,
    schema: services.registry && href`/schemas/${name}`,
    "consumer group": href`/groups/${name}`,
    "share group": href`/share-groups/${name}`,
    "streams group": href`/streams-groups/${name}`,
  }[kind];
}

export function UseName({ use: { kind, name, hidden } }: { use: Use }) {
  const { services } = useSession();
  if (hidden) return <i className="muted">that you may not see</i>;
  if (kind === "producer" && !name) return <i className="muted">of unknown name</i>;
  const path = pathOf(kind, name ?? "", services);
  return path ? <Link to={path}>{printable(name || "(empty id)")}</Link> : <b>{name}</b>;
}

export function Unknowns({ map }: { map: UseMap }) {
  return (
    <>
      {map.unknown.map(({ text }) => (
        <Notice key={text} tone="warn">
          <strong>This list may be incomplete.</strong> {text}.
        </Notice>
      ))}
    </>
  );
}

const LISTED_USES = 12;

function UseList({ map }: { map: UseMap }) {
  if (!map.uses.length)
    return map.unknown.length ? null : <p className="muted">No producer, group, connector, query or schema uses it.</p>;
  // Groups can be many, and must not push a schema or a stream off the list.
  const uses = [...map.uses].sort((a, b) => Number(a.kind.endsWith("group")) - Number(b.kind.endsWith("group")));
  const more = map.uses.length - LISTED_USES;
  return (
    <Notice tone={map.verdict === "in use" ? "bad" : "plain"}>
      <strong>
        {map.verdict === "in use" ? "This topic is in use." : "These objects refer to the topic and are not deleted."}
      </strong>
      <ul className="uses">
        {uses.slice(0, LISTED_USES).map((use, i) => (
          <li key={keyOfUse(use, i)}>
            {use.hidden ? "A" : "The"} {use.kind} <UseName use={use} /> {use.role} it
            {use.purpose && ` (${use.purpose})`}
            {use.owner && `, and is owned by ${ownerName(use.owner)}`}.
          </li>
        ))}
        {more > 0 && <li>The Activity tab lists {count(more)} more.</li>}
      </ul>
    </Notice>
  );
}

interface DeletionProps {
  topic: string;
  /** Only the records are deleted. */
  purges?: boolean;
  /** Takes a DELETE. */
  path: string;
  title: string;
  action: string;
  done: string;
  onDeleted: () => void;
  onClose: () => void;
  children: ReactNode;
}

interface Deletion {
  purge_refusal: string | null;
  /** Null if the user may not read the brokers' settings. */
  auto_create: boolean | null;
}

function RecreationHint({ isCertain }: { isCertain: boolean }) {
  return (
    <Notice tone="warn">
      Stop the topic's clients first. {isCertain ? "Because" : "If"} the brokers have{" "}
      <code>auto.create.topics.enable</code>, a producer or consumer that may create the topic brings it back, empty and
      with default settings.
    </Notice>
  );
}

/** The server checks again, unless the user has been shown that the topic is or may be in use. */
export function ConfirmDeletion({ topic, purges, path, action, onDeleted, ...rest }: DeletionProps) {
  const { data, error } = useUses(topic);
  const deletion = useResource<Deletion>(url`/api/topics/${topic}/deletion`);
  const autoCreate = deletion.data?.auto_create;
  const refusal = purges && deletion.data?.purge_refusal;
  const isDoubtful = data ? data.verdict !== "unused" : !!error;
  const isChecking = (!data && !error) || (!deletion.data && !deletion.error);
  if (refusal)
    return (
      <Modal title="This topic cannot be purged" onClose={rest.onClose}>
        <div className="body">
          <Notice>{refusal}</Notice>
        </div>
      </Modal>
    );
  return (
    <Confirm
      {...rest}
      action={isDoubtful ? `${action} anyway` : action}
      typed={topic}
      disabled={isChecking}
      onSubmit={() => api("DELETE", isDoubtful ? confirmed(path) : path).then(onDeleted)}
      details={
        <>
          {data ? (
            <>
              <UseList map={data} />
              <Unknowns map={data} />
            </>
          ) : error ? (
            <Notice tone="warn">
              <strong>Could not determine what uses this topic.</strong> {error.message}
            </Notice>
          ) : (
            <p className="muted" role="status">
              Checking what uses this topic…
            </p>
          )}
          {!purges && !isChecking && autoCreate !== false && <RecreationHint isCertain={!!autoCreate} />}
        </>
      }
    />
  );
}
