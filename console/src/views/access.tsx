// Who may use a resource, and by which rule.
import { query, useDebounced, useResource } from "../api";
import { Input, Select } from "../components/form";
import { Badge, Card, Empty, Loaded, Notice, Page, Tone } from "../components/page";
import { Table } from "../components/table";
import { setQuery, useParam } from "../router";
import { label, labelled, OPERATIONS } from "./acls";

type Verdict = Record<"principal" | "host" | "operation" | "answer" | "reason", string>;
interface Explanation {
  verdicts: Verdict[];
  notes: string[];
}

const TONES: Record<string, Tone> = { allowed: "good", denied: "bad", unknown: "warn" };

export function Access() {
  const [resource] = useParam("resource", "TOPIC");
  const [name, setName] = useParam("name");
  const [operation, setOperation] = useParam("operation");
  const [user, setUser] = useParam("user");
  const [groups, setGroups] = useParam("groups");
  const [host, setHost] = useParam("host");
  const isCluster = resource === "CLUSTER";
  const question = {
    resource,
    name: isCluster ? "kafka-cluster" : name.trim(),
    operation,
    user: user.trim(),
    groups: user.trim() && groups,
    host: host.trim(),
  };
  const path = useDebounced(question.name && `/api/acls/explanation?${query(question)}`, 400);
  const explanation = useResource<Explanation>(path || null);
  const operations = (OPERATIONS[resource] ?? []).filter((one) => one !== "ALL");
  return (
    <Page title="Access" subtitle="The users who may access a resource, and the rules that allow it.">
      <Card>
        <form className="body" onSubmit={(event) => event.preventDefault()}>
          <div className="row three">
            <Select
              label="Resource"
              options={labelled(Object.keys(OPERATIONS))}
              value={resource}
              onChange={(value) => setQuery({ resource: value, operation: "" })}
            />
            <Input label="Name" disabled={isCluster} value={isCluster ? question.name : name} onChange={setName} />
            <Select
              label="Operation"
              options={[["", "Each"], ...labelled(operations)]}
              value={operation}
              onChange={setOperation}
            />
          </div>
          <div className="row three">
            <Input label="User" placeholder="Everybody" value={user} onChange={setUser} />
            <Input
              label="Groups"
              placeholder="From the directory"
              disabled={!user}
              value={groups}
              onChange={setGroups}
            />
            <Input label="Host" placeholder="Any" value={host} onChange={setHost} />
          </div>
        </form>
      </Card>
      {path && <Loaded resource={explanation}>{(data) => <Verdicts {...data} />}</Loaded>}
    </Page>
  );
}

function Verdicts({ verdicts, notes }: Explanation) {
  return (
    <>
      {notes.map((note) => (
        <Notice key={note} tone="info">
          {note}
        </Notice>
      ))}
      <Card>
        <Table
          rows={verdicts}
          rowKey={(verdict) => JSON.stringify(verdict)}
          empty={<Empty title="No rule allows access to any user" icon="shield" />}
          columns={[
            { title: "Principal", value: (verdict) => verdict.principal },
            { title: "Host", value: (verdict) => verdict.host },
            { title: "Operation", value: (verdict) => label(verdict.operation) },
            {
              title: "Answer",
              value: (verdict) => verdict.answer,
              cell: (verdict) => <Badge tone={TONES[verdict.answer]}>{verdict.answer}</Badge>,
            },
            { title: "Reason", kind: "wide", value: (verdict) => verdict.reason },
          ]}
        />
      </Card>
    </>
  );
}
