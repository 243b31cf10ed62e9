// One line per view. Those with a `nav` entry appear in the sidebar, in this order.
import { ComponentType } from "react";
import { Service } from "./api";
import { IconName } from "./components/icon";
import { Params } from "./router";
import { Access } from "./views/access";
import { Acls } from "./views/acls";
import { Balance } from "./views/balance";
import { Broker } from "./views/broker";
import { Clients } from "./views/clients";
import { Connector } from "./views/connectors/connector";
import { Connectors } from "./views/connectors/connectors";
import { Group } from "./views/group";
import { Groups } from "./views/groups";
import { Mirror, Mirrors } from "./views/mirrors/mirrors";
import { Overview } from "./views/overview";
import { Partitions } from "./views/partitions";
import { Quotas } from "./views/quotas";
import { Reassignments } from "./views/reassignments";
import { Subject } from "./views/schemas/subject";
import { Subjects } from "./views/schemas/subjects";
import { ShareGroup } from "./views/share_group";
import { Query } from "./views/sql/query";
import { Source } from "./views/sql/source";
import { Sql } from "./views/sql/sql";
import { StreamsGroup } from "./views/streams_group";
import { Topic } from "./views/topic";
import { Topics } from "./views/topics";
import { Users } from "./views/users";

export interface Route {
  path: string;
  view: ComponentType<{ params: Params }>;
  nav?: [section: string, label: string, icon: IconName];
  /** The view exists only if this service is configured. */
  needs?: Service;
}

export const routes: Route[] = [
  { path: "/", view: Overview, nav: ["Cluster", "Overview", "pulse"] },
  { path: "/brokers/:id", view: Broker },
  { path: "/clients", view: Clients, nav: ["Cluster", "Clients", "ranking"] },
  { path: "/partitions", view: Partitions, nav: ["Cluster", "Partition map", "grid"] },
  { path: "/balance", view: Balance, nav: ["Cluster", "Balance", "scales"] },
  { path: "/reassignments", view: Reassignments, nav: ["Cluster", "Reassignments", "move"] },
  { path: "/topics", view: Topics, nav: ["Data", "Topics", "layers"] },
  { path: "/topics/:name", view: Topic },
  { path: "/topics/:name/:tab", view: Topic },
  { path: "/groups", view: Groups, nav: ["Data", "Consumer groups", "group"] },
  { path: "/groups/:id", view: Group },
  { path: "/share-groups/:id", view: ShareGroup },
  { path: "/streams-groups/:id", view: StreamsGroup },
  { path: "/schemas", view: Subjects, nav: ["Data", "Schemas", "schema"], needs: "registry" },
  { path: "/schemas/:subject", view: Subject, needs: "registry" },
  { path: "/connectors", view: Connectors, nav: ["Data", "Connectors", "plug"], needs: "connect" },
  { path: "/connectors/:name", view: Connector, needs: "connect" },
  { path: "/connectors/:name/:tab", view: Connector, needs: "connect" },
  { path: "/mirrors", view: Mirrors, nav: ["Data", "Mirrors", "mirror"], needs: "connect" },
  { path: "/mirrors/:name", view: Mirror, needs: "connect" },
  { path: "/sql", view: Sql, nav: ["Data", "SQL", "terminal"], needs: "sql" },
  { path: "/sql/:tab", view: Sql, needs: "sql" },
  { path: "/sql/sources/:name", view: Source, needs: "sql" },
  { path: "/sql/queries/:id", view: Query, needs: "sql" },
  { path: "/acls", view: Acls, nav: ["Security", "ACLs", "shield"] },
  { path: "/access", view: Access, nav: ["Security", "Access", "lock"] },
  { path: "/users", view: Users, nav: ["Security", "Users", "key"] },
  { path: "/quotas", view: Quotas, nav: ["Security", "Quotas", "gauge"] },
];
