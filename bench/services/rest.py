"""Every route of the REST proxy, beside a node with many topics, groups and ACLs. A new route fails this part until it has a call."""

import contextlib
import json
from dataclasses import replace

from bench.services import objects
from bench.services.calls import FRAME, Call, Caller
from bench.services.lab import Lab, require_all
from bench.services.table import Case
from tests.harness.schema_registry import ok

V3 = "/v3/clusters/{cluster}"
TOPIC, GROUP, INSTANCE = V3 + "/topics/{topic}", V3 + "/consumer-groups/{group}", "/consumers/{group}/instances/{instance}"
PARTITION, V2_JSON = TOPIC + "/partitions/{partition}", "application/vnd.kafka.json.v2+json"
NEW = {"topic": "new-{new}"}


def metadata(count: int, few: int) -> list[Call]:
    create = Call(f"POST {V3}/topics", "new-", body={"topic_name": "new-{new}", "partitions_count": 1})
    delete = Call(f"DELETE {TOPIC}", values=NEW)
    return [
        Call("GET /", "{"), Call("GET /brokers", "[1]"), Call("GET /topics", "topic-", count),
        *(Call(f"GET /topics/{{topic}}{more}", '"in_sync"', few) for more in ("", "/partitions")),
        Call("GET /topics/{topic}/partitions/{partition}", '"in_sync"'), Call("GET /topics/{topic}/partitions/{partition}/offsets", "end_offset"),
        *(Call(f"GET {path}", "{cluster}") for path in ("/v3/clusters", V3, V3 + "/brokers", V3 + "/brokers/{broker}", TOPIC, PARTITION, PARTITION + "/replicas",
                                                        PARTITION + "/replicas/{replica}", PARTITION + "/offset")),
        Call(f"GET {V3}/topics", '"topic_name"', count), Call(f"GET {TOPIC}/partitions", '"partition_id"', few),
        Call(f"GET {V3}/brokers/{{broker}}/partition-replicas", '"partition_id"', count),
        Call(f"GET {PARTITION}/reassignment", '"data":[]', values={"topic": "-", "partition": "-"}),
        replace(create, after=(delete,)), replace(delete, before=(create,)),
        Call(f"PATCH {TOPIC}", '"partitions_count":2', body={"partitions_count": 2}, values=NEW, before=(create,), after=(delete,))]


def settings() -> list[Call]:
    calls = []
    for path, key in ((TOPIC + "/configs", "retention.bytes"), (V3 + "/brokers/{broker}/configs", "log.retention.bytes"), (V3 + "/broker-configs", "log.retention.bytes")):
        values = {"config": key}
        put = Call(f"PUT {path}/{{config}}", body={"value": "9000000000{new}"}, values=values)
        get = Call(f"GET {path}/{{config}}", '"9000000000{new}"', values=values)
        calls += [replace(put, after=(get,)), replace(get, before=(put, get)), Call(f"GET {path}", key),
                  Call(f"POST {path}:alter", body={"data": [{"name": key, "value": "9000000000{new}"}]}, after=(get,)),
                  Call(f"DELETE {path}/{{config}}", values=values, before=(put, get))]
    return calls


def acls(count: int, few: int) -> list[Call]:
    def acl(name: str) -> dict[str, str]:
        return {"resource_type": "TOPIC", "resource_name": name, "pattern_type": "LITERAL", "principal": "User:u{new}", "host": "*", "operation": "READ",
                "permission": "ALLOW"}

    query = "?resource_type=ANY&pattern_type=ANY&principal=User:u{new}&operation=ANY&permission=ANY"
    create, delete = Call(f"POST {V3}/acls", body=acl("one")), Call(f"DELETE {V3}/acls", '"resource_name"', query=query)
    listed = replace(delete, route=f"GET {V3}/acls")
    return [Call(f"GET {V3}/acls", '"resource_name"', count), replace(create, after=(listed, delete)), replace(delete, before=(create, listed)),
            Call(f"POST {V3}/acls:batch", body={"data": [acl(f"t{number}") for number in range(few)]}, after=(replace(listed, count=few), replace(delete, count=few)))]


def groups(count: int, few: int) -> list[Call]:
    consumer, partition = GROUP + "/consumers/{consumer}", "/{topic}/partitions/{partition}"
    return [Call(f"GET {V3}/consumer-groups", '"consumer_group_id"', count), Call(f"GET {GROUP}", '"wide"'), Call(f"GET {GROUP}/consumers", '"consumer_id"', few),
            Call(f"GET {consumer}", "member-0"), Call(f"GET {consumer}/assignments", '"partition_id"', few), Call(f"GET {consumer}/assignments{partition}", '"partition_id"'),
            Call(f"GET {GROUP}/lags", '"partition_id"', few), Call(f"GET {GROUP}/lags{partition}", '"lag"'), Call(f"GET {GROUP}/lag-summary", '"total_lag"')]


def writes(few: int) -> list[Call]:
    values, record = {"topic": "topic-1"}, {"value": {"type": "JSON", "data": {"n": 1}}}
    return [*(Call(f"POST /topics/{{topic}}{more}", '"error":null', few, {"records": [{"value": {"n": 1}}] * few}, values=values, media_type=V2_JSON)
              for more in ("", "/partitions/{partition}")),
            Call("POST /events/{topic}", '"offset"', few, [{"n": 1}] * few, values=values),
            Call(f"POST {TOPIC}/records", '"offset"', few, "\n".join([json.dumps(record)] * few), values=values),
            Call(f"POST {TOPIC}/records:batch", '"offset"', 10, {"entries": [record | {"id": str(number)} for number in range(10)]}, values=values)]


def consumers(few: int) -> list[Call]:
    """Each call has a new consumer, which reads the partitions of "wide"."""
    def step(route: str, text: str = "", count: int = 1, body: object = None, query: str = "") -> Call:
        method, _, rest = route.partition(" ")
        return Call(f"{method} {INSTANCE}{rest}", text, count, body, query, {"group": "reader", "instance": "c{new}"})

    partitions = [{"topic": "wide", "partition": number} for number in range(few)]
    offsets = {"offsets": [partition | {"offset": 0} for partition in partitions]}
    create = Call("POST /consumers/{group}", "base_uri", body={"name": "c{new}", "auto.offset.reset": "earliest", "auto.commit.enable": "false"}, values={"group": "reader"})
    delete, assign, subscribe = step("DELETE"), step("POST /assignments", body={"partitions": partitions}), step("POST /subscription", body={"topics": ["wide"]})
    assigned, subscribed = step("GET /assignments", '"partition"', few), step("GET /subscription", "wide")
    commit, committed = step("POST /offsets", body=offsets), step("GET /offsets", '"offset"', few, {"partitions": partitions})
    calls = [replace(assign, after=(assigned,)), replace(assigned, before=(assign,)), replace(subscribe, after=(subscribed,)), replace(subscribed, before=(subscribe,)),
             replace(step("DELETE /subscription"), before=(subscribe,), after=(step("GET /subscription", "[]"),)),
             replace(commit, before=(assign,), after=(committed,)), replace(committed, before=(assign, commit)),
             replace(step("POST /positions", body=offsets), before=(assign,)),
             *(replace(step(f"POST /positions/{end}", body={"partitions": partitions}), before=(assign,)) for end in ("beginning", "end")),
             replace(step("GET /records", '"offset"', few, query="?timeout=60000"), before=(step("POST /assignments", body={"partitions": [{"topic": "topic-0", "partition": 0}]}),))]
    return [replace(create, after=(delete,)), replace(delete, before=(create,)),
            *(replace(call, before=(create, *call.before), after=(*call.after, delete)) for call in calls)]


def cases(stack: contextlib.ExitStack, binary: str, count: int) -> list[Case]:
    lab = Lab(stack, binary, objects.SETTINGS)
    made = objects.Objects(lab, count)
    few = made.few
    calls = {f"{count:,} topics": [*FRAME, *metadata(count, few), *settings()], f"{count:,} ACLs": acls(count, few), f"{count:,} groups": groups(count, few),
             f"{few:,} records": writes(few), f"{few:,} partitions": consumers(few)}
    require_all("routes", (call.route for some in calls.values() for call in some), lab.routes("rest"))
    made.add_topics()
    made.add_groups()
    made.add_acls()
    lab.site.write("topic-0", *["a record"] * few)
    proxy = lab.platform.start("rest", {"schema.registry.url": lab.registry.url, "highwater.rest.acls.as.service": "true"})
    cluster = ok(proxy.get("/v3/clusters"))["data"][0]["cluster_id"]
    caller = Caller(lab, proxy, {"cluster": cluster, "topic": "wide", "partition": "0", "broker": "1", "replica": "1", "group": "wide", "consumer": "member-0"})
    return [caller.case(call, size) for size, some in calls.items() for call in some]
