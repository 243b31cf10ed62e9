// The editor, and the lists of streams, tables and queries.
import { ReactNode } from "react";
import { Search } from "../../components/form";
import { Warnings } from "../../components/outcome";
import { Card, Empty, Loaded, Page, Tabs } from "../../components/page";
import { Table } from "../../components/table";
import { count, includes } from "../../format";
import { href, Link, Params, useParam } from "../../router";
import { Editor } from "./editor";
import { QuerySummary, useStatement } from "./ksql";
import { ownerOf, QueryTable } from "./query";

interface SourceSummary {
  name: string;
  topic: string;
  keyFormat: string;
  valueFormat: string;
  isWindowed: boolean;
}

export function Sql({ params: { tab } }: { params: Params }) {
  return (
    <Page title="SQL">
      <Tabs
        tabs={[
          ["Editor", "/sql"],
          ["Streams", "/sql/streams"],
          ["Tables", "/sql/tables"],
          ["Queries", "/sql/queries"],
        ]}
      />
      {!tab && <Editor />}
      {(tab === "streams" || tab === "tables") && (
        <List<SourceSummary> kind={tab} text={(source) => `${source.name} ${source.topic}`}>
          {(sources) => <SourceTable sources={sources} kind={tab} />}
        </List>
      )}
      {tab === "queries" && (
        <List<QuerySummary>
          kind={tab}
          text={(query) => `${query.id} ${query.state} ${ownerOf(query)} ${query.queryString}`}
        >
          {(queries) => <QueryTable queries={queries} />}
        </List>
      )}
    </Page>
  );
}

function List<Item>(props: { kind: string; text: (item: Item) => string; children: (items: Item[]) => ReactNode }) {
  const resource = useStatement<Item[]>(`SHOW ${props.kind};`, props.kind);
  const [search, setSearch] = useParam("q");
  const items = resource.data?.filter((item) => includes(props.text(item), search)) ?? [];
  return (
    <Loaded resource={resource}>
      {(all) => (
        <Card>
          <div className="toolbar">
            <Search label={`Filter ${props.kind}`} value={search} onChange={setSearch} />
            <span className="total">
              {count(items.length)} of {count(all.length)}
            </span>
          </div>
          <Warnings warnings={resource.warnings} />
          {props.children(items)}
        </Card>
      )}
    </Loaded>
  );
}

function SourceTable({ sources, kind }: { sources: SourceSummary[]; kind: string }) {
  return (
    <Table
      rows={sources}
      rowKey={(source) => source.name}
      empty={
        <Empty title={`No ${kind}`} icon="terminal">
          Create one in the <Link to="/sql">editor</Link>.
        </Empty>
      }
      columns={[
        {
          title: "Name",
          kind: "wide",
          value: ({ name }) => name,
          cell: ({ name }) => (
            <Link to={href`/sql/sources/${name}`} title={name}>
              {name}
            </Link>
          ),
        },
        {
          title: "Topic",
          value: ({ topic }) => topic,
          cell: ({ topic }) => <Link to={href`/topics/${topic}`}>{topic}</Link>,
        },
        { title: "Key format", value: (source) => source.keyFormat + (source.isWindowed ? ", windowed" : "") },
        { title: "Value format", value: (source) => source.valueFormat },
      ]}
    />
  );
}
