"""read_tickets.py URL TABLE ID: prints what Django's fields read from the table, and what their lookups find."""

import sys
import uuid

import django
from django.conf import settings
from django.contrib.postgres.aggregates import JSONBAgg
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.db.models.functions import JSONObject
from psycopg.conninfo import conninfo_to_dict

url, table, first = sys.argv[1:]
options = conninfo_to_dict(url)
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}})
django.setup()


class Ticket(models.Model):  # type: ignore[misc]
    id = models.UUIDField(primary_key=True)
    n = models.IntegerField()
    seats = models.SmallIntegerField(null=True)
    rank = models.TextField(null=True)
    attrs = models.JSONField(null=True)
    related = ArrayField(models.UUIDField(null=True), null=True)
    sizes = ArrayField(models.SmallIntegerField(), null=True)

    class Meta:
        app_label = "desk"
        db_table = table


tickets = Ticket.objects.order_by("n")
print(*tickets.values(), sep="\n")
print(Ticket.objects.get(pk=uuid.UUID(first)).id == uuid.UUID(first))
LOOKUPS: dict[str, object] = {
    "id__in": [uuid.UUID(first)], "seats__lt": 8, "rank__gt": "low", "attrs__color": "red", "attrs__box__w": 1.5, "attrs__size__gte": 10, "attrs__tags__0": "a",
    "attrs__color__in": ["red", "green"], "attrs__color__icontains": "LU", "attrs__contains": {"tags": ["a"]}, "attrs__contained_by": {"size": 9, "gift": True, "x": 1},
    "attrs__has_key": "box", "attrs__has_keys": ["color", "size"], "attrs__has_any_keys": ["box", "gift"], "attrs__gift__isnull": True,
    "attrs": {"gift": True, "size": 9}, "related__contains": [uuid.UUID(first)], "sizes__contains": [-2]}
for lookup, value in LOOKUPS.items():
    print(lookup, list(tickets.filter(**{lookup: value}).values_list("n", flat=True)))
print(list(Ticket.objects.order_by("attrs__size", "-rank", "n").values_list("attrs__size", "attrs__box__w", "rank")))
print(list(tickets.annotate(it=JSONObject(id="id", attrs="attrs")).values_list("it", flat=True)))
print(tickets.aggregate(models.Max("rank"), models.Sum("seats"), all=JSONBAgg("attrs", order_by="n")))
