"""Every route of the Schema Registry, which holds many subjects. A new route fails this part until it has a call."""

import contextlib
from dataclasses import replace

from bench.services.calls import FRAME, Call, Caller
from bench.services.lab import Lab, expect, require_all
from bench.services.objects import Objects, long_schema
from bench.services.table import Case
from tests.harness.cpu_time import cpu_seconds
from tests.harness.schema_registry import ok, record

SUBJECT = "/subjects/{subject}"
VERSION = SUBJECT + "/versions/{version}"
RESOURCE = "/associations/resources/{resource}"
LONG, NEW = {"subject": "long"}, {"subject": "new-{new}"}


def association(name: str, subject: str, **members: str) -> dict[str, object]:
    return {"resourceName": name, "resourceNamespace": "cluster", "resourceId": name, "associations": [{"subject": subject} | members]}


def reads(count: int, few: int) -> list[Call]:
    return [
        Call("GET /subjects", "topic-", count), Call("GET /schemas", '"subject"', min(count, 1000)), Call("GET /schemas/types", "AVRO"),
        *(Call(f"GET {path}", "Base") for path in ("/schemas/ids/{id}", "/schemas/ids/{id}/schema", "/schemas/guids/{guid}", VERSION, VERSION + "/schema")),
        *(Call(f"GET /schemas/ids/{{id}}/{what}", "copy-", few) for what in ("versions", "subjects")), Call("GET /schemas/guids/{guid}/ids", '"id"'),
        *(Call(f"GET {VERSION}/{word}", ",", count - 1) for word in ("referencedby", "referencedBy")),
        Call(f"GET {SUBJECT}/versions", ",", few - 1, values=LONG), Call(f"GET {SUBJECT}/metadata", "field1", query="?key=step&value=1", values=LONG),
        Call(f"POST {SUBJECT}", '"version":1', body={"schema": long_schema(1), "metadata": {"properties": {"step": "1"}}}, values=LONG),
        *(Call(f"POST /compatibility{path}", "true", body={"schema": long_schema(0)}, values=LONG) for path in (SUBJECT + "/versions", VERSION)),
        Call("GET /associations/subjects/{subject}", "resource-0", values={"subject": "topic-0-value"}), Call(f"GET {RESOURCE}", "topic-0-value"),
        Call("GET /associations/resources/{namespace}/{name}", "topic-", few, values={"namespace": "cluster", "name": "-"}),
        Call("POST /associations:batchGet", "topic-0-value", body={"requests": [{"resourceId": "resource-0"}]})]


def changes() -> list[Call]:
    register = Call(f"POST {SUBJECT}/versions", '"id"', body={"schema": record("New{new}", id="long")}, values=NEW)
    remove = Call(f"DELETE {SUBJECT}", "[1", values=NEW)
    purge = replace(remove, query="?permanent=true")
    resource = {"resource": "new-{new}"}
    associate = Call("POST /associations", "new-", body=association("new-{new}", "base"))
    dissociate = Call(f"DELETE {RESOURCE}", values=resource)
    calls = [
        replace(register, after=(remove, purge)), replace(remove, before=(register,), after=(purge,)),
        Call(f"DELETE {VERSION}", "1", values=NEW, before=(register,), after=(purge,)),
        Call(f"POST {VERSION}/tags", '"version":2', body={"metadata": {"properties": {"k": "v"}}}, values=NEW, before=(register,), after=(remove, purge)),
        replace(associate, after=(dissociate,)), replace(associate, route=f"PUT {RESOURCE}", values=resource, after=(dissociate,)),
        Call("POST /associations:batchMutate", "WEAK", body={"requests": [association("new-{new}", "base", opType="UPSERT")]}, after=(dissociate,)),
        replace(dissociate, before=(associate,), after=(Call(f"GET {RESOURCE}", "[]", values=resource),))]
    for kind, body, text in (("config", {"compatibility": "FULL"}, "FULL"), ("mode", {"mode": "READONLY"}, "READONLY")):
        for path in (f"/{kind}", f"/{kind}/{{subject}}"):
            put, delete = Call(f"PUT {path}", text, body=body), Call(f"DELETE {path}", text)
            calls += [replace(put, after=(delete,)), Call(f"GET {path}", text, before=(put,), after=(delete,)), replace(delete, before=(put,))]
    return calls


def server_calls(count: int) -> list[Call]:
    in_context = Call("POST /contexts/{context}/subjects/s/versions", '"id"', body={"schema": '"int"'}, values={"context": ".gone{new}"})
    emptied = (in_context, *(replace(in_context, route="DELETE /contexts/{context}/subjects/s", text="[1]", body=None, query=query) for query in ("", "?permanent=true")))
    return [*FRAME, *(Call(route, "{") for route in ("GET /", "POST /", "GET /contexts/{context}", "GET /v1/metadata/version", "GET /v1/metadata/deployment")),
            Call("GET /v1/metadata/id", "kafka-cluster"), Call("GET /status/ready", "true"), Call("GET /_health", "true"), Call("GET /contexts", '"."'),
            Call("GET /highwater/uses", "topic-", count), Call("GET /highwater/configured-subjects", "long"),
            Call("DELETE /contexts/{context}", values=in_context.values, before=emptied)]


def cases(stack: contextlib.ExitStack, binary: str, count: int) -> list[Case]:
    lab = Lab(stack, binary)
    objects, registry, size = Objects(lab, count), lab.registry, f"{count:,} subjects"
    routes = lab.routes("registry")
    objects.add_subjects()
    ok(registry.put("/config/long", {"compatibility": "BACKWARD_TRANSITIVE"}))
    for number in range(objects.few):
        ok(registry.post("/associations", association(f"resource-{number}", f"topic-{number}-value")))

    def restart() -> float:
        registry.stop()
        registry.start().wait_ready()
        seconds = cpu_seconds(registry.process.pid)
        expect(registry.get("/subjects").body, "topic-", count)
        return seconds

    operations = reads(count, objects.few) + changes()
    calls = [*operations, *(replace(call, route=call.route.replace(" ", " /contexts/{context}")) for call in operations), *server_calls(count)]
    require_all("routes", (call.route for call in calls), routes)
    guid = ok(registry.get("/schemas/ids/1"))["guid"]
    caller = Caller(lab, registry, {"subject": "base", "version": "1", "id": "1", "guid": guid, "resource": "resource-0", "context": ":.:"})
    return [*(caller.case(call, size) for call in calls), Case("the registry's start", size, restart)]
