"""Each function, operator, cast and aggregate that PostgreSQL has too gives its type and value, or an error.

The calls come from SHOW FUNCTIONS and PostgreSQL's catalog, so a new function is compared without a change here. The manual lists the
differences that remain, and DIFFERENCES recognizes each of them.
"""

import itertools
import json
import random
import re
import unittest
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from decimal import Decimal

from tests.harness.databases.postgres import Postgres, literal
from tests.harness.paths import DOCS
from tests.sql.support.postgres_client import ZONES, Answer, Client
from tests.sql.support.postgres_port import PostgresTest, needs_psql
from tests.sql.support.server import eventually

NUMERIC, DOUBLE, INSTANT = "numeric(20,3)", "double precision", "timestamptz"
SAMPLES = {
    "int": ["0", "1", "-1", "2", "7", "-15", "2147483647", "-2147483648"],
    "bigint": ["0", "3", "-25", "1749", "9223372036854775807", "-9223372036854775808"],
    NUMERIC: ["0", "0.5", "2.5", "-2.5", "17.495", "-0.001", "99999999999999999.999"],
    DOUBLE: ["0", "0.5", "2.5", "-3.5", "0.1", "1e15", "1.5e308", "1e-300", "NaN", "-Infinity"],
    "real": ["0", "0.1", "-2.5", "16777216", "3e38"],
    "text": ["", "a", "Ab c,dE-f", " ab ", "é😀ß", "12", "-2.5", "b", "%_\\", "t", "2024-02-29", "2024-03-31 02:30:00+05"],
    "boolean": ["true", "false"],
    "date": ["1970-01-01", "2024-02-29", "1969-12-31", "2021-01-03", "9999-12-31"],
    "time": ["00:00:00", "13:25:07.5", "23:59:59.999"],
    "timestamp": ["1970-01-01 00:00:00", "2024-01-31 13:25:07.5", "1969-12-31 23:59:59.999", "2024-03-31 02:30:00", "2024-11-03 01:30:00"],
    INSTANT: ["1970-01-01 00:00:00+00", "2024-02-29 23:30:07.5+00", "2024-03-30 12:00:00+01", "2024-10-27 01:30:00+00", "2024-11-03 01:30:00"],
    "interval": ["0 seconds", "90 minutes", "-1.5 seconds", "2 days 3 hours", "1 day", "24 hours", "1 mon -1 day", "-1 year 2 mons 36:00:00.25"],
    "bytea": ["", "ab", "\\x00ff"],
}
DOCUMENTS = ["null", "true", "1", "1.50", "-2.5e2", '"a"', "[]", "{}", '["a", 1.5, null, [1, {"b": 2}]]', '{"b": [1, "a", {"a": null}], "a": 1.0}',
             '{"a": 1}', ' {"bb" : {"a":"é\\n\\u0001\\"]"}, "a":2,"c":false,  "a":-0.001} ', '[1.5, "a"]']
# Only captured columns and casts have these types.
CAPTURED = {"jsonb": DOCUMENTS, "json": DOCUMENTS, "smallint": ["0", "-1", "7", "200", "32767", "-32768"],
            "uuid": ["a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "{A0EEBC999C0B4EF8BB6D6BB9BD380A12}", "0000-0000-0000-0000-0000-0000-0000-000f"]}
ARRAYS = {"int[]": ["ARRAY[1]", "ARRAY[3, NULL, -1, 3]"], "text[]": ["ARRAY['a', NULL, '', 'b c']"]}
NUMBERS = ["int", "bigint", NUMERIC, DOUBLE, "real"]
TIMES = ["date", "timestamp", INSTANT]
# The types to try for a parameter of PostgreSQL.
ARGUMENTS = {"int4": ["int"], "int8": ["int", "bigint"], "numeric": NUMBERS[:3], "float8": NUMBERS, "float4": ["real"], "text": ["text"],
             "bool": ["boolean"], "date": ["date"], "time": ["time"], "timestamp": TIMES, "timestamptz": TIMES, "interval": ["interval"],
             "bytea": ["bytea"], "anyarray": list(ARRAYS), "anycompatiblearray": list(ARRAYS), "anycompatible": ["int", "text"],
             "anyelement": [*SAMPLES, *CAPTURED], "any": [*SAMPLES, *CAPTURED], "jsonb": ["jsonb"], "json": ["json"], "uuid": ["uuid"], "int2": ["smallint"]}
UNITS = "millennium century decade year quarter month week day hour minute second milliseconds microseconds".split()
FIELDS = [*UNITS, "epoch", "dow", "isodow", "doy", "isoyear", "timezone", "timezone_hour"]
PATTERNS = ["", "b", "^a", "[a-c]+", r"(\w)(\w)", r"\s*", r"\d", "a|ab", ".", "[[:upper:]]", r"\mc", "(?i)D", "x*"]
CASES_PER_FORM = 48
INTERVAL = 1186


@dataclass(frozen=True)
class Case:
    expression: str
    ours: Answer
    theirs: Answer

    def numbers(self) -> tuple[Decimal, Decimal] | None:
        ours, theirs = self.ours, self.theirs
        if ours.type == theirs.type and ours.type in (700, 701, 1700) and ours.text and theirs.text:
            return Decimal(ours.text), Decimal(theirs.text)
        return None

    def is_near(self, digits: int) -> bool:
        pair = self.numbers()
        return pair is not None and all(it.is_finite() for it in pair) and abs(pair[0] - pair[1]) <= abs(pair[1]).scaleb(-digits)

    def theirs_fails(self, code: str) -> bool:
        return self.theirs.type is None and str(self.theirs.text).startswith(code)

    def is_equal(self) -> bool:
        """A double may have two shortest texts."""
        pair = self.numbers()
        return self.ours == self.theirs or (self.ours.type == 701 and pair is not None and float(pair[0]) == float(pair[1]) != 0)

    def has(self, pattern: str) -> bool:
        return re.search(pattern, self.expression, re.IGNORECASE) is not None


def milliseconds_of(interval: str) -> Decimal:
    days, clock = re.search(r"(-?\d+) day", interval), re.search(r"(-?)(\d+):(\d+):([\d.]+)", interval)
    seconds = (int(clock[2]) * 3600 + int(clock[3]) * 60 + Decimal(clock[4])) * (-1 if clock[1] else 1) if clock else Decimal(0)
    return (seconds + (int(days[1]) * 86_400 if days else 0)) * 1000


def is_same_length(case: Case) -> bool:
    if case.ours.type != INTERVAL or case.theirs.type != INTERVAL:
        return False
    return abs(milliseconds_of(str(case.ours.text)) - milliseconds_of(str(case.theirs.text))) < 1


def is_below_38_places(case: Case) -> bool:
    pair = case.numbers()
    return case.ours.type == 1700 and pair is not None and abs(pair[0] - pair[1]) < Decimal("1e-38")


def has_other_rounding_errors(case: Case) -> bool:
    return case.has(r"\b(avg|corr|stddev\w*|var\w+)\(") and case.ours.type == 701 and (case.is_near(14) or case.theirs_fails("22003"))


# By the first cell of their row in the manual.
DIFFERENCES: dict[str, Callable[[Case], bool]] = {
    "a `numeric` below 10^-38": is_below_38_places,
    "averages, variances and correlations in `double precision`": has_other_rounding_errors,
    "`percentile_cont` of intervals": lambda case: case.has("percentile_cont") and is_same_length(case),
    "a cast to `varchar(n)`": lambda case: (case.ours.type, case.theirs.type) == (25, 1043) and case.ours.text == case.theirs.text,
    "an array of arrays": lambda case: case.ours.type == 114 and case.has(r"^ARRAY\[(ARRAY|NULLIF\(ARRAY)"),
    "alternatives in a regular expression": lambda case: case.has(r"^regexp_.*'a\|ab'"),
    "`width_bucket` next to its last bound": lambda case: (case.has(rf"^width_bucket.*'{case.ours.text}' AS \w+\)\)")
                                                           and case.theirs.text in (str(int(case.ours.text) + 1), "-2147483648")),
}


class Reference(Postgres):
    """Gives the answers to many expressions in one call."""

    def __init__(self) -> None:
        super().__init__()
        self.run("CREATE DATABASE compared LOCALE 'C.utf8' TEMPLATE template0")
        self.ask("""CREATE FUNCTION answer(expression text) RETURNS json LANGUAGE plpgsql AS $$ DECLARE found json; BEGIN
            EXECUTE 'SELECT json_build_array(pg_typeof(x)::oid::int, CASE WHEN num_nonnulls(x) = 1 THEN format(''%s'', x) END) FROM (SELECT '
                || expression || ' AS x) t' INTO found;
            RETURN found;
            EXCEPTION WHEN OTHERS THEN RETURN json_build_array(NULL, SQLSTATE || ' ' || SQLERRM); END $$""")

    def ask(self, text: str) -> str:
        answer: str = self.run(text, database="compared")
        return answer

    def evaluate(self, expressions: Sequence[str], zone: str) -> list[Answer]:
        found = self.ask(f"SET TIME ZONE '{zone}'; SELECT json_agg(answer(e) ORDER BY n) "
                         f"FROM json_array_elements_text({literal(json.dumps(expressions))}) WITH ORDINALITY t (e, n)")
        return [Answer(*(it or (None, "no row"))) for it in json.loads(found)]

    def signatures(self, kind: str) -> list[tuple[str, list[str]]]:
        """Those whose result depends only on the arguments and the session's settings."""
        found: list[tuple[str, list[str]]] = json.loads(self.ask(f"""SELECT json_agg(json_build_array(proname,
            ARRAY(SELECT typname FROM unnest(proargtypes) WITH ORDINALITY a (t, n) JOIN pg_type ON oid = t ORDER BY n)) ORDER BY oid)
            FROM pg_proc WHERE prokind = '{kind}' AND NOT proretset AND provolatile <> 'v' AND (pronargs > 0 OR provolatile = 'i')"""))
        return found


def values_of(type_name: str) -> list[str]:
    if type_name in ARRAYS:
        return [*ARRAYS[type_name], "NULLIF({0}, {0})".format(ARRAYS[type_name][0])]
    form = "({}::{})" if type_name == "bytea" else "CAST({} AS {})"
    return [form.format(text, type_name) for text in (*map(literal, (SAMPLES | CAPTURED)[type_name]), "NULL")]


def cases_of(form: str, *types: str) -> list[str]:
    """All combinations of values for the `{}` of a form, or a fixed choice of them."""
    cases = [form.format(*values) for values in itertools.product(*map(values_of, types))]
    return cases if len(cases) <= CASES_PER_FORM else random.Random(form + str(types)).sample(cases, CASES_PER_FORM)


def operator_forms() -> Iterator[list[str]]:
    related = [*itertools.product(NUMBERS, repeat=2), *itertools.product([*TIMES, "time", "interval"], repeat=2),
               *((it, it) for it in ("text", "boolean", "bytea", *ARRAYS)), ("date", "int"), ("int", "date"),
               *(("interval", it) for it in NUMBERS), ("int", "interval")]
    for types in related:
        for operator in ("+", "-", "*", "/", "%", "^", "=", "<", "IS DISTINCT FROM"):
            yield cases_of(f"({{}} {operator} {{}})", *types)
        for form in ("COALESCE({}, {})", "GREATEST({}, {})", "NULLIF({}, {})"):
            yield cases_of(form, *types)[::3]
    for name in (*SAMPLES, *ARRAYS):
        for form in ("(-{})", "({} IS NULL)", "('x' || {})", "({} || 'x')", "ARRAY[{}]", "(NOT {})", "({} IS NOT TRUE)"):
            yield cases_of(form, name)
        for form in ("({} || {})", "({} >= {})", "({} <> {})", "LEAST({}, {})", "({} NOT IN ({}, NULL))", "({} AND {})", "({} OR {})"):
            yield cases_of(form, name, name)
        for form in ("({} BETWEEN {} AND {})", "({} IN ({}, {}))", "CASE {} WHEN {} THEN {} END"):
            yield cases_of(form, name, name, name)[::3]
        for target in (*SAMPLES, "numeric", "numeric(5)", "varchar(2)", "smallint", "float"):
            yield cases_of(f"CAST({{}} AS {target})", name)
    for name in ARRAYS:
        yield cases_of("({})[{}]", name, "int")
    for operator in ("LIKE", "NOT ILIKE", "SIMILAR TO"):
        yield cases_of(f"({{}} {operator} {{}})", "text", "text")
    for number in ("2.5", "100", "1e3", "0.10", "3000000000", "'2'"):
        for name, operator in itertools.product(NUMBERS, "+*/%="):
            yield cases_of(f"({{}} {operator} {number})", name)


def special_forms() -> Iterator[list[str]]:
    """Calls with a syntax of their own, and with arguments that few texts are valid for."""
    for name in (*TIMES, "time", "interval"):
        for field in FIELDS:
            yield cases_of(f"EXTRACT({field} FROM {{}})", name)
            yield cases_of(f"date_part('{field}', {{}})", name)
        for unit in UNITS:
            yield cases_of(f"date_trunc('{unit}', {{}})", name)
        for pattern in ("YYYY-MM-DD HH24:MI:SS.MS", "Dy Mon FMDD HH12 AM", "IYYY-IW Q DDD D", "Month Day YY", "TZ OF", "DDD HH12 AM FMMI SSSS US"):
            yield cases_of(f"to_char({{}}, '{pattern}')", name)
        for zone in (*ZONES, "+02", "CET"):
            yield cases_of(f"({{}} AT TIME ZONE '{zone}')", name)
        for length in ("1 day", "1 month", "-1 year 2 hours", "36 hours"):
            yield cases_of(f"({{}} + INTERVAL '{length}')", name) + cases_of(f"({{}} - INTERVAL '{length}')", name)
        for text in ("2024-02-29", "2024-03-31 00:30:00+01", "13:25:07.5"):
            yield cases_of(f"({{}} < '{text}')", name)
    for name, pattern in itertools.product(NUMBERS, ("999", "FM9,990.00", "0000.9")):
        yield cases_of(f"to_char({{}}, '{pattern}')", name)
    for pattern in PATTERNS:
        for form in ("({} ~ '%s')", "({} !~* '%s')", "regexp_replace({}, '%s', '<\\&>')", "regexp_replace({}, '%s', '$1', 'gi')",
                     "regexp_split_to_array({}, '%s')", "SUBSTRING({} FROM '%s')"):
            yield cases_of(form % pattern, "text")
    yield cases_of("SUBSTRING({} FROM {} FOR {})", "text", "int", "int")
    for form in ("POSITION({} IN {})", "TRIM(LEADING {} FROM {})", "TRIM(BOTH {} FROM {})", "concat_ws(',', {}, {})"):
        yield cases_of(form, "text", "text")
    for text, pattern in itertools.product(("2024-02-29", "2023-02-29", "20240331023000", "2024-11-03 01:30:07.5", "29 Feb 2024 1 PM", " 1969-1-2"),
                                           ("YYYY-MM-DD", "YYYYMMDDHH24MISS", "YYYY-MM-DD HH24:MI:SS.US", "DD Mon YYYY HH12 AM")):
        yield [f"to_date('{text}', '{pattern}')", f"to_timestamp('{text}', '{pattern}')"]
    for text in ("1.5 weeks", "1.55 years", "0.7 mons", "@ 1 day 2 hrs ago", "1-2 3 4:05", "-1-2", "3 -4:05:06.7", "1:30.5", "90", "7 us", "P1Y-2M3W4DT5H6M7.5S",
                 "PT36H", "P", "1 day, 2 hours", "- 2 d", "1 fortnight", "1:60", "3000000000 days", "2 centuries 1 decade", ""):
        yield [f"CAST('{text}' AS interval)", f"(INTERVAL '1 day' < '{text}')"]
    for name in TIMES:
        yield cases_of("({} < 'infinity')", name) + cases_of("({} <= '-infinity')", name)
    for form in ("format('%s|%L', {0}, {0})", "({} = ANY('{{1,NULL}}'))", "({} <> ALL('{{1,2}}'))"):
        for name in ("int", "text"):
            yield cases_of(form, name)
    yield cases_of("({} & {})", "int", "bigint")
    for name in ("hex", "base64", "escape"):
        yield cases_of(f"encode({{}}, '{name}')", "bytea")
        yield cases_of(f"decode({{}}, '{name}')", "text")
    yield [f"encode(decode(repeat('61', {size}), 'hex'), 'base64')" for size in (56, 57, 130)]
    yield ["(NULL = NULL)", "CASE WHEN true THEN NULL END", "(ARRAY[1] || '{2}')"]
    for name in ("int", "text"):
        yield cases_of("({} || {})", name, f"{name}[]") + cases_of("({} || {})", f"{name}[]", name)


def captured_forms() -> Iterator[list[str]]:
    """Those of json, jsonb, uuid and smallint that are no plain calls."""
    for name in CAPTURED:
        for form in ("(-{})", "('x' || {})", "ARRAY[{}]", "json_build_array({}, NULL)", "CASE WHEN true THEN {} END"):
            yield cases_of(form, name)
        for operator in ("=", "<", ">=", "IS DISTINCT FROM", "||"):
            yield cases_of(f"({{}} {operator} {{}})", name, name)
        for form in ("COALESCE({}, {})", "GREATEST({}, {})", "NULLIF({}, {})", "({} NOT IN ({}, NULL))", "({} = ANY(ARRAY[{}]))"):
            yield cases_of(form, name, name)
        for form in ("({} BETWEEN {} AND {})", "CASE {} WHEN {} THEN {} END"):
            yield cases_of(form, name, name, name)
        for text in (*CAPTURED[name][-2:], "x"):
            for form in ("({} = %s)", "({} < %s)", "COALESCE({}, %s)"):
                yield cases_of(form % literal(text).replace("{", "{{").replace("}", "}}"), name)
        for other in (*NUMBERS, "text", "boolean", *CAPTURED):
            yield cases_of(f"CAST({{}} AS {other})", name)
            yield cases_of(f"CAST({{}} AS {name})", other)
    for other in ("smallint", *NUMBERS):
        for form in (*(f"({{}} {it} {{}})" for it in "+-*/%<"), "COALESCE({}, {})", "NULLIF({}, {})"):
            yield cases_of(form, "smallint", other)[::2] + cases_of(form, other, "smallint")[::4]
    for pair in itertools.product(values_of("jsonb"), repeat=2):
        yield [f"({pair[0]} {operator} {pair[1]})" for operator in ("<", "@>", "<@", "||")]
    paths = ["'{{}}'", "'{{a}}'", "'{{b,-1}}'", "'{{b,2,a}}'", "'{{b,9}}'", "'{{3,1,b}}'", "'{{-9}}'", "'{{0}}'", "ARRAY['bb', 'a']", "ARRAY['a', NULL]"]
    for name in ("json", "jsonb"):
        for operator, key in itertools.product(("->", "->>", "-", "?"), ("'a'", "'b'", "'bb'", "0", "2", "-1", "-9", "('a' || '')")):
            yield cases_of(f"({{}} {operator} {key})", name)
        for operator, path in itertools.product(("#>", "#>>", "#-", "?|", "?&", "-"), paths):
            yield cases_of(f"({{}} {operator} {path})", name)
        for function in ("extract_path", "extract_path_text"):
            yield cases_of(f"{name}_{function}({{}}, 'b', '2')", name)
        for other in (*SAMPLES, *CAPTURED, *ARRAYS):
            yield cases_of(f"{name}_build_object('k', {{}}, 'a', 1)", other)
            yield cases_of(f"{name}_build_object({{}}, NULL)", other)
    for path, creates in itertools.product(paths, ("true", "false")):
        yield cases_of(f"jsonb_set({{}}, {path}, '[7]', {creates})", "jsonb")
    for form in ("({})['b']", "({} @> '{{\"a\": 1}}')", "({} || '[1]')", "({} -> 'b' -> 2 ->> 'a')"):
        yield cases_of(form, "jsonb")
    for name in ARRAYS:
        yield cases_of("({} @> {})", name, name) + cases_of("({} <@ '{{1,3}}')", name)


@needs_psql
class Comparison(PostgresTest):
    reference: Reference

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.reference = cls.enterClassContext(Reference())

    def setUp(self) -> None:
        super().setUp()
        self.start()
        self.counts: Counter[str] = Counter()
        self.silent: list[Case] = []

    def judge(self, case: Case) -> None:
        if case.ours.type is None:
            verdict = "refused by both" if case.theirs.type is None else "refused"
        elif case.is_equal():
            verdict = "equal"
        else:
            verdict = next((name for name, applies in DIFFERENCES.items() if applies(case)), "silent")
        self.counts[verdict] += 1
        if verdict == "silent":
            self.silent.append(case)

    def assert_no_silent_difference(self, least_equal: int) -> None:
        print(f"{self.id()}: {dict(self.counts.most_common())}")
        self.assertFalse(len(self.silent), "\n" + "\n".join(f"{it.expression}\t{it.ours}\t{it.theirs}" for it in self.silent))
        self.assertGreaterEqual(self.counts["equal"], least_equal)

    def compare(self, forms: Iterable[list[str]], zone: str) -> None:
        client, listed = Client(self, self.port, zone), list(filter(None, forms))
        # What PostgreSQL has no function, operator or cast for is an extension.
        firsts = self.reference.evaluate([form[-1] for form in listed], zone)
        shared = [form for form, first in zip(listed, firsts) if first.type or not str(first.text).startswith(("42", "0A"))]
        expressions = list(itertools.chain(*shared))
        theirs = dict(zip(expressions, self.reference.evaluate(expressions, zone)))
        for form in shared:
            valid = [it for it in form if theirs[it].type]
            invalid = [it for it in form if not theirs[it].type]
            answers = client.evaluate(valid) + [client.evaluate([it])[0] for it in invalid]
            for expression, ours in zip(valid + invalid, answers):
                self.judge(Case(f"{expression} /* {zone} */", ours, theirs[expression]))

    def calls(self, kind: str) -> list[tuple[str, tuple[str, ...]]]:
        """The names that we accept too, with types for their arguments."""
        client = Client(self, self.port)
        listed = {it["name"].lower() for it in self.ksql("SHOW FUNCTIONS;")[0]["functions"]}
        signatures = [(name, types) for name, types in self.reference.signatures(kind) if set(types) <= set(ARGUMENTS)]
        # Other spellings are not listed.
        names = {name for name, _ in signatures if name in listed or "42883" not in str(client.evaluate([f"{name}()"])[0].text)}
        return sorted({(name, types) for name, parameters in signatures if name in names
                       for types in itertools.product(*(ARGUMENTS[it] for it in parameters))})

    def test_functions_operators_and_casts(self) -> None:
        forms = [cases_of(f"{name}({', '.join(['{}'] * len(types))})", *types) for name, types in self.calls("f")]
        # These would fill the memory, or overflow in PostgreSQL 15.
        forms = [[it for it in form if not re.match(r"(repeat|[lr]pad)\(.*'2147483647'|right\(.*'-2147483648'", it)] for form in forms]
        forms += [*operator_forms(), *special_forms()]
        self.compare(forms, ZONES[0])
        for zone in ZONES[1:]:
            self.compare((form for form in forms if re.search("timestamptz|ZONE|to_timestamp|date_trunc", "".join(form[:1]))), zone)
        self.assert_no_silent_difference(29_000)

    def test_json_uuid_and_smallint(self) -> None:
        self.compare(captured_forms(), ZONES[1])
        self.assert_no_silent_difference(6400)

    def create_table(self, name: str, columns: dict[str, str], rows: Sequence[Sequence[str]]) -> None:
        """On both sides. The first column is the key."""
        declared = ", ".join(f"{column} {kind}" + " PRIMARY KEY" * (n == 0) for n, (column, kind) in enumerate(columns.items()))
        inserts = "".join(f"INSERT INTO {name} VALUES ({', '.join(row)});" for row in rows)
        self.reference.ask(f"CREATE TABLE {name} ({declared}); {inserts}")
        for theirs, ours in {"numeric": "decimal", DOUBLE: "double", "text": "string", "bytea": "bytes"}.items():
            declared = declared.replace(theirs, ours)
        client, topic = Client(self, self.port), f"WITH (kafka_topic='{name}', format='JSON', partitions=2)"
        client.query(f"CREATE TABLE {name}_input ({declared}) {topic}; {inserts.replace(f'INTO {name} ', f'INTO {name}_input ')}"
                     f"CREATE MATERIALIZED VIEW {name} WITH (kafka_topic='{name}.view') AS SELECT * FROM {name}_input")
        eventually("the first fill", lambda: client.query(f"SELECT COUNT(*) FROM {name}") == [[str(len(rows))]] and not client.notices)

    def compare_queries(self, queries: Sequence[str], zone: str = "UTC", ours: Sequence[str] = ()) -> None:
        """Each has the columns g and x, and g is different in each row. `ours` are the queries to send instead."""
        client = Client(self, self.port, zone)
        types = self.reference.evaluate([f"(SELECT x FROM ({it}) q LIMIT 1)" for it in queries], zone)
        rows = self.reference.evaluate([f"(SELECT json_object_agg(format('%s', g), CASE WHEN num_nonnulls(x) = 1 THEN format('%s', x) END) "
                                        f"FROM ({it}) q)" for it in queries], zone)
        for query, kind, expected in zip(ours or queries, types, rows):
            if not expected.type and str(expected.text).startswith("42"):
                continue
            found = {g or "": x for g, x in client.exchange(b"Q", query + "\0")}
            if client.error or not expected.type:
                self.judge(Case(query, Answer(None if client.error else client.types[1], client.error), expected))
                continue
            theirs = json.loads(expected.text or "{}")
            cases = [Case(f"{query} /* {g} */", Answer(client.types[1], found.get(g, "no row")), Answer(kind.type, theirs.get(g, "no row")))
                     for g in sorted({*found, *theirs})]
            for case in cases:
                self.judge(case)

    def test_aggregates(self) -> None:
        stored = {name: f"c{n}" for n, name in enumerate(SAMPLES) if name not in ("real", "interval")}
        columns = stored | {"real": f"CAST({stored[NUMERIC]} AS real)", "interval": f"({stored['timestamp']} - TIMESTAMP '2000-01-01')",
                            "smallint": f"CAST({stored['int']} % 1000 AS smallint)", "jsonb": f"to_jsonb({stored['text']})"}
        # The groups have no value, one, ordinary ones with a repetition, and extreme ones.
        groups = [(0, None), (0, None), (1, 1), (2, 1), (2, 2), (2, 2), (2, 3), (2, None), (3, 4), (3, 0), (3, 5), (4, 4), (4, 4), (4, 6)]
        self.create_table("samples", {"id": "int", "g": "int"} | {column: name for name, column in stored.items()}, [
            [str(n), str(group), *("NULL" if at is None else f"{literal(SAMPLES[name][at % len(SAMPLES[name])])}::{name}" for name in stored)]
            for n, (group, at) in enumerate(groups)])
        calls = [f"{name}({distinct}{', '.join(columns[it] for it in types)})" for name, types in self.calls("a") for distinct in ("", "DISTINCT ")
                 if set(types) <= set(columns) and name not in ("array_agg", "string_agg") and not name.startswith("json")]
        for column in columns.values():
            calls += [f"array_agg({column} ORDER BY id)", f"string_agg({column}, ',' ORDER BY id DESC)", f"array_agg({column}) FILTER (WHERE id = 2)",
                      *(f"{name}_{call}" for name in ("json", "jsonb") for call in (f"agg({column} ORDER BY id)", f"object_agg(id, {column} ORDER BY id)")),
                      *(f"{name} WITHIN GROUP (ORDER BY {column})" for name in ("mode()", "percentile_cont(0.25)", "percentile_disc(0.5)"))]
        self.compare_queries([f"SELECT g, {call} AS x FROM samples WHERE g {rest} GROUP BY g" for call in calls for rest in ("< 3", ">= 3")])
        self.assert_no_silent_difference(1150)

    def test_random_queries_and_views(self) -> None:
        chance = random.Random(1)
        columns = {"id": "int", "n": "int", "cents": "bigint", "price": "numeric(9,2)", "name": "text", "seen": INSTANT}

        def row(key: int) -> list[str]:
            values = [str(chance.randint(-3, 6)), str(chance.randint(-500, 99_999)), f"{chance.randint(-999, 9999) / 100:.2f}",
                      literal(chance.choice(["", "ann", "Bob", "a b", "éa"])),
                      f"'2024-03-{chance.randint(29, 31)} {chance.randint(0, 23):02}:30:00+00'::timestamptz"]
            return [str(key), *("NULL" if chance.random() < 0.15 else it for it in values)]

        for name in ("a", "b"):
            self.create_table(name, columns, [row(key) for key in range(12)])
        queries = [RandomQuery(chance).query() for _ in range(1000)]
        for number, zone in enumerate(ZONES):
            self.compare_queries(queries[number::len(ZONES)], zone)
        client, views = Client(self, self.port), queries[:12]
        for number, query in enumerate(views):
            client.query(f"CREATE MATERIALIZED VIEW v{number} AS {query}")
        reads = [f"SELECT g, x FROM v{number}" for number in range(len(views))]
        for read in reads:
            eventually("the first fill", lambda read=read: client.query(read) is not None and not client.notices)
        self.compare_queries(views, ours=reads)
        self.assert_no_silent_difference(6400)


class RandomQuery:
    """`N`, `T`, `B` and `I` in a form stand for a number, a text, a condition and an instant."""

    FORMS = {
        "N": ["(N + N)", "(N - N)", "(N * 3)", "(N * 1.5)", "(N / 100)", "(N % 7)", "abs(N)", "round(N / 4.0, 1)", "COALESCE(N, N)", "GREATEST(N, N)",
              "CASE WHEN B THEN N ELSE N END", "length(T)", "CAST(N AS bigint)", "EXTRACT(hour FROM I)", "NULLIF(N, 2)"],
        "T": ["upper(T)", "(T || T)", "substring(T, 0, 3)", "concat(T, @.n)", "COALESCE(T, 'none')", "to_char(I, 'DD HH24')", "CAST(@.price AS text)"],
        "B": ["(N < N)", "(N = N)", "(T <> T)", "(B OR B)", "(B AND B)", "(NOT B)", "(N IS NULL)", "(T LIKE 'a%')", "(I >= '2024-03-31')",
              "(N NOT IN (1, 2, @.n))", "(CAST(I AS date) = DATE '2024-03-30')"],
        "I": ["(I + INTERVAL '1 day')", "date_trunc('day', I)", "(I - INTERVAL '90 minutes')"]}
    LEAVES = {"N": ["@.n", "@.cents", "@.price", "2"], "T": ["@.name"], "B": ["(@.n > 1)", "(@.price < 40)"], "I": ["@.seen"]}

    def __init__(self, chance: random.Random) -> None:
        self.chance = chance
        self.join = chance.choice(["", "", "JOIN", "LEFT JOIN", "FULL JOIN"])

    def expand(self, form: str, depth: int) -> str:
        def term(found: re.Match[str]) -> str:
            if found[0] == "@":
                return self.chance.choice("ab" if self.join else "a")
            forms = self.FORMS if depth > 0 and self.chance.random() < 0.8 else self.LEAVES
            return self.expand(self.chance.choice(forms[found[0]]), depth - 1)

        return re.sub(r"\b[NTBI]\b|@", term, form)

    def query(self) -> str:
        column = self.chance.choice(["n", "name", "id"])
        source = f"a {self.join} b ON a.{column} = b.{column}" if self.join else "a"
        source += self.expand(self.chance.choice(["", " WHERE B"]), 2)
        if self.chance.random() < 0.4:
            key = "concat(a.id, '-', b.id)" if self.join else "a.id"
            return f"SELECT {key} AS g, {self.expand(self.chance.choice('NTBI'), 3)} AS x FROM {source}"
        group = self.expand(self.chance.choice(["@.n", "B", "length(T)", "date_trunc('day', I)"]), 1)
        value = self.chance.choice(["SUM(N)", "SUM(N) / 100", "round(AVG(N), 2)", "COUNT(DISTINCT T)", "MAX(N)", "MIN(I)", "bool_or(B)",
                                    "round(100.0 * COUNT(*) FILTER (WHERE B) / COUNT(*), 1)"])
        return f"SELECT {group} AS g, {self.expand(value, 2)} AS x FROM {source} GROUP BY 1"


class Manual(unittest.TestCase):
    def test_the_manual_lists_exactly_these_differences(self) -> None:
        section = (DOCS / "sql/sql-postgres.md").read_text().split("## Differences from PostgreSQL")[1].split("\n## ")[0]
        self.assertEqual(re.findall(r"(?m)^\| (.*?) \|", section)[1:], list(DIFFERENCES))


if __name__ == "__main__":
    unittest.main()
