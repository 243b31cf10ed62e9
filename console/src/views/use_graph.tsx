// A topic between what writes and what reads it. The lines are borders in activity.css, so every name is plain text.
import { useState } from "react";
import { ownerName } from "../components/owner";
import { Badge, Card, Notice } from "../components/page";
import { count } from "../format";
import { href, Link } from "../router";
import { keyOfUse, Unknowns, Use, UseMap, UseName } from "./topic_uses";

const FIRST_USES = 8;
const HEALTHY_STATES = ["running", "stable", "mirroring"];

function UseNode({ use }: { use: Use }) {
  const { kind, purpose, state, trouble, owner } = use;
  return (
    <div className={trouble ? "node troubled" : "node"}>
      <div className="kind">
        <small>{purpose ? `${kind} · ${purpose}` : kind}</small>
        {trouble ? (
          <Badge tone="bad">{trouble.condition}</Badge>
        ) : (
          state && <Badge tone={HEALTHY_STATES.includes(state) ? "good" : "plain"}>{state}</Badge>
        )}
      </div>
      <UseName use={use} />
      {owner && <small>owned by {ownerName(owner)}</small>}
    </div>
  );
}

function Neighbours({ map, use }: { map: UseMap; use: Use }) {
  const found = map.neighbours.find(
    ({ kind, name, role }) => kind === use.kind && name === use.name && role === use.role,
  );
  if (!found?.count) return null;
  return (
    <div className="neighbours">
      {found.topics.map((name) => (
        <Link key={name} to={href`/topics/${name}/activity`} title={name}>
          {name}
        </Link>
      ))}
      {found.count > found.topics.length && <small>and {count(found.count - found.topics.length)} more</small>}
    </div>
  );
}

/** `none` is shown if nothing is known to have the role. */
function Side({ map, role, title, none }: { map: UseMap; role: Use["role"]; title: string; none?: string }) {
  const [showsAll, setShowsAll] = useState(false);
  const uses = map.uses.filter((use) => use.role === role);
  // A registry knows no writers or readers.
  const isUnknown = role !== "needs" && map.unknown.some(({ source }) => source !== "registry");
  if (!uses.length && !none) return null;
  return (
    <section className={role} aria-label={title}>
      <h3>{title}</h3>
      <ul>
        {uses.slice(0, showsAll ? undefined : FIRST_USES).map((use, i) => (
          <li key={keyOfUse(use, i)}>
            <UseNode use={use} />
            <Neighbours map={map} use={use} />
          </li>
        ))}
        {!showsAll && uses.length > FIRST_USES && (
          <li>
            <div className="node absent">
              <button className="link" onClick={() => setShowsAll(true)}>
                Show {count(uses.length - FIRST_USES)} more
              </button>
            </div>
          </li>
        )}
        {(isUnknown || !uses.length) && (
          <li>
            <div className={isUnknown ? "node absent unknown" : "node absent"}>{isUnknown ? "Unknown" : none}</div>
          </li>
        )}
      </ul>
    </section>
  );
}

export function UseGraph({ topic, map }: { topic: string; map: UseMap }) {
  const troubled = new Map(map.uses.filter((use) => use.trouble).map((use) => [`${use.kind} ${use.name}`, use]));
  return (
    <>
      {[...troubled].slice(0, FIRST_USES).map(([key, use]) => (
        <Notice key={key} tone="warn">
          <strong>
            The {use.kind} <UseName use={use} /> {use.trouble?.condition === "failed" ? "has" : "is"}{" "}
            {use.trouble?.condition}.
          </strong>
          <div>{use.trouble?.reason}</div>
          <div>{use.trouble?.remedy}</div>
        </Notice>
      ))}
      <Unknowns map={map} />
      <Card title="What uses this topic">
        <div className="use-graph" role="group" aria-label="Uses">
          <Side map={map} role="writes" title="Written by" none="No producer, connector, query or mirror" />
          <div className="centre">
            <div className="node topic">
              <b>{topic}</b>
              <small title={map.owner_reason ?? undefined}>
                {map.owners.length ? `owned by ${map.owners.map(ownerName).join(", ")}` : "no known owner"}
              </small>
            </div>
          </div>
          <Side map={map} role="reads" title="Read by" none="No group, connector or query" />
          <Side map={map} role="needs" title="Needed by" />
        </div>
        <footer className="pager">
          <span>
            Producers are listed for a minute after their last write. Consumers without a group are not listed.
          </span>
        </footer>
      </Card>
    </>
  );
}
