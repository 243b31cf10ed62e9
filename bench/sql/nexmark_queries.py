"""The Nexmark queries for Highwater, for Flink, and as a batch for DuckDB. docs/sql/nexmark.md lists the deviations."""

import re
from dataclasses import dataclass


@dataclass(frozen=True)
class Query:
    ours: str
    flink: str
    batch: str
    key: str = ""  # the columns that identify a row of a changing result; empty for a stream
    compared: str = "SELECT * FROM {result}"  # applied to both sides; {pause} is a time after which windows may stay open
    ends_by_clock: bool = False  # the last results follow the end of the input

    @property
    def topics(self) -> list[str]:
        return sorted(set(re.findall(r"(?:FROM|JOIN) (person|auction|bid|label)\b", self.ours)))


def same(text: str, key: str = "") -> Query:
    return Query(text, text, text, key)


def closed(column: str) -> str:
    return f"SELECT * FROM {{result}} WHERE {column} < {{pause}}"


def spelled(text: str, key: str = "", **parts: tuple[str, str, str]) -> Query:
    """One text with parts that each dialect spells in its own way."""
    ours, flink, batch = (text.format(**{name: choices[dialect] for name, choices in parts.items()}) for dialect in range(3))
    return Query(ours, flink, batch, key)


def time_text(java: str, strftime: str) -> tuple[str, str, str]:
    return f"FORMAT_TIMESTAMP(FROM_UNIXTIME(ts), '{java}')", f"DATE_FORMAT(t, '{java}')", f"strftime(epoch_ms(ts), '{strftime}')"


def mean(column: str) -> tuple[str, str, str]:
    return f"CAST(SUM({column}) AS BIGINT) / COUNT(*)", f"AVG({column})", f"SUM({column}) // COUNT(*)"


def by_price(*counted: tuple[str, str]) -> str:
    ranges = {"": "", "low_": "price < 10000", "middle_": "price >= 10000 AND price < 1000000", "high_": "price >= 1000000"}
    return ", ".join(f"COUNT({argument}){f' FILTER (WHERE {test})' if test else ''} AS {prefix}{name}"
                     for name, argument in counted for prefix, test in ranges.items())


def tumbling(topic: str) -> str:
    return f"TABLE(TUMBLE(TABLE {topic}, DESCRIPTOR(t), INTERVAL '10' SECOND))"


def millis(column: str) -> str:
    return f"CAST(TIMESTAMPDIFF(SECOND, TIMESTAMP '1970-01-01 00:00:00', {column}) AS BIGINT) * 1000"


def directory(depth: int) -> tuple[str, str, str]:
    return f"SPLIT(url, '/')[{depth + 3}]", f"SPLIT_INDEX(url, '/', {depth + 2})", f"split_part(url, '/', {depth + 3})"


GRACE = "GRACE PERIOD 4 SECONDS"
TUMBLING = f"WINDOW TUMBLING (SIZE 10 SECONDS, {GRACE})"
PERIOD = "ts // 10000 * 10000"
DAY = time_text("yyyy-MM-dd", "%Y-%m-%d")
DISTINCT_COUNTS = by_price(("bids", "*"), ("bidders", "DISTINCT bidder"), ("auctions", "DISTINCT auction"))
VALID_BIDS = "auction a JOIN bid b ON a.id = b.auction AND b.ts BETWEEN a.ts AND a.expires"
AUCTION_COLUMNS = "item, details, opening, reserve, a.ts AS opened, expires, category, a.extra AS auction_extra"
BID_COLUMNS = "auction, bidder, price, channel, url, ts, extra"
CHANNEL_ID = "'(&|^)channel_id=([^&]*)'"

QUERIES = {
    "q0": same("SELECT auction, bidder, price, ts, extra FROM bid"),
    "q1": same("SELECT auction, bidder, 0.908 * price AS euros, ts, extra FROM bid"),
    "q2": same("SELECT auction, price FROM bid WHERE auction % 123 = 0"),
    "q3": same("SELECT name, city, state, a.id AS id FROM auction a JOIN person p ON a.seller = p.id "
               "WHERE category = 10 AND state IN ('CA', 'ID', 'OR')"),
    "q4": spelled(f"SELECT category, {{mean}} AS average FROM (SELECT category, MAX(price) AS best FROM {VALID_BIDS} "
                  "GROUP BY a.id, category) winners GROUP BY category", "category", mean=mean("best")),
    "q5": Query(
        "WITH counts AS (SELECT auction, COUNT(*) AS bids FROM bid "
        f"WINDOW HOPPING (SIZE 10 SECONDS, ADVANCE BY 2 SECONDS, {GRACE}) GROUP BY auction EMIT FINAL) "
        "SELECT c.auction AS auction, c.bids AS bids, c.WINDOWSTART AS since FROM counts c "
        "JOIN (SELECT MAX(bids) AS most FROM counts GROUP BY WINDOWSTART) m ON c.WINDOWSTART = m.WINDOWSTART AND c.bids >= m.most",
        "WITH counts AS (SELECT auction, COUNT(*) AS bids, window_start, window_end "
        "FROM TABLE(HOP(TABLE bid, DESCRIPTOR(t), INTERVAL '2' SECOND, INTERVAL '10' SECOND)) GROUP BY auction, window_start, window_end) "
        f"SELECT auction, bids, {millis('c.window_start')} FROM counts c "
        "JOIN (SELECT MAX(bids) AS most, window_start, window_end FROM counts GROUP BY window_start, window_end) m "
        "ON c.window_start = m.window_start AND c.window_end = m.window_end AND bids >= most",
        "SELECT auction, COUNT(*) AS bids, (ts // 2000 - back) * 2000 AS since FROM bid, range(5) steps(back) "
        "GROUP BY auction, since QUALIFY bids = MAX(bids) OVER (PARTITION BY since)",
        "auction, since", closed("since")),
    "q7": Query(
        f"SELECT auction, bidder, price, ts, extra FROM bid b JOIN (SELECT MAX(price) AS best FROM bid {TUMBLING} EMIT FINAL) m "
        "ON price = best AND ts >= m.WINDOWSTART AND ts < m.WINDOWEND",
        f"SELECT auction, bidder, price, ts, extra FROM bid JOIN (SELECT MAX(price) AS best, {millis('window_start')} AS since "
        f"FROM {tumbling('bid')} GROUP BY window_start, window_end) m ON price = best AND ts >= since AND ts < since + 10000",
        f"SELECT auction, bidder, price, ts, extra FROM bid QUALIFY price = MAX(price) OVER (PARTITION BY {PERIOD})",
        compared=closed("ts")),
    "q8": Query(
        f"SELECT id, name, p.WINDOWSTART AS since FROM (SELECT id, name FROM person {TUMBLING} GROUP BY id, name EMIT FINAL) p "
        f"JOIN (SELECT seller FROM auction {TUMBLING} GROUP BY seller EMIT FINAL) a ON id = seller AND p.WINDOWSTART = a.WINDOWSTART",
        f"SELECT id, name, {millis('p.window_start')} "
        f"FROM (SELECT id, name, window_start, window_end FROM {tumbling('person')} GROUP BY id, name, window_start, window_end) p "
        f"JOIN (SELECT seller, window_start, window_end FROM {tumbling('auction')} GROUP BY seller, window_start, window_end) a "
        "ON id = seller AND p.window_start = a.window_start AND p.window_end = a.window_end",
        f"SELECT id, name, since FROM (SELECT id, name, {PERIOD} AS since FROM person) "
        f"JOIN (SELECT DISTINCT seller AS id, {PERIOD} AS since FROM auction) USING (id, since)",
        compared=closed("since")),
    "q9": same("SELECT id, item, details, opening, reserve, opened, expires, category, auction_extra, seller, bidder, price, ts, extra "
               f"FROM (SELECT a.id AS id, {AUCTION_COLUMNS}, seller, bidder, price, b.ts AS ts, b.extra AS extra, "
               f"ROW_NUMBER() OVER (PARTITION BY a.id ORDER BY price DESC, b.ts) AS place FROM {VALID_BIDS}) ranked WHERE place = 1", "id"),
    "q11": Query(
        "SELECT bidder, COUNT(*) AS bids, MIN(ts) AS since, MAX(ts) AS latest FROM bid "
        f"WINDOW SESSION (10 SECONDS, {GRACE}) GROUP BY bidder EMIT FINAL",
        "SELECT bidder, COUNT(*), MIN(ts), MAX(ts) FROM bid GROUP BY bidder, SESSION(t, INTERVAL '10' SECOND)",
        "SELECT bidder, COUNT(*) AS bids, MIN(ts) AS since, MAX(ts) AS latest "
        "FROM (SELECT *, COUNT(*) FILTER (WHERE gap > 10000) OVER (PARTITION BY bidder ORDER BY ts) AS visit "
        "FROM (SELECT *, ts - LAG(ts) OVER (PARTITION BY bidder ORDER BY ts) AS gap FROM bid)) GROUP BY bidder, visit",
        "bidder, since", closed("since")),
    "q12": Query(
        "SELECT bidder, UNIX_TIMESTAMP() / 10000 AS slot, COUNT(*) AS bids FROM bid GROUP BY bidder, UNIX_TIMESTAMP() / 10000",
        f"SELECT bidder, {millis('window_start')}, COUNT(*) FROM TABLE(TUMBLE(TABLE bid, DESCRIPTOR(now), INTERVAL '10' SECOND)) "
        "GROUP BY bidder, window_start, window_end",
        "SELECT bidder, 0 AS slot, COUNT(*) AS bids FROM bid GROUP BY bidder",
        "bidder, slot", "SELECT bidder, SUM(bids) FROM {result} GROUP BY bidder", ends_by_clock=True),
    "q13": Query(
        "SELECT id, auction, bidder, price, b.ts AS ts, label FROM bid b JOIN label l ON auction % 10000 = id",
        "SELECT auction % 10000, auction, bidder, price, ts, label FROM bid, LATERAL TABLE(label_of(auction % 10000)) l(label)",
        "SELECT id, auction, bidder, price, b.ts AS ts, label FROM bid b JOIN label l ON auction % 10000 = id"),
    "q14": spelled("SELECT auction, bidder, 0.908 * price AS euros, CASE WHEN {hour} BETWEEN 8 AND 18 THEN 'day' "
                   "WHEN {hour} <= 6 OR {hour} >= 20 THEN 'night' ELSE 'twilight' END AS daytime, ts, extra, "
                   "{length}(extra) - {length}(REPLACE(extra, 'c', '')) AS letters FROM bid "
                   "WHERE 0.908 * price > 1000000 AND 0.908 * price < 50000000",
                   hour=("ts / 3600000 % 24", "HOUR(t)", "hour(epoch_ms(ts))"), length=("LEN", "CHAR_LENGTH", "length")),
    "q15": spelled(f"SELECT {{day}} AS bid_day, {DISTINCT_COUNTS} FROM bid GROUP BY {{day}}", "bid_day", day=DAY),
    "q16": spelled(f"SELECT channel, {{day}} AS bid_day, MAX({{minute}}) AS latest, {DISTINCT_COUNTS} FROM bid GROUP BY channel, {{day}}",
                   "channel, bid_day", day=DAY, minute=time_text("HH:mm", "%H:%M")),
    "q17": spelled(f"SELECT auction, {{day}} AS bid_day, {by_price(('bids', '*'))}, MIN(price) AS lowest, MAX(price) AS highest, "
                   "{mean} AS average, SUM(price) AS total FROM bid GROUP BY auction, {day}", "auction, bid_day", day=DAY, mean=mean("price")),
    "q18": spelled(f"SELECT {BID_COLUMNS} FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY bidder, auction ORDER BY {{time}} DESC) AS place "
                   "FROM bid) ranked WHERE place = 1", "bidder, auction", time=("ts", "t", "ts")),
    "q19": same(f"SELECT {BID_COLUMNS}, place FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY auction ORDER BY price DESC, ts) AS place "
                "FROM bid) ranked WHERE place <= 10", "auction, place"),
    "q20": same(f"SELECT auction, bidder, price, channel, url, b.ts AS ts, b.extra AS extra, {AUCTION_COLUMNS}, seller "
                "FROM bid b JOIN auction a ON auction = id WHERE category = 10"),
    "q21": spelled("SELECT auction, bidder, price, channel, CASE {lower}(channel) WHEN 'apple' THEN '0' WHEN 'google' THEN '1' "
                   "WHEN 'facebook' THEN '2' WHEN 'baidu' THEN '3' ELSE {extracted} END AS channel_id FROM bid "
                   "WHERE {lower}(channel) IN ('apple', 'google', 'facebook', 'baidu') OR {extracted} IS NOT NULL",
                   lower=("LCASE", "LOWER", "lower"),
                   extracted=(f"REGEXP_EXTRACT({CHANNEL_ID}, url, 2)", f"REGEXP_EXTRACT(url, {CHANNEL_ID}, 2)",
                              f"NULLIF(regexp_extract(url, {CHANNEL_ID}, 2), '')")),
    "q22": spelled("SELECT auction, bidder, price, channel, {first} AS dir1, {second} AS dir2, {third} AS dir3 FROM bid",
                   first=directory(1), second=directory(2), third=directory(3)),
    "q23": same("SELECT bidder, price, channel, url, b.extra AS bid_extra, name, email, card, city, state, p.extra AS person_extra, "
                f"{AUCTION_COLUMNS} FROM bid b JOIN person p ON bidder = p.id JOIN auction a ON bidder = seller"),
}
