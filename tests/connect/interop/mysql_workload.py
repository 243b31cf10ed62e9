"""The tables, changes and connector configurations of mysql_events.py."""

POINT = "ST_GeomFromText('POINT(1.5 -2)')"
LINE = "ST_GeomFromText('LINESTRING(0 0,1 1)')"
# Type: two values.
NUMBERS = {
    "tinyint": ("-128", "127"), "tinyint unsigned": ("0", "255"), "tinyint(1)": ("0", "1"), "boolean": ("false", "true"), "smallint": ("-32768", "32767"),
    "smallint unsigned": ("0", "65535"), "mediumint": ("-8388608", "8388607"), "mediumint unsigned": ("0", "16777215"), "int": ("-2147483648", "2147483647"),
    "int unsigned": ("0", "4294967295"), "int(5) unsigned zerofill": ("7", "4294967295"), "integer": ("1", "-1"),
    "bigint": ("-9223372036854775808", "9223372036854775807"), "bigint unsigned": ("0", "9223372036854775807"), "decimal": ("-9999999999", "0"),
    "decimal(10,2)": ("12.30", "-0.01"), "numeric(65,30)": ("-" + "9" * 35 + "." + "9" * 30, "1e-30"), "decimal(20,4) unsigned": ("9999999999999999.9999", "0"),
    "float": ("1.1", "-3.4e38"), "float(7,3)": ("1.1", "-9999.5"), "float(30)": ("1.1", "1e300"), "double": ("1.7976931348623157e308", "5e-324"),
    "double(10,2)": ("0.1", "-12345678.99"), "bit": ("1", "0"), "bit(10)": ("b'1000000001'", "3"), "bit(64)": ("18446744073709551615", "0"),
}
TIMES = {
    "date": ("'1000-01-01'", "'9999-12-31'"), "time": ("'00:00:00'", "'23:59:59'"), "time(3)": ("'13:25:01.5'", "'24:00:00'"),
    "time(6)": ("'13:25:01.123456'", "'00:00:00.000001'"), "datetime": ("'1900-01-01 00:00:00'", "'9999-12-31 23:59:59'"),
    "datetime(3)": ("'1969-12-31 23:59:59.999'", "'2024-02-29 13:25:01.5'"), "datetime(6)": ("'1969-12-31 23:59:59.999999'", "'2024-02-29 13:25:01.123456'"),
    "timestamp null": ("'1970-01-01 00:00:01'", "'2038-01-18 19:14:07'"), "timestamp(3) null": ("'2024-02-29 13:25:01.5'", "'2024-02-29 13:25:01'"),
    "timestamp(6) null": ("'2024-02-29 23:25:01.123456'", "'2000-01-01 00:00:00.00001'"), "year": ("1901", "2155"),
}
STRINGS = {
    "char(4)": ("'ab  '", "'äöü😀'"), "char(255)": ("''", "REPEAT('€', 255)"), "varchar(10)": ("' a '", "'\\0\\\\\"\\n'"), "varchar(300)": ("REPEAT('x', 300)", "''"),
    "tinytext": ("'a'", "''"), "text": ("'grüß 😀'", "''"), "mediumtext": ("'b'", "''"), "longtext": ("REPEAT('ab', 200)", "''"), "nchar(3)": ("'ñ'", "''"),
    "binary(4)": ("X'6100'", "X'FFFEFD20'"), "varbinary(9)": ("X'00FF00'", "''"), "tinyblob": ("X'FB'", "''"), "blob": ("X'FBFF'", "''"),
    "mediumblob": ("X'00'", "''"), "longblob": ("X'0102'", "''"), "enum('sad','glad','it''s','é')": ("'it''s'", "'é'"), "set('a','b','c')": ("'c,a'", "''"),
    "json": ("""'{"b": [1, -2.5, "é\\\\n", null, true], "a": {"long": 12345678901234}}'""", "'[]'"),
    "point": (POINT, "ST_GeomFromText('POINT(1 2)', 3857)"), "geometry": (LINE, "ST_GeomFromText('POINT(1 2)', 3857)"), "linestring": (LINE, LINE),
    "polygon": ("ST_GeomFromText('POLYGON((0 0,0 1,1 1,0 0))')", "NULL"), "multipoint": ("ST_GeomFromText('MULTIPOINT(0 0,1 1)')", "NULL"),
    "multilinestring": ("ST_GeomFromText('MULTILINESTRING((0 0,1 1))')", "NULL"),
    "multipolygon": ("ST_GeomFromText('MULTIPOLYGON(((0 0,0 1,1 1,0 0)))')", "NULL"),
    "geometrycollection": ("ST_GeomFromText('GEOMETRYCOLLECTION(POINT(1 1))')", "NULL"),
}
CHARSETS = {f"varchar(20) character set {name}": (f"'{text}'", "'plain'") for name, text in {
    "ascii": "a~", "latin1": "é€ÿ", "latin2": "Łódź", "latin5": "ğış", "latin7": "āč", "cp1250": "Žluť", "cp1251": "Привет", "cp1256": "سلام", "cp1257": "ąž",
    "cp850": "Çé", "cp852": "ůć", "cp866": "Да", "koi8r": "Нет", "greek": "αβγ", "hebrew": "שלום", "tis620": "ไทย", "macroman": "é†", "macce": "Āő", "sjis": "日本語ｱ",
    "cp932": "日本①", "ujis": "日本語", "eucjpms": "日本語", "euckr": "한국어", "gb2312": "中文", "gbk": "中國", "big5": "中國", "utf8mb3": "é€", "ucs2": "é€",
    "utf16": "é😀", "utf16le": "é😀", "utf32": "é😀"}.items()}
ZEROS = {
    "date": ("'0000-00-00'", "'0000-00-00'"), "date not null": ("'0000-00-00'", "0"), "datetime": ("'0000-00-00'", "0"),
    "datetime(6) not null": ("'0000-00-00'", "0"), "timestamp null": ("0", "0"), "timestamp not null": ("0", "0"),
    "date null": ("'0001-01-01'", "'0099-12-31'"), "datetime null": ("'0069-01-01'", "'0070-12-31'"), "year": ("0", "'0'"), "enum('a')": ("'invalid'", "'a'"),
}
DEFAULTS = {definition: ("DEFAULT", "NULL" if "not null" not in definition else "DEFAULT") for definition in (
    "int default -5", "int not null default '7'", "int unsigned default 4294967295", "bigint unsigned not null default 1", "boolean default false",
    "tinyint(1) not null default true", "tinyint default true", "decimal(6,2) not null default -1.5", "float default 1.1", "double default 1e10",
    "bit default b'1'", "bit(10) default b'1000000001'", "varchar(9) default 'wörd'", "char(3) not null default ''", "varchar(9) default 12",
    "varbinary(4) default 'ab'", "enum('a','b') default 'b'", "set('a','b') not null default 'a,b'", "date default '2024-02-29'",
    "date not null default '0000-00-00'", "date default '0000-00-00'", "time default '12:30:00'", "datetime(3) default '2024-02-29 13:25:01.500'",
    "datetime default current_timestamp", "datetime(6) not null default current_timestamp(6) on update current_timestamp(6)",
    "timestamp null default current_timestamp", "timestamp(3) not null default current_timestamp(3)", "timestamp not null default '0000-00-00 00:00:00'",
    "timestamp null default '2024-02-29 13:25:01'", "year default 2024", "int default (1 + 2)", "int default null comment 'A remark'")}
# Only some modes can hold these.
WIDE = {"bigint unsigned": ("9223372036854775808", "18446744073709551615")}
SPANS = {"time": ("'-838:59:59'", "'838:59:59'"), "time(2)": ("'-00:00:00.01'", "'100:00:00.5'"), "time(6)": ("'-01:02:03.000004'", "'-00:00:01'")}
# Debezium changes these values.
FAULTS = {
    "float": ("1.2345678", "16777215"), "real": ("1.23456789012345", "0"), "integer unsigned": ("4294967295", "0"), "int zerofill": ("4294967295", "0"),
    "enum('a,b','c')": ("'a,b'", "'c'"), "varchar(9) default 'it''s'": ("DEFAULT", "''"), "bigint default 9007199254740993": ("DEFAULT", "0"),
    "varchar(2) character set latin1": ("X'81'", "''"), "datetime": ("'1000-01-01'", "'1582-10-10'"), "tinyint(1)": ("-1", "2"),
}
KINDS = {"numbers": NUMBERS, "times": TIMES, "strings": STRINGS, "charsets": CHARSETS, "zeros": ZEROS, "defaults": DEFAULTS, "wide": WIDE, "spans": SPANS,
         "faults": FAULTS}
# The definition of a table comes from SHOW CREATE TABLE, and that of its late_ twin from the statement in the binlog.
TABLES = [*KINDS, *(f"late_{name}" for name in KINDS), "orders", "pairs", "keyless", "uniques", "renamed", "zz_marks"]
# A fixed clock and thread make the binlog of each run the same.
SESSION = "SET sql_mode = '', time_zone = '-08:00', timestamp = 1700000000, pseudo_thread_id = 77;"
OTHERS = """
CREATE TABLE orders (id int AUTO_INCREMENT PRIMARY KEY, item varchar(20) NOT NULL, amount int) COMMENT 'All orders';
CREATE TABLE pairs (b varchar(5), a int unsigned, n int, PRIMARY KEY (a, b));
CREATE TABLE keyless (n int);
CREATE TABLE uniques (code char(2) NOT NULL, n int, UNIQUE KEY (code));
CREATE TABLE zz_marks (mark varchar(9) PRIMARY KEY);
INSERT INTO orders (item) VALUES ('tea'), ('rice'); INSERT INTO pairs VALUES ('x', 1, 0); INSERT INTO keyless VALUES (1); INSERT INTO uniques VALUES ('de', 1);
INSERT INTO zz_marks VALUES ('before');
"""
CHANGES = """
UPDATE numbers SET int_ = 7 WHERE id = 11; UPDATE strings SET id = 20 WHERE id = 11; DELETE FROM times WHERE id = 12;
BEGIN; INSERT INTO orders (item) VALUES ('salt'), ('oil'); UPDATE pairs SET b = 'y'; UPDATE orders SET amount = 1 WHERE id < 3; DELETE FROM orders WHERE id = 1; COMMIT;
BEGIN; INSERT INTO orders (item) VALUES ('never'); ROLLBACK;
UPDATE keyless SET n = 2; DELETE FROM keyless; UPDATE uniques SET n = 2; DELETE FROM uniques;
ALTER TABLE orders ADD note text AFTER id, MODIFY amount bigint NOT NULL DEFAULT 3; INSERT INTO orders (item, note) VALUES ('nuts', 'new');
ALTER TABLE orders DROP note, CHANGE item article varchar(30); CREATE INDEX by_article ON orders (article); UPDATE orders SET article = NULL WHERE id = 2;
TRUNCATE keyless; RENAME TABLE pairs TO renamed; INSERT INTO renamed VALUES ('z', 2, 0); DROP TABLE uniques;
INSERT INTO zz_marks VALUES ('the end');
"""
# The tables of each connector, and its keys.
VARIANTS = {
    "plain": (r"shop\.(?!.*wide).*", {}),
    "other": (r"shop\.(?!.*spans).*", {
        "decimal.handling.mode": "string", "time.precision.mode": "connect", "binary.handling.mode": "base64", "bigint.unsigned.handling.mode": "precise",
        "enable.time.adjuster": "false", "tombstones.on.delete": "false", "provide.transaction.metadata": "true", "skipped.operations": "none",
        "highwater.snapshot.altered.tables": "none", "column.propagate.source.type": ".*", "include.schema.comments": "true", "converters": "boolean",
        "boolean.type": "io.debezium.connector.binlog.converters.TinyIntOneToBooleanConverter"}),
    "third": (r"shop\.(numbers|strings|orders|keyless|zz_marks)", {
        "decimal.handling.mode": "double", "binary.handling.mode": "hex", "include.schema.changes": "false", "message.key.columns": "shop.keyless:n",
        "column.mask.with.3.chars": "shop.orders.item", "column.truncate.to.2.chars": "shop.strings.text_", "column.exclude.list": r"shop\.strings\..*blob_"}),
} | {mode: (rf"shop\.(late_)?({tables}|zeros|defaults|zz_marks)", {"time.precision.mode": mode, "include.schema.changes": "false"})
     for mode, tables in {"isostring": "orders", "microseconds": "times", "nanoseconds": "spans"}.items()}


def column_name(definition):
    words = "".join(letter if letter.isascii() and letter.isalnum() else " " for letter in definition).split()
    return "_".join(words)[:60] + "_"


def setup(flavor, phase):
    """The statements `before` the snapshot, or `after` it."""
    sql = SESSION
    for kind, columns in KINDS.items():
        if kind == "strings" and flavor == "mariadb":
            columns = columns | {"uuid": ("'123e4567-e89b-12d3-a456-426655440000'", "'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'")}
        if (kind, flavor, phase) == ("zeros", "mariadb", "before"):
            columns = columns | {"year": ("1901", "'0'")}  # Debezium's snapshot fails on the zero year
        created = kind if phase == "before" else f"late_{kind}"
        sql += f"CREATE TABLE {created} (id int PRIMARY KEY, {', '.join(f'{column_name(name)} {name}' for name in columns)});"
        base = 1 if phase == "before" else 11
        for table in dict.fromkeys((kind, created)):
            rows = (f"({base + n}, {', '.join(values[n] for values in columns.values())})" for n in range(2))
            sql += f"INSERT INTO {table} VALUES {', '.join(rows)}; INSERT INTO {table} (id) VALUES ({base + 2});"
    return sql + OTHERS * (phase == "before")
