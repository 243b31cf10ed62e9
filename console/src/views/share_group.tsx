import { url, useResource } from "../api";
import { Notice, Stats } from "../components/page";
import { count, UNKNOWN } from "../format";
import { Params } from "../router";
import { GroupPage, knownLag, listed, Member, Members, Position, Positions, TopicLink } from "./group_parts";
import { LagHistory } from "./lag_history";

interface Details {
  state: string;
  assignor: string;
  coordinator: number;
  members: (Member & { assignment: string[] })[];
  offsets: (Position & { members: number })[];
  dead_letters: { topic: string; problem: string | null } | null;
}

export function ShareGroup({ params: { id } }: { params: Params }) {
  const resource = useResource<Details>(url`/api/share-group?id=${id}`, 2000);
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
              ["Total lag", knownLag(group.offsets)],
              ["Members", count(group.members.length)],
              ["Partitions", count(group.offsets.length)],
              ["Assignor", group.assignor || UNKNOWN],
              ["Coordinator", `Broker ${group.coordinator}`],
            ]}
          />
          <LagHistory id={id} />
          <Positions
            rows={group.offsets}
            offsetTitle="Start offset"
            more={[{ title: "Members", kind: "number", value: (row) => row.members }]}
          />
          <Members
            rows={group.members}
            more={[{ title: "Assignment", kind: "wrap", cell: (member) => listed(member.assignment) }]}
          />
        </>
      )}
    </GroupPage>
  );
}
