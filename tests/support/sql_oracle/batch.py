"""The results that PostgreSQL computes."""

import json

from postgres import Postgres, literal

from .model import Query, Row, Scalar, Source


def load(source: Source, rows: list[Row]) -> str:
    """NAME has a stream's records or a table's last rows. NAME_history has each version of a row, from `ts` to `until`."""
    name, key = source.name, source.columns[0].name
    records = [{key: row.key, "ts": row.time, "place": place, "is_null": row.values is None, **(row.values or {})}
               for place, row in enumerate(rows) if row.source is source]
    columns = ", ".join(f"{column.name} {column.type.batch}" for column in source.columns)
    log = f"json_to_recordset({literal(json.dumps(records))}) AS log({columns}, ts bigint, place integer, is_null boolean)"
    if not source.is_table:
        return f"CREATE TEMP TABLE {name} AS SELECT * FROM {log} WHERE NOT is_null; ANALYZE {name};"
    never = 2**62
    versions = f"SELECT *, lead(ts, 1, {never}) OVER (PARTITION BY {key} ORDER BY place) AS until FROM {log}"
    return (f"CREATE TEMP TABLE {name}_history AS SELECT * FROM ({versions}) v WHERE NOT is_null AND {key} IS NOT NULL;"
            f"CREATE TEMP TABLE {name} AS SELECT * FROM {name}_history WHERE until = {never};")


def batch_results(database: Postgres, sources: list[Source], rows: list[Row], queries: list[Query]) -> dict[Query, list[list[Scalar]]]:
    script = ["SET jit = off;", *(load(source, rows) for source in sources)]
    for query in queries:
        columns = ", ".join(column.name for column in query.columns)
        script += [f"CREATE TEMP TABLE {query.name} AS {query.batch};",
                   f"SELECT COALESCE(jsonb_agg(jsonb_build_array({columns})), '[]') FROM {query.name};"]
    return dict(zip(queries, map(json.loads, database.run("\n".join(script)).splitlines()), strict=True))
