"""PostgreSQL's built-in types with their extreme values, as input text, and a domain, an enum, a composite and hstore."""

DECLARATIONS = """CREATE EXTENSION hstore; CREATE TYPE mood AS ENUM ('sad', 'it''s, "ok"'); CREATE TYPE pair AS (a int, b text);
                  CREATE DOMAIN blob AS bytea; CREATE DOMAIN percent AS numeric(5, 2) CHECK (VALUE <= 100);"""

TEXTS = ["", " ", "NULL", "\\N", "\\x00", "a\tb\nc\r\\", "'; --", '{"a",b}', "é€😀\u2028", "\x01\x7f"]
FLOATS = ["0", "-0", "0.1", "NaN", "Infinity", "-Infinity"]
TIMESTAMPS = ["1970-01-01 00:00:00", "1969-12-31 23:59:59.999", "1582-10-10 00:00:00", "0001-01-01 00:00:00", "0001-12-31 23:59:59 BC",
              "4714-11-24 00:00:00 BC", "10000-01-01 00:00:00", "294246-12-31 23:59:59.999", "infinity", "-infinity"]
LAST_TIMESTAMP = "294276-12-31 23:59:59.999999"
JSON = ["null", '""', "{}", "[]", "1e400", '{"b": 1, "a": [1.50, null, "\\u00e9\\n"], "b": 2}', "[" * 50 + "]" * 50]
SPECIAL_NUMBERS = ["NaN", "Infinity", "-Infinity"]

# What Debezium's form of each type holds exactly.
VALUES = {
    "bool": ["t", "f"],
    "int2": ["-32768", "0", "32767"],
    "int4": ["-2147483648", "2147483647"],
    "int8": ["-9223372036854775808", "9007199254740993", "9223372036854775807"],
    "oid": ["0", "4294967295"],
    "float4": [*FLOATS, "1e-45", "3.4028235e38", "-3.4028235e38", "7.038531e-26"],
    "float8": [*FLOATS, "5e-324", "1.7976931348623157e308", "0.30000000000000004"],
    "numeric": ["0", "-1", "1e300", "1e-300", "-123456789012345678901234567890.123456789", "9" * 1000],
    "numeric(38, 10)": ["0", "1.5", "-" + "9" * 28 + "." + "9" * 10, "1e-10"],
    "numeric(5, -2)": ["0", "-9999900"],
    "money": ["0", "-0.01", "-92233720368547758.08", "92233720368547758.07"],
    '"char"': ["", "a", "\\", "\\377"],
    "name": ["", "n" * 63],
    "char(5)": ["", "a", "😀" * 5],
    "varchar(10)": TEXTS,
    "text": TEXTS,
    "bytea": ["", "\\x00", "\\x" + bytes(range(256)).hex()],
    "bit(1)": ["0", "1"],
    "bit(13)": ["0" * 13, "1" * 13, "0000100000000", "0000000000010"],
    "varbit": ["", "1", "100000000", "1" * 70],
    "date": ["1970-01-01", "1582-10-10", "0001-12-31 BC", "4714-11-24 BC", "5874897-12-31", "infinity", "-infinity"],
    "time": ["00:00:00", "23:59:59.999999", "24:00:00"],
    "time(3)": ["00:00:00.001", "24:00:00"],
    "timetz": ["00:00:00+00", "23:59:59.999999+00"],
    "timestamp": [*TIMESTAMPS, "1969-12-31 23:59:59.999999"],
    "timestamp(3)": TIMESTAMPS,
    "timestamptz": [*TIMESTAMPS, "2025-10-26 02:30:00.000001+05:45", "1900-01-01 00:00:00-15:59:59"],
    "interval": ["0", "0.000001 seconds", "-0.5 seconds", "100000 hours", "-2562047788 hours"],
    "uuid": ["00000000-0000-0000-0000-000000000000", "ffffffff-ffff-ffff-ffff-ffffffffffff"],
    "json": [*JSON, ' "\\u0000" '],
    "jsonb": JSON,
    "jsonpath": ["$", 'strict $.a[*] ? (@ > 1 && @ like_regex "^\\"")'],
    "xml": ["", "text", '<a b="&amp;">\n é</a>'],
    "inet": ["0.0.0.0/0", "192.0.2.1", "::ffff:192.0.2.1/100"],
    "cidr": ["192.0.2.0/24", "::/0"],
    "macaddr": ["00:00:00:00:00:00", "ff:ff:ff:ff:ff:ff"],
    "macaddr8": ["ff:ff:ff:ff:ff:ff:ff:ff"],
    "point": ["(0,-0)", "(5e-324,1.7976931348623157e308)", "(NaN,-Infinity)"],
    "line": ["{1,-1,0.1}"],
    "lseg": ["[(0,0),(1e300,-0.1)]"],
    "box": ["(1,1),(0,0)", "(Infinity,2),(-1,-2)"],
    "path": ["[(0,0),(1,1)]", "((0,0),(1,1),(2,0))"],
    "polygon": ["((0,0))", "((0,0),(1,1),(2,0))"],
    "circle": ["<(0,0),0>", "<(0.1,1),1e300>"],
    "tsvector": ["", "'a b':1A,16383 'it''s' '\\\\'"],
    "tsquery": ["!a & (b:*AB | 'c d') <2> e"],
    "int4range": ["empty", "(,)", "[-2147483648,2147483647)"],
    "int8range": ["[9223372036854775806,)"],
    "numrange": ["(1.50,Infinity]"],
    "daterange": ['["4714-11-24 BC",infinity]'],
    "tsrange": [f'[-infinity,"{LAST_TIMESTAMP}"]'],
    "tstzrange": ['("2020-01-02 03:04:05+06",)'],
    "int4multirange": ["{}", "{[1,3),[5,)}"],
    "int8multirange": ["{(,)}"],
    "nummultirange": ["{[1.0,1.0],(2,3)}"],
    "datemultirange": ["{[2020-01-02,2020-03-04)}"],
    "tsmultirange": ["{[-infinity,2020-01-02)}"],
    "tstzmultirange": ['{["2020-01-02 03:04:05+06",infinity]}'],
    "pg_lsn": ["0/0", "FFFFFFFF/FFFFFFFF"],
    "pg_snapshot": ["10:20:10,14"],
    "txid_snapshot": ["1:1:"],
    "xid": ["0", "4294967295"],
    "xid8": ["18446744073709551615"],
    "cid": ["4294967295"],
    "tid": ["(4294967295,65535)"],
    "int2vector": ["", "-32768 32767"],
    "oidvector": ["0 4294967295"],
    "aclitem": ["=r/owner"],
    "refcursor": ["a cursor"],
    "regclass": ["pg_class"],
    "regcollation": ['"C"'],
    "regconfig": ["english"],
    "regdictionary": ["simple"],
    "regnamespace": ["public"],
    "regoper": ["||/"],
    "regoperator": ["+(integer,integer)"],
    "regproc": ["now"],
    "regprocedure": ["sum(integer)"],
    "regrole": ["owner"],
    "regtype": ["integer[]"],
    "hstore": ["", 'a=>NULL, "NULL"=>"\\"\\\\", ""=>"é"'],
    "mood": ["sad", 'it\'s, "ok"'],
    "pair": ["(,)", '(1,"a,""b")'],
    "blob": ["", "\\x5c00"],
    "percent": ["100", "-999.99"],
}

# These need decimal.handling.mode=string and interval.handling.mode=string.
STRING_VALUES = {
    "numeric": SPECIAL_NUMBERS,
    "numeric(38, 10)": ["NaN"],
    "interval": ["1 month", "1 day", "-1 year 2 months -3 days 04:05:06.789", "178000000 years", "-2147483648 days"],
}

# These need highwater.text.types: Debezium's form is coarser, or has no room for them.
TEXT_VALUES = {
    "numeric": ["1.500", "9" * 131072 + "." + "9" * 16383],
    "varbit": ["0", "0001"],
    "timetz": ["24:00:00-15:59", "00:00:00+15:59:59"],
    "timestamp": [LAST_TIMESTAMP],
    "timestamptz": [LAST_TIMESTAMP],
}
