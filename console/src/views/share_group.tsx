import { url, useResource } from "../api";
import { Notice, Stats } from "../components/page";
import { count, UNKNOWN } from "../format";
import { Params } from "../router";
import { GroupPage, listed, Member, Members } from "./group_parts";
import { GROUP_REFRESH_MS } from "./groups";
import { GroupLag, LagNotes, lagStats, Offsets, TopicLink } from "./lag";
import { LagHistory } from "./lag_history";

interface Details {
  state: string;
  assignor: string;
  coordinator: number;
  members: (Member & { assignment: string[] })[];
  lag: GroupLag;
  dead_letters: { topic: string; problem: string | null } | null;
}

export function ShareGroup({ params: { id } }: { params: Params }) {
  const resource = useResource<Details>(url`/api/share-group?id=${id}`, GROUP_REFRESH_MS);
  return (
    <GroupPage id={id} kind="Share group" resource={resource} consequence="loses its acknowledgements.">
      {(group) => (
        <>
          {group.dead_letters && (
            <Notice tone={group.dead_letters.problem ? "warn" : "info"}>
              Dead-letter topic: <TopicLink name={group.dead_letters.topic} />.{" "}
              {group.dead_letters.problem && `Cannot write to the dead-letter topic: ${group.dead_letters.problem}.`}
            </Notice>
          )}
          <Stats
            items={[
              ...lagStats(group.lag),
              ["Members", count(group.members.length)],
              ["Partitions", count(group.lag.partitions.length)],
              ["Assignor", group.assignor || UNKNOWN],
              ["Coordinator", `Broker ${group.coordinator}`],
            ]}
          />
          <LagNotes lag={group.lag} />
          <LagHistory id={id} />
          <Offsets
            lag={group.lag}
            offsetTitle="Start offset"
            owners={{ title: "Members", kind: "number", value: (row) => row.members.length }}
          />
          <Members
            rows={group.members}
            lag={group.lag}
            sharesPartitions
            more={[{ title: "Assignment", kind: "wrap", cell: (member) => listed(member.assignment) }]}
          />
        </>
      )}
    </GroupPage>
  );
}
