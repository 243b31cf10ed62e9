"""read_django.py URL: prints the fields that inspectdb finds in the view, and the rows that its model reads through cursors on the server."""

import io
import sys
from typing import Any

import django
from django.conf import settings
from django.core.management import call_command
from django.db import transaction
from psycopg.conninfo import conninfo_to_dict

options = conninfo_to_dict(sys.argv[1])
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}}, USE_TZ=False,
                   TIME_ZONE="UTC")
django.setup()

source = io.StringIO()
call_command("inspectdb", include_views=True, stdout=source)
models: dict[str, Any] = {"__name__": "shop.models"}
exec(source.getvalue().replace("class Meta:", "class Meta:\n        app_label = 'shop'"), models)
print(*sorted((field.column, type(field).__name__) for field in models["Typed"]._meta.fields if not field.auto_created), sep="\n")
rows = models["Typed"].objects.filter(id__lt=9).order_by("id").values()
# Outside a transaction, Django declares its cursor WITH HOLD.
print(*rows.iterator(chunk_size=2), sep="\n")
with transaction.atomic():
    print(*rows.iterator(chunk_size=2), sep="\n")
