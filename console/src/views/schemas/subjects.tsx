import { useMemo } from "react";
import { useResource } from "../../api";
import { DialogButton } from "../../components/dialog";
import { Checkbox, Search } from "../../components/form";
import { Icon } from "../../components/icon";
import { Badge, Card, Empty, Loaded, Page, Unknown } from "../../components/page";
import { Table } from "../../components/table";
import { includes, plural, UNKNOWN } from "../../format";
import { href, Link, useParam } from "../../router";
import { Level, LevelButton } from "./level";
import { Register } from "./register";
import { formatOf, FORMATS, registry, Version, versionPath } from "./registry";

const ALL_CONTEXTS = registry("/subjects?subjectPrefix=:*:");

export function Subjects() {
  const [search, setSearch] = useParam("q");
  const [deleted, setDeleted] = useParam("deleted");
  const subjects = useResource<string[]>(ALL_CONTEXTS + (deleted && "&deletedOnly=true"), 10_000, { keep: true });
  const rows = useMemo(() => subjects.data?.filter((name) => includes(name, search)) ?? [], [subjects.data, search]);
  return (
    <Page
      title="Schemas"
      actions={
        <>
          <LevelButton />
          <DialogButton className="primary" dialog={(close) => <Register onClose={close} />}>
            <Icon name="plus" /> Register schema
          </DialogButton>
        </>
      }
    >
      <Loaded resource={subjects}>
        {() => (
          <Card>
            <div className="toolbar">
              <Search label="Filter subjects" value={search} onChange={setSearch} />
              <Checkbox
                label="Only deleted subjects"
                value={!!deleted}
                onChange={(isSet) => setDeleted(isSet ? "true" : "")}
              />
              <span className="total">{plural(rows.length, "subject")}</span>
            </div>
            <Table
              rows={rows}
              rowKey={(name) => name}
              pageSize={25} // each row makes two requests
              empty={
                search || deleted ? (
                  <Empty title="No subject matches" icon="search" />
                ) : (
                  <Empty title="No schemas" icon="schema">
                    The subject <code>orders-value</code> would describe the values of the topic <code>orders</code>.
                  </Empty>
                )
              }
              columns={[
                {
                  title: "Subject",
                  kind: "wide",
                  value: (name) => name,
                  cell: (name) => (
                    <Link to={href`/schemas/${name}`} title={name}>
                      {name}
                    </Link>
                  ),
                },
                {
                  title: "Latest version",
                  cell: (name) => (deleted ? <Badge tone="warn">Deleted</Badge> : <Latest subject={name} />),
                },
                { title: "Compatibility", cell: (name) => (deleted ? UNKNOWN : <Level subject={name} />) },
              ]}
            />
          </Card>
        )}
      </Loaded>
    </Page>
  );
}

function Latest({ subject }: { subject: string }) {
  const { data, error } = useResource<Version>(versionPath(subject, "latest"));
  if (!data) return error ? <Unknown error={error} /> : <>{UNKNOWN}</>;
  return (
    <span className="actions single-line">
      Version {data.version} <Badge>{FORMATS[formatOf(data)]}</Badge>
    </span>
  );
}
