"""The types of the generated columns, their values, and the operations on them.

Values are few, so that joins and groups meet. No operation fails on them, and sums of the floats are exact in any order.
"""

from dataclasses import dataclass

from tests.harness.databases.postgres import literal


@dataclass(frozen=True)
class Type:
    name: str
    family: str
    sql: str
    values: tuple[str, ...]
    collation: str = ""
    has_extremes: bool = True  # PostgreSQL has MIN and MAX for it
    has_twins: bool = False  # equal values may have different texts, as 1.0 and 1.00

    def constant(self, value: str | None) -> str:
        return f"{'NULL' if value is None else literal(value)}::{self.sql}"


WORDS = ("", "a", "A", "ab", "a b", "B", "b", "é", "Z", "_z", "10", "9", "\uff5e", "😀")
DOCUMENTS = ("null", "true", "1", "1.0", "10", '"a"', '"B"', "[]", "{}", '[1, "a", null]', '{"a": 1}', '{"a": {"b": 2.50}, "c": "é"}')
TYPES = {it.name: it for it in (
    Type("small", "integer", "smallint", ("0", "1", "2", "-3", "32767", "-32768")),
    Type("int", "integer", "int", ("0", "1", "2", "3", "-1", "7", "2147483647", "-2147483648")),
    Type("big", "integer", "bigint", ("0", "1", "2", "-5", "4294967296", "9007199254740993", "9223372036854775807", "-9223372036854775808")),
    Type("bool", "boolean", "boolean", ("true", "false"), has_extremes=False),
    Type("dec", "decimal", "numeric(12,2)", ("0", "1", "2", "0.5", "-2.5", "0.01", "9999999999.99"), has_twins=True),
    Type("num", "numeric", "numeric", ("0", "1", "1.0", "1.000", "-2.50", "0.33333333333333333333", "123456789012345678901234567890.5"), has_twins=True),
    Type("real", "float", "real", ("0", "1", "0.5", "-2.25", "1024.125", "NaN", "Infinity"), has_twins=True),
    Type("double", "float", "double precision", ("0", "-0", "1", "2", "0.5", "-2.25", "4294967296.5", "NaN", "-Infinity"), has_twins=True),
    Type("ascii", "ascii", "text", tuple(it for it in WORDS if it.isascii())),
    Type("text", "text", "text", WORDS),
    Type("icu", "icu", "text", WORDS, collation='"en-x-icu"'),
    Type("libc", "libc", "text", WORDS, collation="english"),
    Type("date", "date", "date", ("1970-01-01", "1969-12-31", "2024-02-29", "2024-03-01", "2024-03-31", "1900-01-01", "2999-12-31")),
    Type("milli", "milliseconds", "timestamp", ("1970-01-01", "1969-12-31 23:59:59.999", "2024-02-29", "2024-02-29 13:25:07.5", "2024-03-31 02:30")),
    Type("time", "time", "time", ("00:00", "00:00:00.000001", "13:25:07.5", "13:25:07.500001", "23:59:59.999999")),
    Type("stamp", "timestamp", "timestamp", ("1970-01-01", "1969-12-31 23:59:59.999999", "2024-02-29", "2024-02-29 00:00:00.000001", "2024-03-31 02:30")),
    Type("instant", "timestamptz", "timestamptz", ("1970-01-01 00:00+00", "1969-12-31 23:59:59.999999+00", "2024-02-29 23:30+00",
                                                   "2024-02-29 23:30:00.000001+00", "2024-03-30 12:00+01", "2024-10-27 01:30+00")),
    Type("span", "interval", "interval", ("0", "1 day", "24 hours", "1 mon", "30 days", "-90 minutes", "0.000001 sec", "1 year -1 day 02:00"), has_twins=True),
    Type("uuid", "uuid", "uuid", tuple(f"{it}-0000-4000-8000-00000000000{it[0]}" for it in ("00000000", "7fffffff", "80000000", "a0eebc99", "ffffffff")),
         has_extremes=False),
    Type("doc", "jsonb", "jsonb", DOCUMENTS, has_extremes=False, has_twins=True),
    Type("mood", "enum", "mood", ("low", "normal", "high", "Top")),
    Type("mail", "citext", "citext", WORDS, has_twins=True),
    Type("host", "inet", "inet", ("9.0.0.1", "10.0.0.9", "10.0.0.0/8", "10.0.0.9/8", "10.0.0.9/24", "::1", "2001:db8::/32", "::ffff:1.2.3.4")),
    Type("spans", "array", "interval[]", ("{}", '{"1 day"}', '{"25 hours",NULL}', '{"1 mon","-1 sec"}')),
    Type("moods", "array", "mood[]", ("{}", "{low}", "{Top}", "{high,low}", "{high,NULL}")),
    Type("ints", "array", "int[]", ("{}", "{1}", "{1,2}", "{2,1}", "{1,NULL}", "{NULL}", "{3,3,-1}")),
    Type("words", "array", "text[]", ("{}", "{a}", '{a,""}', '{B,"a b",NULL}')),
    Type("bytes", "bytea", "bytea", ("\\x", "\\x00", "\\x61", "\\x6100", "\\x7f", "\\x80", "\\xff01"), has_extremes=False))}
FAMILIES = list(dict.fromkeys(it.family for it in TYPES.values()))
TEXTS = ("ascii", "text", "icu", "libc")
# Values of the types in one of these can be compared with each other.
COMPARABLE = (("small", "int", "big", "dec", "num"), ("small", "int", "real", "double"), ("date", "milli", "stamp", "instant"))

# The result's type, the text, and the types of $0, $1 and so on.
Form = tuple[str, ...]

OPERATIONS: list[Form] = [
    ("small", "($0 / 2::smallint)", "small"), ("int", "($0 % 3)", "int"), ("int", "($0 / 2)", "int"),
    ("int", "$0::int", "small"), ("int", "$0::int", "bool"), ("int", "($0 % 100 - $1 % 10)", "int", "int"),
    ("big", "($0::bigint + $1)", "int", "int"), ("big", "($0::bigint * $1)", "int", "small"), ("big", "($0 % 1000)", "big"), ("big", "abs($0::bigint)", "int"),
    ("dec", "($0 + $1)", "dec", "dec"), ("dec", "($0 * $1)", "dec", "small"), ("dec", "round($0, 1)", "dec"), ("dec", "(- $0)", "dec"),
    ("dec", "($0 - $1)", "dec", "int"), ("big", "round($0 % 1000)::bigint", "dec"),
    ("num", "($0 + $1)", "num", "dec"), ("num", "($0 * $1)", "num", "num"), ("num", "$0::numeric", "big"), ("num", "abs($0)", "num"),
    ("double", "($0 + $1)", "double", "double"), ("double", "($0 * 2)", "double"), ("double", "$0::double precision", "int"),
    ("double", "floor($0)", "double"), ("real", "(- $0)", "real"), ("double", "$0::double precision", "real"),
    ("date", "($0 + $1 % 40)", "date", "int"), ("int", "($0 - $1)", "date", "date"), ("dec", "extract(year FROM $0)", "date"),
    ("span", "($0 - $1)", "stamp", "stamp"), ("span", "($0 - $1)", "instant", "instant"), ("span", "($0 + $1)", "span", "span"), ("span", "(- $0)", "span"),
    ("time", "$0::time", "stamp"), ("time", "($0 + interval '90 minutes')", "time"), ("num", "extract(epoch FROM $0)", "instant"),
    ("stamp", "($0 AT TIME ZONE 'Asia/Kolkata')", "instant"), ("instant", "$0::timestamptz", "stamp"), ("stamp", "($0 + $1)", "date", "time"),
    ("doc", "($0 -> 'a')", "doc"), ("doc", "to_jsonb($0)", "int"), ("doc", "jsonb_build_object('a', $0)", "ascii"), ("bool", "($0 @> $1)", "doc", "doc"),
    ("ascii", "jsonb_typeof($0)", "doc"), ("bool", "($0 ? 'a')", "doc"),
    ("int", "cardinality($0)", "ints"), ("int", "($0)[1]", "ints"), ("ascii", "($0)[2]", "words"), ("ints", "ARRAY[$0, $1]", "int", "int"),
    ("bool", "($0 = ANY($1))", "int", "ints"), ("bool", "($0 && $1)", "ints", "ints"), ("ints", "($0 || $1)", "ints", "ints"),
    ("int", "length($0)", "bytes"), ("bytes", "($0 || $1)", "bytes", "bytes"), ("ascii", "encode($0, 'hex')", "bytes"),
    *(("ascii", "$0::text", it) for it in ("int", "big", "bool", "date", "milli", "time", "stamp", "instant", "uuid", "mood", "ints", "host")),
    ("mood", "($0)[1]", "moods"), ("moods", "ARRAY[$0, $1]", "mood", "mood"), ("bool", "($0 = ANY($1))", "mood", "moods"), ("mood", "$0::text::mood", "mood"),
    ("span", "($0)[1]", "spans"), ("bool", "($0 LIKE 'a%')", "mail"), ("text", "lower($0)", "mail"),
    ("bool", "($0 LIKE $1)", "mail", "mail"), ("ints", "($0 || $1)", "ints", "int"), ("moods", "($0 || $1)", "mood", "moods"),
    ("ascii", "$0::text", "bytes"), ("ascii", "md5($0)", "bytes"), ("bytes", "decode(encode($0, 'base64'), 'base64')", "bytes"),
    ("dec", "extract(milliseconds FROM $0)", "time"), ("instant", "date_trunc('milliseconds', $0)", "instant"), ("span", "age($0, $1)", "stamp", "stamp"),
    *(("doc", "to_jsonb($0)", it) for it in ("text", "instant", "mood", "words")),
    *(form for it in ("milli", "stamp", "instant") for form in (
        ("date", "$0::date", it), (it, "date_trunc('month', $0)", it), (it, "($0 + interval '1 day')", it), ("dec", "extract(hour FROM $0)", it))),
    *(form for it in TEXTS for form in (
        (it, "($0 || $1)", it, it), (it, "upper($0)", it), (it, "lower($0)", it), (it, "substr($0, 1, 1)", it), ("int", "length($0)", it),
        ("bool", "($0 LIKE 'a%')", it), (it, "concat($0, $1)", it, "int")))]

# These also take OVER.
SUMS: list[Form] = [
    ("big", "count(*)"), ("big", "sum($0)", "small"), ("big", "sum($0)", "int"), ("dec", "sum($0)", "dec"), ("num", "sum($0)", "big"),
    ("num", "sum($0)", "num"), ("num", "avg($0)", "int"), ("num", "avg($0)", "dec"), ("double", "sum($0)", "double"), ("span", "sum($0)", "span"),
    ("bool", "bool_and($0)", "bool"), ("bool", "bool_or($0)", "bool"),
    *(("big", "count($0)", it) for it in TYPES),
    *((it.name, f"{name}($0)", it.name) for it in TYPES.values() if it.has_extremes for name in ("min", "max"))]
AGGREGATES: list[Form] = [
    *SUMS, ("big", "sum(DISTINCT $0)", "int"), ("ints", "array_agg($0 ORDER BY $0)", "int"), ("ints", "array_agg(DISTINCT $0 ORDER BY $0 DESC)", "int"),
    ("doc", "jsonb_agg($0 ORDER BY $0)", "int"),
    *(("big", "count(DISTINCT $0)", it) for it in TYPES),
    *((it, "string_agg($0, ',' ORDER BY $0)", it) for it in TEXTS),
    *((it, "percentile_disc(0.5) WITHIN GROUP (ORDER BY $0)", it) for it in ("int", "dec", "date", "stamp", "mood", "host", *TEXTS))]
