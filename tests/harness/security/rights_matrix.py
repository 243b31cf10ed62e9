"""What every route and every SQL statement needs, for teams_matrix.py.

The calls act on the objects of team-b, whose names begin with `b`. A right is RESOURCE:OPERATION. What a caller must not learn has the
word "hush" in it, which no call sends. With their rights, the calls run in this order, so one may use what an earlier one made.
"""

from dataclasses import dataclass, replace
from typing import Any

from tests.harness.schema_registry import record

OWNER = "owner"  # in place of a right: no ACL gives it


@dataclass(frozen=True)
class Call:
    route: str  # "METHOD PATTERN" as the service's router has it
    needs: str = ""
    body: Any = None
    path: str = ""  # by default the pattern; {NAME} is a value of the fixture
    status: tuple[int, ...] = (200, 201, 202, 204)
    refusal: tuple[int, ...] = (403,)  # 200 for a listing, which then must leave the object out
    shows: str = ""  # in the response, exactly if the caller has the rights
    media_type: str = "application/json"
    statement: str = ""  # a StatementKind
    is_stream: bool = False


def listing(route, needs, shows="hush", **more):
    return Call(route, needs, refusal=(200,), shows=shows, **more)


def calls(needs, *routes, **more):
    return [Call(route, needs, **more) for route in routes]


def or_not_found(entries):
    """Kafka reports a topic or group that the user may not describe as unknown."""
    return [replace(entry, refusal=(*entry.refusal, 404)) for entry in entries]


SEE, READ, WRITE = "topic:DESCRIBE", "topic:READ", "topic:WRITE"
CONFIGURE, SEE_CLUSTER, ALTER_CLUSTER = "topic:DESCRIBE topic:ALTER_CONFIGS", "cluster:DESCRIBE", "cluster:ALTER"
CONFIGURE_CLUSTER = "cluster:DESCRIBE cluster:ALTER_CONFIGS"
FRAME = [*calls("", "GET /healthz", "GET /readyz"), Call("GET /metrics", SEE_CLUSTER)]

SCHEMA = {"schema": record("Plain", n="int")}
VERSION = "/subjects/{subject}/versions/{version}"
RESOURCE = "/associations/resources/{resource}"
ASSOCIATION = {"resourceName": "b.data", "resourceNamespace": "c", "resourceId": "new", "associations": [{"subject": "b.plain-value"}]}
OPERATIONS = [
    *(listing(f"GET /associations/{path}", SEE) for path in ("subjects/{subject}", "resources/{resource}")),
    listing("GET /associations/resources/{namespace}/{name}", SEE, path="/associations/resources/-/-"),
    Call("POST /associations:batchGet", SEE, {"requests": [{"resourceId": "known"}]}, status=(207,), refusal=(207,), shows="hush"),
    Call("POST /associations", CONFIGURE, ASSOCIATION), Call("PUT " + RESOURCE, CONFIGURE, ASSOCIATION, "/associations/resources/new"),
    Call("POST /associations:batchMutate", CONFIGURE, {"requests": [ASSOCIATION | {"associations": [{"opType": "UPSERT", "subject": "b.plain-value"}]}]},
         status=(207,), refusal=(207,), shows="weak"),
    Call("DELETE " + RESOURCE, CONFIGURE, path=RESOURCE + "?dryRun=true"),
    *calls("", "GET /schemas/types", "GET /config", "GET /mode"), listing("GET /subjects", SEE), listing("GET /schemas", SEE),
    *calls(SEE, "GET /schemas/ids/{id}", "GET /schemas/ids/{id}/schema", "GET /schemas/guids/{guid}", "GET " + VERSION, f"GET {VERSION}/schema",
           shows="hush"),
    *calls(SEE, "GET /schemas/ids/{id}/versions", "GET /schemas/ids/{id}/subjects", "GET /schemas/guids/{guid}/ids",
           "GET /subjects/{subject}/versions", f"GET {VERSION}/referencedby", f"GET {VERSION}/referencedBy"),
    Call("GET /subjects/{subject}/metadata", SEE, path="/subjects/{subject}/metadata?key=k&value=v", shows="hush"),
    Call("POST /subjects/{subject}", SEE, SCHEMA, "/subjects/b.plain-value"),
    *calls(SEE, "POST /compatibility/subjects/{subject}/versions", "POST /compatibility" + VERSION, body=SCHEMA),
    Call("POST /subjects/{subject}/versions", WRITE, SCHEMA, "/subjects/b.new-value/versions"),
    Call(f"POST {VERSION}/tags", WRITE, {}, "/subjects/b.plain-value/versions/1/tags"),
    Call("DELETE " + VERSION, "topic:DELETE", path="/subjects/b.new-value/versions/1"),
    Call("DELETE /subjects/{subject}", "topic:DELETE", path="/subjects/b.spare-value"),
    *(entry for kind, body in (("config", {"compatibility": "FULL"}), ("mode", {"mode": "READWRITE"})) for entry in (
        Call(f"PUT /{kind}/{{subject}}", CONFIGURE, body), Call(f"GET /{kind}/{{subject}}", SEE), Call(f"DELETE /{kind}/{{subject}}", CONFIGURE),
        Call(f"PUT /{kind}", CONFIGURE_CLUSTER, body), Call(f"DELETE /{kind}", CONFIGURE_CLUSTER))),
]


def in_context(call):
    """The same call below the path of the default context. What it deletes may be gone by then."""
    method, pattern = call.route.split()
    return replace(call, route=f"{method} /contexts/{{context}}{pattern}", path="/contexts/:.:" + (call.path or pattern),
                   status=(200, 204, 404) if method == "DELETE" else call.status)


REGISTRY = [
    *FRAME, *OPERATIONS, *map(in_context, OPERATIONS),
    *calls("", "GET /", "POST /", "GET /contexts/{context}", "GET /v1/metadata/version", "GET /v1/metadata/deployment", "GET /v1/metadata/id",
           "GET /status/ready", "GET /_health"),
    listing("GET /highwater/uses", SEE), listing("GET /highwater/configured-subjects", SEE), listing("GET /contexts", SEE),
    Call("DELETE /contexts/{context}", CONFIGURE_CLUSTER, status=(204, 404)),
]

V3 = "/v3/clusters/{cluster}"
TOPIC, GROUP, INSTANCE = V3 + "/topics/{topic}", V3 + "/consumer-groups/{group}", "/consumers/{group}/instances/{instance}"
PARTITIONS = {"partitions": [{"topic": "b.data", "partition": 0}]}
OFFSETS = {"offsets": [{"topic": "b.data", "partition": 0, "offset": 0}]}
V3_RECORD = {"value": {"type": "JSON", "data": {}}}
V3_ACL = {"resource_type": "TOPIC", "resource_name": "d", "pattern_type": "LITERAL", "principal": "User:d", "host": "*", "operation": "READ",
          "permission": "ALLOW"}
SEE_GROUP = "group:DESCRIBE"


def config_calls(path, resource, key):
    see, change = f"{resource}:DESCRIBE_CONFIGS", f"{resource}:ALTER_CONFIGS"
    return [Call(f"PUT {path}/{{config}}", change, {"value": "999999999"}, f"{path}/{key}"),
            Call(f"POST {path}:alter", change, {"data": [{"name": key, "value": "999999998"}]}),
            Call("GET " + path, see), Call(f"GET {path}/{{config}}", see, path=f"{path}/{key}", status=(200, 404)),
            Call(f"DELETE {path}/{{config}}", change, path=f"{path}/{key}")]


REST = FRAME + or_not_found([
    *calls("", "GET /", "GET /brokers", "GET /v3/clusters", "GET " + V3, f"GET {V3}/brokers", f"GET {V3}/brokers/{{broker}}"),
    listing("GET /topics", SEE), listing(f"GET {V3}/topics", SEE), listing(f"GET {V3}/brokers/{{broker}}/partition-replicas", SEE),
    Call("GET /topics/{topic}", f"{SEE} topic:DESCRIBE_CONFIGS"),
    *calls(SEE, "GET /topics/{topic}/partitions", "GET /topics/{topic}/partitions/{partition}",
           "GET /topics/{topic}/partitions/{partition}/offsets", "GET " + TOPIC, f"GET {TOPIC}/partitions",
           *(f"GET {TOPIC}/partitions/{{partition}}{more}" for more in ("", "/replicas", "/replicas/{replica}", "/offset"))),
    Call(f"GET {TOPIC}/partitions/{{partition}}/reassignment", SEE_CLUSTER, path=V3 + "/topics/-/partitions/-/reassignment"),
    *calls(WRITE, "POST /topics/{topic}", "POST /topics/{topic}/partitions/{partition}", body={"records": [{"value": {}}]},
           media_type="application/vnd.kafka.json.v2+json"),
    Call("POST /events/{topic}", WRITE, {}), Call(f"POST {TOPIC}/records", WRITE, V3_RECORD),
    Call(f"POST {TOPIC}/records:batch", WRITE, {"entries": [V3_RECORD | {"id": "1"}]}, status=(207,), shows='"offset"'),
    Call(f"POST {V3}/topics", "topic:CREATE", {"topic_name": "b.by-rest", "partitions_count": 1}),
    Call("PATCH " + TOPIC, "topic:ALTER", {"partitions_count": 2}, V3 + "/topics/b.spare1"),
    Call("DELETE " + TOPIC, "topic:DELETE", path=V3 + "/topics/b.spare1"),
    *config_calls(TOPIC + "/configs", "topic", "retention.ms"),
    *config_calls(V3 + "/brokers/{broker}/configs", "cluster", "log.retention.bytes"),
    *config_calls(V3 + "/broker-configs", "cluster", "log.retention.bytes"),
    Call(f"GET {V3}/acls", SEE_CLUSTER), Call(f"POST {V3}/acls", ALTER_CLUSTER, V3_ACL),
    Call(f"POST {V3}/acls:batch", ALTER_CLUSTER, {"data": [V3_ACL]}),
    Call(f"DELETE {V3}/acls", ALTER_CLUSTER, path=V3 + "/acls?resource_type=ANY&pattern_type=ANY&principal=User:d&operation=ANY&permission=ANY"),
    listing(f"GET {V3}/consumer-groups", SEE_GROUP),
    *calls(SEE_GROUP, *(f"GET {GROUP}{more}" for more in ("", "/consumers", "/consumers/{consumer}", "/consumers/{consumer}/assignments"))),
    Call(f"GET {GROUP}/consumers/{{consumer}}/assignments/{{topic}}/partitions/{{partition}}", SEE_GROUP),
    Call(f"GET {GROUP}/lags", SEE_GROUP), Call(f"GET {GROUP}/lag-summary", f"{SEE_GROUP} {SEE}"),
    Call(f"GET {GROUP}/lags/{{topic}}/partitions/{{partition}}", f"{SEE_GROUP} {SEE}"),
    Call("POST /consumers/{group}", "group:READ", {}),
    *calls(OWNER, f"GET {INSTANCE}/records", f"GET {INSTANCE}/subscription", f"DELETE {INSTANCE}/subscription"),
    Call(f"POST {INSTANCE}/assignments", OWNER, PARTITIONS), Call(f"GET {INSTANCE}/assignments", OWNER),
    *calls(OWNER, f"GET {INSTANCE}/offsets", f"POST {INSTANCE}/positions/beginning", f"POST {INSTANCE}/positions/end", body=PARTITIONS),
    *calls(OWNER, f"POST {INSTANCE}/positions", f"POST {INSTANCE}/offsets", body=OFFSETS),
    Call(f"DELETE {INSTANCE}/subscription", OWNER), Call(f"POST {INSTANCE}/subscription", OWNER, {"topics": ["b.data"]}),
    Call("DELETE " + INSTANCE, OWNER),
])

CONNECTOR = "/connectors/{connector}"
SEE_CONNECTOR, CHANGE_CONNECTOR = "connector:DESCRIBE connector:DESCRIBE_CONFIGS", "connector:DESCRIBE connector:ALTER_CONFIGS"
RUN_SINK = f"{CHANGE_CONNECTOR} connector:READ {READ}"


def sink(name):
    return {"name": name, "connector.class": "FileStreamSink", "topics": "b.data", "file": f"{{files}}/{name}/out"}


CONNECT = [
    *FRAME,
    *calls("", "GET /", "GET /health", "GET /connector-plugins", "GET /connector-plugins/{plugin}/config"),
    Call("PUT /connector-plugins/{plugin}/config/validate", CHANGE_CONNECTOR, sink("b.new")),
    *calls(SEE_CLUSTER, "GET /admin/loggers", "GET /admin/loggers/{logger}"), Call("PUT /admin/loggers/{logger}", ALTER_CLUSTER, {"level": "INFO"}),
    Call("GET /migrations", ALTER_CLUSTER), Call("PUT /migrations/{name}", ALTER_CLUSTER, {}, "/migrations/b.new"),
    Call("POST /migrations/{name}/{step}", ALTER_CLUSTER, {"config": sink("b.new")}, "/migrations/b.new/prepare", status=(400,)),  # its file is refused
    listing("GET /connectors", SEE_CONNECTOR, path="/connectors?expand=status&expand=info"),
    listing("GET /highwater/uses", SEE, "b.data", path="/highwater/uses?topic=b.data"),
    listing("GET /highwater/uses", SEE_CONNECTOR, "b.sink", path="/highwater/uses?topic=b.data"),
    *calls(SEE_CONNECTOR, f"GET {CONNECTOR}", f"GET {CONNECTOR}/config", f"GET {CONNECTOR}/tasks", shows="hush"),
    *calls(SEE_CONNECTOR, *(f"GET {CONNECTOR}/{more}" for more in ("status", "tasks/{task}/status", "topics", "offsets"))),
    Call(f"GET {CONNECTOR}/report", SEE_CONNECTOR, status=(404,)),  # only a mirror has one
    Call("POST /connectors", RUN_SINK, {"name": "b.new", "config": sink("b.new")}),
    Call("POST /connectors", f"{CHANGE_CONNECTOR} {WRITE} topic:CREATE", {"name": "b.source", "config": {
        "connector.class": "FileStreamSource", "topic": "b.lines", "file": "{files}/b.source/in"}}),
    *calls(CHANGE_CONNECTOR, f"POST {CONNECTOR}/tasks/{{task}}/restart", f"POST {CONNECTOR}/restart",
           *(f"PUT {CONNECTOR}/{more}" for more in ("topics/reset", "pause", "resume", "stop"))),
    Call(f"PATCH {CONNECTOR}/offsets", RUN_SINK, {"offsets": [{"partition": {"kafka_topic": "b.data", "kafka_partition": 0},
                                                             "offset": {"kafka_offset": 0}}]}, "/connectors/b.stopped/offsets"),
    Call(f"DELETE {CONNECTOR}/offsets", RUN_SINK, path="/connectors/b.stopped/offsets"),
    Call(f"DELETE {CONNECTOR}/slot", CHANGE_CONNECTOR, path="/connectors/b.stopped/slot"),
    Call("PUT /highwater/setup", CHANGE_CONNECTOR, sink("b.new"), status=(400,)),  # a sink has none
    *calls(RUN_SINK, *(f"{method} {CONNECTOR}/verification" for method in ("GET", "DELETE", "POST")), path="/connectors/b.tables/verification"),
    Call(f"PUT {CONNECTOR}/owner", ALTER_CLUSTER, {"owner": "User:team-b"}), Call(f"PUT {CONNECTOR}/owner", RUN_SINK, {}),
    Call(f"PATCH {CONNECTOR}/config", RUN_SINK, {"errors.tolerance": "all"}), Call(f"PUT {CONNECTOR}/config", RUN_SINK, sink("b.sink")),
    Call("DELETE " + CONNECTOR, CHANGE_CONNECTOR, path="/connectors/b.stopped"),
]

COMMAND = "commands:WRITE"


def sql(kind, needs, text, route="POST /ksql", **more):
    return Call(route, needs, {"ksql": text}, statement=kind, **more)


def sql_listing(kind, needs, text):
    return sql(kind, needs, text, refusal=(200,), shows="hush")


REPLACEMENT = "INSERT INTO b_copy WITH (QUERY_ID='B_QUERY') SELECT * FROM b_data WHERE k <> 'x';"
SQL = [
    *FRAME,
    *calls("", "GET /info", "GET /healthcheck", "GET /v1/metadata", "GET /is_valid_property/{name}"), Call("GET /", status=(307,)),
    listing("GET /status", SEE), Call("GET /status/{id...}", SEE, path="/status/stream/B_DATA/create", refusal=(404,)),
    *(sql(kind, "", text) for kind, text in {
        "set": "SET 'auto.offset.reset' = 'latest';", "unset": "UNSET 'auto.offset.reset';", "define": "DEFINE x = '1';", "undefine": "UNDEFINE x;",
        "show_functions": "SHOW FUNCTIONS;", "show_properties": "SHOW PROPERTIES;", "show_types": "SHOW TYPES;", "show_variables": "SHOW VARIABLES;",
        "show_plugins": "SHOW CONNECTOR PLUGINS;", "describe_function": "DESCRIBE FUNCTION abs;"}.items()),
    sql("run_script", "", "RUN SCRIPT 'x.sql';", status=(400,)),
    sql_listing("show_sources", SEE, "SHOW STREAMS;"), sql_listing("describe_sources", SEE, "DESCRIBE STREAMS EXTENDED;"),
    sql_listing("show_topics", SEE, "SHOW ALL TOPICS EXTENDED;"), sql_listing("show_queries", SEE, "SHOW QUERIES EXTENDED;"),
    sql_listing("show_connectors", SEE_CONNECTOR, "SHOW CONNECTORS;"),
    sql("describe_source", SEE, "DESCRIBE b_data EXTENDED;", shows="hush"),
    sql("describe_source", SEE, "DESCRIBE b_dat;", status=(400,), refusal=(400,), shows="did you mean b_data"),
    sql("explain", SEE, "EXPLAIN B_QUERY;", shows="hush"), sql("explain", SEE, "EXPLAIN SELECT * FROM b_data EMIT CHANGES;", shows="hush"),
    sql("assert_topic", SEE, "ASSERT TOPIC `b.data`;"), sql("assert_schema", SEE, "ASSERT SCHEMA SUBJECT 'b.typed-value';"),
    sql("select", READ, "SELECT * FROM b_data LIMIT 1;", "POST /query", shows="hush"),
    sql("select", READ, "SELECT * FROM b_table;", "POST /query-stream", shows="hush"),
    sql("select", READ, "SELECT * FROM b_data EMIT CHANGES;", "POST /query-stream", is_stream=True),
    sql("select", READ, "SELECT * FROM b_table;", "POST /highwater/pull", status=(503,)),  # it lacks what a server adds
    listing("POST /highwater/queries", SEE, "b_query", body={}),
    sql("print", READ, "PRINT 'b.data' FROM BEGINNING LIMIT 1;", "POST /query", shows="hush"),
    Call("POST /renew-query", OWNER, {"queryId": "{push}"}, status=(400,), refusal=(400,), shows="started with a bearer token"),
    Call("POST /close-query", OWNER, {"queryId": "{push}"}, refusal=(400,)),
    Call("POST /inserts-stream", WRITE, '{"target": "b_data"} {"k": "1"}'),
    sql("insert_values", WRITE, "INSERT INTO b_data (k) VALUES ('2');"),
    sql("delete_rows", WRITE, "DELETE FROM b_rows WHERE k = '3';"),
    sql("create_source", f"{COMMAND} {SEE}", "CREATE STREAM b_again (x INT) WITH (KAFKA_TOPIC='b.data', VALUE_FORMAT='JSON');"),
    sql("create_source", f"{COMMAND} {SEE} topic:CREATE {WRITE}", "CREATE STREAM b_new (x INT) WITH (KAFKA_TOPIC='b.fresh', PARTITIONS=1, VALUE_FORMAT='AVRO');"),
    sql("create_as_select", f"{COMMAND} {READ} {WRITE} topic:CREATE", "CREATE STREAM b_more WITH (KAFKA_TOPIC='b.more') AS SELECT * FROM b_data;"),
    sql("insert_select", f"{COMMAND} {READ} {WRITE}", "INSERT INTO b_copy SELECT * FROM b_data;"),
    sql("alter_source", f"{COMMAND} {WRITE}", "ALTER STREAM b_spare ADD COLUMN y INT;"),
    sql("drop_source", f"{COMMAND} {WRITE} topic:DELETE", "DROP STREAM b_spare DELETE TOPIC;"),
    listing("GET /highwater/definitions", SEE),
    listing("POST /highwater/definitions/plan", f"{COMMAND} {READ} {WRITE}", '"replace"', body={"scripts": [REPLACEMENT]}),
    Call("PUT /highwater/definitions", f"{COMMAND} {READ} {WRITE}", {"sql": REPLACEMENT}, shows='"replace"'),
    listing("GET /highwater/owners", SEE, "b_query"), listing("GET /highwater/uses", SEE, "b_query"),
    Call("PUT /highwater/owners/{query}", f"{COMMAND} {SEE} {ALTER_CLUSTER}", {"owner": "User:team-b"}, "/highwater/owners/B_QUERY"),
    Call("PUT /highwater/owners/{query}", f"{COMMAND} {READ} {WRITE}", {}, "/highwater/owners/B_QUERY"),
    sql("pause", f"{COMMAND} {WRITE}", "PAUSE B_QUERY;"), sql("resume", f"{COMMAND} {READ} {WRITE}", "RESUME B_QUERY;"),
    sql("terminate", f"{COMMAND} {WRITE}", "TERMINATE B_QUERY;"),
    sql("create_view", f"{COMMAND} {SEE}", "CREATE VIEW b_plain AS SELECT k FROM b_data;"),
    sql("drop_view", f"{COMMAND} {SEE} commands:ALTER_CONFIGS", "DROP VIEW b_view;"),
    sql("create_index", f"{COMMAND} {WRITE}", "CREATE INDEX ON b_counts (n);"), sql("drop_index", f"{COMMAND} {WRITE}", "DROP INDEX b_index;"),
    sql("refresh_view", SEE, "REFRESH MATERIALIZED VIEW b_keys;"),
    sql("rename_view", f"{COMMAND} {WRITE}", "ALTER MATERIALIZED VIEW b_keys RENAME TO b_renamed;"),
    sql("create_schema", COMMAND, "CREATE SCHEMA b_marts;"), sql("drop_schema", f"{COMMAND} commands:ALTER_CONFIGS", "DROP SCHEMA b_schema;"),
    sql("create_type", COMMAND, "CREATE TYPE b_other AS INT;"), sql("drop_type", f"{COMMAND} commands:ALTER_CONFIGS", "DROP TYPE b_type;"),
    sql("create_function", COMMAND, "CREATE FUNCTION b_other() RETURNS INT RETURN 1;"),
    sql("create_function", f"{COMMAND} commands:ALTER_CONFIGS", "CREATE OR REPLACE FUNCTION b_function() RETURNS INT RETURN 2;"),
    sql("drop_function", f"{COMMAND} commands:ALTER_CONFIGS", "DROP FUNCTION b_function;"),
    sql("alter_system", f"{COMMAND} commands:ALTER_CONFIGS", "ALTER SYSTEM 'ksql.pull.queries.enable' = 'true';"),
    sql("describe_connector", SEE_CONNECTOR, "DESCRIBE CONNECTOR `b.sink`;"),
    sql("create_connector", RUN_SINK, "CREATE SINK CONNECTOR `b.sql` WITH ('connector.class'='FileStreamSink', 'topics'='b.data', 'file'='{files}/b.sql/out');"),
    # The worker refuses the slot's name before it connects. tests/sql/blackbox/sql_database_source_test.py has a real database.
    sql("create_database", f"{COMMAND} {CHANGE_CONNECTOR}",
        "CREATE SOURCE b_shop FROM POSTGRES 'postgres://unused@127.0.0.1/unused' WITH ('name'='b.shop', 'slot.name'='-');", status=(400,)),
    sql("drop_database", COMMAND, "DROP SOURCE IF EXISTS b_shop;"), sql("show_databases", "", "SHOW SOURCES;"),
    sql("drop_connector", CHANGE_CONNECTOR, "DROP CONNECTOR `b.sink`;"),
]

ACL = {"acls": [{"resource": "TOPIC", "name": "c", "pattern": "LITERAL", "principal": "User:c", "host": "*", "operation": "READ", "permission": "ALLOW"}]}
USER = {"name": "c", "mechanism": "SCRAM-SHA-256"}
BALANCE = {"drain": [], "sample_seconds": 0}


def on_topic(route, needs, body=None, query="", name="b.data", **more):
    return Call(route, needs, body, route.split()[1].replace("{name}", name) + query, **more)


CONFIRM = "?confirm=true"
CONSOLE = FRAME + or_not_found([
    *calls("", "GET /api/session", "GET /api/clusters", "GET /api/login", "POST /api/logout"), Call("GET /{path...}", path="/"),
    Call("POST /api/login", body={"user": "guest", "password": "secret"}),
    listing("* /api/proxy/registry/{path...}", SEE, path="/api/proxy/registry/subjects"),
    listing("* /api/proxy/connect/{path...}", SEE_CONNECTOR, path="/api/proxy/connect/connectors"),
    listing("* /api/proxy/sql/{path...}", SEE, path="/api/proxy/sql/status"),
    Call("GET /api/health"), Call("GET /api/service-health"), Call("GET /api/clients", SEE_CLUSTER),
    *calls(SEE_CLUSTER, "GET /api/traffic", "GET /api/quorum", "GET /api/reassignments", "GET /api/balance", "GET /api/acls", "GET /api/users"),
    Call("GET /api/acls/explanation", SEE_CLUSTER, path="/api/acls/explanation?resource=TOPIC&name=d"), Call("GET /api/acls/warnings", SEE_CLUSTER),
    on_topic("GET /api/brokers/{name}/directories", SEE_CLUSTER, name="{broker}"),
    on_topic("GET /api/brokers/{name}/config", "cluster:DESCRIBE_CONFIGS", name="{broker}"),
    on_topic("PATCH /api/brokers/{name}/config", "cluster:ALTER_CONFIGS", {"config": {"log.retention.bytes": None}}, name="{broker}"),
    *calls("cluster:DESCRIBE_CONFIGS", "GET /api/quotas", "GET /api/throttle"), Call("GET /api/destinations"),
    Call("PATCH /api/quotas", "cluster:ALTER_CONFIGS", {"entity": {"user": "c"}, "quotas": {"producer_byte_rate": 1000}}),
    *calls(ALTER_CLUSTER, "POST /api/acls", "DELETE /api/acls", body=ACL),
    Call("PUT /api/users", ALTER_CLUSTER, USER | {"password": "c"}), Call("DELETE /api/users", ALTER_CLUSTER, USER),
    *calls(ALTER_CLUSTER, "POST /api/elections", "DELETE /api/balance"),
    Call("POST /api/balance/plan", SEE_CLUSTER, BALANCE),
    Call("POST /api/balance", f"{SEE_CLUSTER} cluster:DESCRIBE_CONFIGS", BALANCE),  # one broker: nothing moves
    Call("POST /api/reassignments/plan", SEE, '{"topics": ["b.data"], "brokers": [{broker}]}'),
    Call("POST /api/reassignments", ALTER_CLUSTER, '{"partitions": [{"topic": "b.data", "partition": 0, "replicas": [{broker}]}]}'),
    listing("GET /api/topics", SEE), listing("GET /api/topic-sizes", SEE), listing("GET /api/partitions", SEE),
    on_topic("GET /api/topics/{name}", SEE), on_topic("GET /api/topics/{name}/config", "topic:DESCRIBE_CONFIGS"),
    on_topic("GET /api/topics/{name}/dead-letter-groups", "topic:DESCRIBE_CONFIGS"),
    on_topic("PATCH /api/topics/{name}/config", "topic:ALTER_CONFIGS", {"config": {"retention.ms": None}}, CONFIRM),
    *(on_topic(route, READ, query="?from=oldest&partition=0", shows="hush") for route in (
        "GET /api/topics/{name}/records", "GET /api/topics/{name}/export", "POST /api/topics/{name}/search", "POST /api/topics/{name}/scan")),
    on_topic("GET /api/topics/{name}/record", READ, query="?partition=0&offset=0", shows="hush"),
    on_topic("GET /api/topics/{name}/traffic", SEE), on_topic("GET /api/topics/{name}/sample", SEE, status=(400,)),  # b.data has no subject
    on_topic("GET /api/topics/{name}/deletion", SEE),
    on_topic("GET /api/topics/{name}/uses", SEE), Call("GET /api/group/lag-history", SEE_GROUP, path="/api/group/lag-history?id=b.idle"),
    on_topic("POST /api/topics/{name}/record", f"{READ} {WRITE}", {}, "?partition=0&offset=0"),
    on_topic("POST /api/topics/{name}/copy", f"{READ} {WRITE}", {"target": "b.spare3"}, "?partitions=key"),
    on_topic("POST /api/topics/{name}/import", WRITE, {"value": {}}, name="b.spare3"),
    on_topic("POST /api/topics/{name}/tail", READ, is_stream=True), on_topic("POST /api/topics/{name}/records", WRITE, {"value": "{}"}),
    Call("POST /api/topics", "topic:CREATE", {"name": "b.by-console"}),
    on_topic("POST /api/topics/{name}/partitions", "topic:ALTER", {"total": 2}, name="b.spare2"),
    on_topic("DELETE /api/topics/{name}/records", "topic:DELETE", query=CONFIRM, name="b.spare3"),
    on_topic("DELETE /api/topics/{name}", "topic:DELETE", query=CONFIRM, name="b.spare2"),
    listing("GET /api/groups", SEE_GROUP), listing("GET /api/group-lags", SEE_GROUP),
    Call("GET /api/group", SEE_GROUP, path="/api/group?id=b.idle"),
    *(Call(f"GET /api/{kind}-group", SEE_GROUP, path=f"/api/{kind}-group?id=b.idle", status=(404,)) for kind in ("share", "streams")),
    Call("POST /api/group/reset-preview", f"{SEE_GROUP} {SEE}", {"to": "earliest", "topic": "b.data"}, "/api/group/reset-preview?id=b.idle"),
    Call("PUT /api/group/offsets", f"group:READ {READ}", OFFSETS, "/api/group/offsets?id=b.idle&confirm=true"),
    Call("DELETE /api/group/offsets", f"group:DELETE {READ}", path="/api/group/offsets?id=b.idle&topic=b.data&confirm=true"),
    Call("DELETE /api/group", "group:DELETE", path="/api/group?id=b.spare&confirm=true"),
])

MATRIX = {"registry": REGISTRY, "rest": REST, "connect": CONNECT, "sql-server": SQL, "console": CONSOLE}
