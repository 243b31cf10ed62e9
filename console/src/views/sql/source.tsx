// One stream or table.
import { Confirm, DialogButton } from "../../components/dialog";
import { Icon } from "../../components/icon";
import { Warnings } from "../../components/outcome";
import { Badge, Card, Loaded, Page } from "../../components/page";
import { Table } from "../../components/table";
import { href, Link, navigate, Params } from "../../router";
import { SqlText } from "./input";
import { change, editorLink, Field, SourceDescription, typeText, useStatement } from "./ksql";
import { WriterNotices } from "./notices";
import { QueryTable } from "./query";
import { quoted } from "./script";

export function Columns({ fields }: { fields: Field[] }) {
  return (
    <Table
      rows={fields}
      rowKey={(field) => field.name}
      columns={[
        {
          title: "Column",
          value: (field) => field.name,
          cell: ({ name, type }) => (
            <>
              {name} {type && <Badge tone="info">{type.toLowerCase()}</Badge>}
            </>
          ),
        },
        { title: "Type", kind: "wide", cell: ({ schema }) => <code title={typeText(schema)}>{typeText(schema)}</code> },
      ]}
    />
  );
}

export function Source({ params: { name } }: { params: Params }) {
  return <SourcePage key={name} name={name} />;
}

const listOf = (source?: SourceDescription): [string, string] =>
  source?.type === "TABLE" ? ["Tables", "/sql/tables"] : ["Streams", "/sql/streams"];

function SourcePage({ name }: { name: string }) {
  const resource = useStatement<SourceDescription>(`DESCRIBE ${quoted(name)};`, "sourceDescription");
  const { data } = resource;
  return (
    <Page
      title={name}
      parent={data ? listOf(data) : ["SQL", "/sql"]}
      subtitle={
        data && (
          <>
            Topic <Link to={href`/topics/${data.topic}`}>{data.topic}</Link> · keys in {data.keyFormat} · values in{" "}
            {data.valueFormat}
          </>
        )
      }
      actions={data && <Actions source={data} />}
    >
      <Loaded resource={resource}>
        {(source) => (
          <>
            <Warnings warnings={resource.warnings} />
            <WriterNotices source={source} />
            <Card>
              <Columns fields={source.fields} />
            </Card>
            <Card title="Statement">
              <div className="body flush prose">
                <SqlText text={source.statement} />
              </div>
            </Card>
            <Card title="Queries that write or read it">
              <QueryTable queries={[...source.writeQueries, ...source.readQueries]} />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Actions({ source }: { source: SourceDescription }) {
  const noun = source.type === "TABLE" ? "table" : "stream";
  const drop = async () => {
    const outcome = await change(`DROP ${noun} ${quoted(source.name)};`);
    navigate(listOf(source)[1]);
    return outcome;
  };
  return (
    <>
      <DialogButton
        className="destructive"
        dialog={(close) => (
          <Confirm
            title={`Drop this ${noun}?`}
            action={`Drop ${noun}`}
            done={`Dropped ${source.name}`}
            typed={source.name}
            onSubmit={drop}
            onClose={close}
          >
            <b>{source.name}</b> is removed, and the query that created it ends. The topic and its records stay.
          </Confirm>
        )}
      >
        Drop
      </DialogButton>
      <button
        className="primary"
        onClick={() => navigate(editorLink(`SELECT * FROM ${quoted(source.name)} EMIT CHANGES;`))}
      >
        <Icon name="terminal" /> Query
      </button>
    </>
  );
}
