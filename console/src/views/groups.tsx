import { query, useDebounced, useResource } from "../api";
import { Search } from "../components/form";
import { Badge, Card, Empty, Loaded, Notice, Page, Unread } from "../components/page";
import { Table } from "../components/table";
import { includes, plural, UNKNOWN } from "../format";
import { href, Link, useParam } from "../router";
import { atLeast, LagMeter } from "./lag";

/** Of a group's page. Each refresh fetches the oldest unread records. */
export const GROUP_REFRESH_MS = 5000;

interface GroupSummary {
  id: string;
  type: string;
  protocol: string;
  state: string;
}

/** `unread` and `complete` are missing if `lag` is all that is left to read. */
export interface TopicLag {
  name: string;
  lag: number | null;
  unread?: number;
  complete?: boolean;
}

export const unreadOf = ({ unread, lag }: TopicLag) => unread ?? lag ?? 0;
export const areComplete = (topics: TopicLag[]) => topics.every(({ complete }) => complete !== false);

export interface Lags {
  groups: { id: string; topics: TopicLag[] }[];
  complete: boolean;
  /** The groups that are left out because their coordinator did not answer. */
  unanswered: number;
}

export function groupPath({ id, type }: { id: string; type: string }) {
  if (type.toLowerCase() === "share") return href`/share-groups/${id}`;
  return type.toLowerCase() === "streams" ? href`/streams-groups/${id}` : href`/groups/${id}`;
}

export function GroupState({ state }: { state: string }) {
  const words = state.replace(/\B[A-Z]/g, " $&").toLowerCase();
  return <Badge tone={state === "Stable" ? "good" : state === "Empty" ? "plain" : "warn"}>{words || "unknown"}</Badge>;
}

export function Groups() {
  return (
    <Page title="Consumer groups">
      <GroupTable />
    </Page>
  );
}

/** With `topic`: the groups that have offsets or an assignment in it, and their lag on it. */
export function GroupTable({ topic }: { topic?: string }) {
  const [search, setSearch] = useParam("q");
  const groups = useResource<GroupSummary[]>("/api/groups", 5000);
  const lags = useResource<Lags>(`/api/group-lags?${query({ search: useDebounced(search.trim()) })}`, 5000, {
    keep: true,
  });
  const topicsOf = new Map(
    lags.data?.groups.map(({ id, topics }) => [id, topics.filter(({ name }) => !topic || name === topic)]),
  );
  const rows = (groups.data ?? [])
    .filter(({ id }) => includes(id, search) && (!topic || topicsOf.get(id)?.length))
    .map((group) => {
      const topics = topicsOf.get(group.id) ?? [];
      return {
        ...group,
        topics: topics.map(({ name }) => name).join(", "),
        lag: lags.error || !topics.length ? null : topics.reduce((sum, each) => sum + unreadOf(each), 0),
        isComplete: areComplete(topics),
      };
    });
  const unanswered = lags.data?.unanswered ?? 0;
  const mayLackGroups = !!topic && (unanswered > 0 || lags.data?.complete === false);
  const highest = rows.reduce((most, { lag }) => Math.max(most, lag ?? 0), 0);
  return (
    <Loaded<unknown> resource={topic && groups.data ? lags : groups}>
      {() => (
        <>
          {topic ? (
            <Unread what="The list of groups" resource={groups} />
          ) : (
            !groups.error && <Unread what="The lag" resource={{ ...lags, data: undefined }} />
          )}
          {unanswered > 0 && (
            <Notice tone="warn">
              The topics and the lag of {plural(unanswered, "group")} are unknown, because no coordinator responded.
            </Notice>
          )}
          <Card>
            <div className="toolbar">
              <Search label="Filter groups" value={search} onChange={setSearch} />
              {lags.data?.complete === false && (
                <span className="muted">Lag is loaded for the first 500 groups. Filter to see others.</span>
              )}
              <span className="total">{plural(rows.length, "group")}</span>
            </div>
            <Table
              rows={rows}
              rowKey={(group) => group.id}
              empty={
                <Empty
                  title={
                    mayLackGroups
                      ? "Not all groups could be checked"
                      : search
                        ? "No group matches"
                        : "No consumer groups"
                  }
                  icon="group"
                >
                  {!search && !mayLackGroups && "Groups that you may describe appear here."}
                </Empty>
              }
              columns={[
                {
                  title: "Group",
                  value: ({ id }) => id,
                  cell: ({ id, type }) => (
                    <Link to={groupPath({ id, type })} title={id}>
                      {id || "(empty id)"}
                    </Link>
                  ),
                },
                { title: "State", value: (group) => group.state, cell: (group) => <GroupState state={group.state} /> },
                {
                  title: "Type",
                  value: ({ type, protocol }) =>
                    type.toLowerCase() +
                    (["", "consumer", type.toLowerCase()].includes(protocol) ? "" : ` (${protocol})`),
                },
                { title: "Topics", kind: "wide", value: (group) => group.topics },
                {
                  title: "Lag",
                  kind: "number",
                  value: (group) => group.lag,
                  cell: ({ lag, isComplete }) => (
                    <>
                      {lag === null ? UNKNOWN : atLeast(lag, isComplete)} <LagMeter lag={lag} highest={highest} />
                    </>
                  ),
                },
              ]}
            />
          </Card>
        </>
      )}
    </Loaded>
  );
}
