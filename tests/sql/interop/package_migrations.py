"""The Debian package index as a table, and a migration of each kind for it."""

import itertools

from tests.harness import corpus

TABLE = """CREATE TABLE packages (id int PRIMARY KEY, name varchar(100) NOT NULL, version varchar(100), section varchar(40), bytes int, kibibytes varchar(12),
    summary text);"""
# Where the databases differ: PostgreSQL's statement, and then MariaDB's.
CHANGES = {
    "add a column": "ALTER TABLE packages ADD downloads int NOT NULL DEFAULT 7",
    "rename a column": "ALTER TABLE packages RENAME COLUMN section TO area",
    "widen a column": ("ALTER TABLE packages ALTER bytes TYPE bigint; UPDATE packages SET bytes = bytes * 1000 WHERE id % 50 = 0",
                       "ALTER TABLE packages MODIFY bytes bigint; UPDATE packages SET bytes = bytes * 1000 WHERE id % 50 = 0"),
    "convert a column": ("ALTER TABLE packages ALTER kibibytes TYPE int USING length(kibibytes)",
                         "UPDATE packages SET kibibytes = length(kibibytes); ALTER TABLE packages MODIFY kibibytes int"),
    "change the key": ("ALTER TABLE packages DROP CONSTRAINT packages_pkey, ADD PRIMARY KEY (name, id)",
                       "ALTER TABLE packages DROP PRIMARY KEY, ADD PRIMARY KEY (name, id)"),
    "drop a column and convert another": ("ALTER TABLE packages DROP summary, ALTER downloads TYPE text",
                                          "ALTER TABLE packages DROP summary, MODIFY downloads varchar(12) NOT NULL"),
    "add a table": "CREATE TABLE areas (area varchar(40) PRIMARY KEY, n bigint);"
                   "INSERT INTO areas SELECT area, COUNT(*) FROM packages WHERE area IS NOT NULL GROUP BY area"}


def scripts(is_postgres):
    """Pairs of a name and its statements."""
    def literal(text):
        return "NULL" if text is None else "'" + (text if is_postgres else text.replace("\\", "\\\\")).replace("'", "''") + "'"

    rows = (f"({number}, {', '.join(literal(it.get(field)) for field in ('package', 'version', 'section', 'size', 'installed-size', 'description'))})"
            for number, it in enumerate(corpus.packages()))
    inserts = iter(lambda: ", ".join(itertools.islice(rows, 5000)), "")
    return [("load", TABLE + "".join(f"INSERT INTO packages VALUES {it};" for it in inserts)),
            *((name, it if isinstance(it, str) else it[not is_postgres]) for name, it in CHANGES.items())]
