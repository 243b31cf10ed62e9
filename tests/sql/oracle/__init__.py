"""Compares the results of the live SQL server with PostgreSQL's. tests/sql/interop/README.md describes it, and lists where a streaming
result differs from a batch result by definition."""
