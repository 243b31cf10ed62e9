// The SQL server's paths and types.
import { useAnswer } from "../../answer";
import { api, proxy, query, Resource } from "../../api";
import { WorkProblem } from "../../components/state";

export interface FieldType {
  type: string;
  fields?: Field[] | null;
  memberSchema?: FieldType | null;
  parameters?: { keyType?: string; precision?: number; scale?: number };
}

export interface Field {
  name: string;
  schema: FieldType;
  type?: string;
}

export interface Wait {
  topic: string;
  /** The query that is behind, and its state. */
  queryId: string | null;
  state: string | null;
  message: string;
  timestamp: number;
}

/** A definition that takes the query's place once it has caught up. */
export interface Replaceable {
  replacement?: string | null;
  replacementProgress?: string | null;
}

export interface QuerySummary extends Replaceable {
  id: string;
  queryString: string;
  queryType: string;
  state: string;
  statusCount?: Record<string, number>; // of servers, by state
  problem?: WorkProblem | null;
  sinks: string[];
  creator?: string | null; // the owner; only with login
  orphaned?: boolean; // the owner has left
  condition?: string | null; // why its result may be wrong or old
  ageMs?: number | null; // of its result
  waits?: Wait[];
  droppedRecords?: Record<string, number>;
}

export interface QueryDescription extends Replaceable {
  problem?: WorkProblem | null;
  condition?: string | null;
  ageMs?: number | null;
  id: string;
  statementText: string;
  queryType: string;
  state: string | null;
  topology: string;
  executionPlan: string;
  consumerGroupId?: string;
  sources: string[];
  sinks: string[];
  queryErrors: { timestamp: number; errorMessage: string; host?: string }[];
  ksqlHostQueryStatus?: Record<string, string>;
  lateRecords?: number | null;
  outOfOrderRecords?: number | null;
  outlierRecords?: number | null;
  missedLookups?: number | null;
  held?: { cause: string; message: string }[] | null;
  delays?: { step: string | null; message: string }[];
  creator?: string | null;
  orphaned?: boolean;
  holdReason?: string | null; // why the server has paused it
  droppedRecords?: Record<string, number> | null;
  failedValues?: number | null;
  lastRecordError?: { timestamp: number; message: string } | null;
  waits?: Wait[];
  queryWarnings?: { timestamp: number; message: string }[];
}

export interface SourceDescription {
  name: string;
  type: string;
  topic: string;
  keyFormat: string;
  valueFormat: string;
  statement: string;
  fields: Field[];
  readQueries: QuerySummary[];
  writeQueries: QuerySummary[];
}

/** The result of a statement other than a query. */
export interface Entity {
  [member: string]: unknown;
  warnings?: { message: string }[];
  commandSequenceNumber?: number;
  commandStatus?: { message: string };
  queryDescription?: QueryDescription;
  sourceDescription?: SourceDescription;
}

export const KSQL = proxy("sql", "/ksql");
const execute = (ksql: string) => api<Entity[]>("POST", KSQL, { ksql });

export const warningsIn = (entities: Entity[] = []) =>
  entities.flatMap((entity) => [
    ...(entity["@type"] === "warning_entity" ? [String(entity.message)] : []),
    ...(entity.warnings ?? []).map(({ message }) => message),
  ]);

/** For a button or a dialog, which keeps the warnings on the screen. */
export const change = async (ksql: string) => ({ warnings: warningsIn(await execute(ksql)) });

export const editorLink = (sql: string) => `/sql?${query({ sql })}`;

/** One member of the entity of a SHOW, DESCRIBE or EXPLAIN statement. */
export function useStatement<T>(ksql: string, member: string): Resource<T> & { warnings: string[] } {
  const answer = useAnswer<Entity[]>("POST", KSQL, JSON.stringify({ ksql }), 4000);
  const isRefused = answer.error && answer.error.status >= 400 && answer.error.status < 500;
  const entities = isRefused ? undefined : answer.data;
  return { ...answer, data: entities?.[0]?.[member] as T | undefined, warnings: warningsIn(entities) };
}

export function typeText({ type, fields, memberSchema, parameters }: FieldType): string {
  if (fields) return `STRUCT<${fields.map((field) => `${field.name} ${typeText(field.schema)}`).join(", ")}>`;
  if (type === "MAP" && memberSchema) return `MAP<${parameters?.keyType ?? "STRING"}, ${typeText(memberSchema)}>`;
  if (memberSchema) return `${type}<${typeText(memberSchema)}>`;
  return parameters?.precision ? `${type}(${parameters.precision}, ${parameters.scale})` : type;
}
