import { url, useResource } from "../api";
import { Config } from "../components/config";
import { Badge, Card, Loaded, Page, Unknown } from "../components/page";
import { Table } from "../components/table";
import { bytes } from "../format";
import { Params } from "../router";
import { BrokerState, Health } from "./health";

interface Directory {
  path: string;
  online: boolean;
  logs: number | null;
  bytes: number | null;
  total_bytes: number;
  usable_bytes: number;
}

export function Broker({ params: { id } }: { params: Params }) {
  const health = useResource<Health>("/api/health", 5000);
  const broker = health.data?.brokers.find((one) => String(one.id) === id);
  const directories = useResource<Directory[]>(url`/api/brokers/${id}/directories`, 10_000);
  return (
    <Page
      title={`Broker ${id}`}
      parent={["Overview", "/"]}
      badge={health.error ? <Unknown error={health.error} /> : broker && <BrokerState broker={broker} />}
      subtitle={broker?.host && `${broker.host}:${broker.port}${broker.rack ? ` in rack ${broker.rack}` : ""}`}
    >
      <Loaded resource={directories}>
        {(rows) => (
          <Card title="Log directories">
            <Table
              rows={rows}
              rowKey={(row) => row.path}
              columns={[
                { title: "Path", kind: "wide", cell: (row) => <code>{row.path}</code> },
                {
                  title: "State",
                  cell: (row) => <Badge tone={row.online ? "good" : "bad"}>{row.online ? "online" : "offline"}</Badge>,
                },
                { title: "Logs", kind: "number", value: (row) => row.logs },
                { title: "Size", kind: "number", cell: (row) => bytes(row.bytes) },
                { title: "Free", kind: "number", cell: (row) => bytes(row.usable_bytes) },
                { title: "Capacity", kind: "number", cell: (row) => bytes(row.total_bytes) },
              ]}
            />
          </Card>
        )}
      </Loaded>
      <Config path={url`/api/brokers/${id}/config`} owner="broker" />
    </Page>
  );
}
