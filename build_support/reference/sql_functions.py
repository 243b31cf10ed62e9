"""sql-functions.md, from SHOW FUNCTIONS and DESCRIBE FUNCTION."""

from typing import Any

from build_support.reference.markdown import code, header, table
from tests.harness.services import Http


def execute(server: Http, statements: str) -> Any:
    response = server.post("/ksql", {"ksql": statements})
    if response.status != 200:
        raise RuntimeError(f"{statements[:200]}: {response}")
    return response.json()


def page(server: Http) -> list[str]:
    functions = execute(server, "SHOW FUNCTIONS;")[0]["functions"]
    lines = header("SQL functions", "The signatures of the built-in functions, as `DESCRIBE FUNCTION` shows them.")
    for category in sorted({function["category"] for function in functions}):
        names = [function["name"] for function in functions if function["category"] == category]
        described = execute(server, "".join(f"DESCRIBE FUNCTION `{name}`;" for name in names))
        rows = [(code(overload["description"].removesuffix(overload["returnType"]).strip()), code(overload["returnType"]))
                for function in described for overload in function["functions"]]
        lines += [f"## {category.capitalize()}", "", *table(("function", "result"), rows)]
    return lines
