"""Seeded queries over captured tables, whose answers must equal PostgreSQL's. `python3 -m tests.sql.generated --help` has the options of a long run."""
