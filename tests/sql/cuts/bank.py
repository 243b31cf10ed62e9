"""pgbench's bank and a ledger of packages, with three levels of views that the database has too."""

import random
import subprocess
from collections.abc import Mapping

from tests.harness.databases import postgres
from tests.sql.cuts.databases import Database, Session
from tests.sql.cuts.history import History, answer_of

TABLES = ["pgbench_accounts", "pgbench_branches", "pgbench_history", "pgbench_tellers", "packages", "accounts", "entries"]
# The sums leave out balances of 0, so that the database can answer from an index at every commit.
BANK = {
    "deposits": "SELECT bid, COUNT(*) AS n, SUM(abalance) AS total FROM pgbench_accounts WHERE abalance <> 0 GROUP BY bid",
    "richest": "SELECT aid, abalance FROM pgbench_accounts ORDER BY abalance DESC, aid DESC LIMIT 5",
    "payments": "SELECT tid, COUNT(*) AS n, SUM(delta) AS total FROM pgbench_history GROUP BY tid",
    "tills": "SELECT t.bid, SUM(t.tbalance) AS balance, SUM(p.total) AS paid FROM pgbench_tellers t JOIN payments p ON t.tid = p.tid GROUP BY t.bid",
    "branches": "SELECT b.bid, b.bbalance, t.balance, t.paid, d.total FROM pgbench_branches b JOIN tills t ON b.bid = t.bid JOIN deposits d ON b.bid = d.bid"}
LEDGER = {
    "booked": "SELECT name, COUNT(*) AS n, SUM(amount) AS total FROM entries GROUP BY name",
    "sections": "SELECT p.section, SUM(a.balance) AS balance FROM accounts a JOIN packages p ON a.name = p.name WHERE a.balance <> 0 GROUP BY p.section",
    "booked_sections": "SELECT p.section, SUM(b.n) AS n, SUM(b.total) AS total FROM booked b JOIN packages p ON b.name = p.name GROUP BY p.section",
    "turnover": "SELECT SUM(n) AS n, SUM(total) AS total, SUM(ABS(total)) AS volume FROM booked",
    "shares": "SELECT s.section, s.n, t.n - s.n AS others FROM booked_sections s CROSS JOIN turnover t"}
# The database reads all accounts for it, so it is asked only at the first and the last commit.
UNBALANCED = "SELECT a.name, a.balance FROM accounts a LEFT JOIN booked b ON a.name = b.name WHERE a.balance <> COALESCE(b.total, 0)"
VIEWS = BANK | LEDGER | {"unbalanced": UNBALANCED}


def whole(view: str) -> str:
    return f"SELECT * FROM {view}"


BOTH = "SELECT (SELECT SUM(n) FROM payments) - (SELECT n FROM turnover) AS difference"
BANK_QUERIES = [*map(whole, BANK), "SELECT * FROM payments WHERE tid = 3", "SELECT d.total - t.paid AS difference FROM deposits d JOIN tills t ON d.bid = t.bid", BOTH]
LEDGER_QUERIES = [*map(whole, LEDGER), "SELECT s.section, s.balance - b.total AS difference FROM sections s JOIN booked_sections b ON s.section = b.section", BOTH]
QUERIES = list(dict.fromkeys([*BANK_QUERIES, *LEDGER_QUERIES, whole("unbalanced")]))
ACTIVE_PACKAGES, TRANSFERS_PER_PERIOD = 100, 40


class Bank:
    """`sections` has the section of each package."""

    def __init__(self, database: Database, sections: Mapping[str, str], accounts: int) -> None:
        self.database, self.accounts, self.history = database, accounts, History()
        self.active = random.sample(sorted(sections), ACTIVE_PACKAGES)
        self.sections, self.transfers = sorted(set(sections.values())), 0
        self.create_bank()
        self.create_ledger(sections)
        for name, select in VIEWS.items():
            database.run(f"CREATE VIEW {name} AS {select}")
        self.teller, self.clerk = self.session(), self.session()
        self.history.commit(database.run, f"{self.payment()}; {self.transfer()}", QUERIES)

    def create_bank(self) -> None:
        database = self.database
        if database.is_postgres:
            subprocess.run([f"{postgres.PROGRAMS}/pgbench", "-iq", "-h", "127.0.0.1", "-p", str(database.server.port), "-U", postgres.USER, "postgres"],
                           env=postgres.CLIENT, capture_output=True, check=True)
            database.run(f"DELETE FROM pgbench_accounts WHERE aid > {self.accounts}; CREATE INDEX ON pgbench_accounts (bid) WHERE abalance <> 0")
        else:
            database.run(f"""CREATE TABLE pgbench_branches (bid int PRIMARY KEY, bbalance int, filler char(88));
                CREATE TABLE pgbench_tellers (tid int PRIMARY KEY, bid int, tbalance int, filler char(84));
                CREATE TABLE pgbench_accounts (aid int PRIMARY KEY, bid int, abalance int, filler char(84));
                CREATE TABLE pgbench_history (tid int, bid int, aid int, delta int, mtime datetime(6), filler char(22));
                INSERT INTO pgbench_branches VALUES (1, 0, NULL);
                INSERT INTO pgbench_tellers SELECT seq, 1, 0, NULL FROM {database.series(10)};
                INSERT INTO pgbench_accounts SELECT seq, 1, 0, '' FROM {database.series(self.accounts)}""")
        database.run("ALTER TABLE pgbench_history ADD hid serial PRIMARY KEY; CREATE INDEX by_abalance ON pgbench_accounts (abalance, aid)")

    def create_ledger(self, sections: Mapping[str, str]) -> None:
        database = self.database
        database.run("""CREATE TABLE packages (name varchar(200) PRIMARY KEY, section varchar(100));
            CREATE TABLE accounts (name varchar(200) PRIMARY KEY, balance int);
            CREATE TABLE entries (id serial PRIMARY KEY, name varchar(200), amount int)""")
        database.insert("packages", list(sections.items()))
        database.run("INSERT INTO accounts SELECT name, 0 FROM packages; CREATE INDEX by_balance ON accounts (balance)"
                     + (" WHERE balance <> 0; ANALYZE" if database.is_postgres else "; ANALYZE TABLE accounts, packages, pgbench_accounts"))

    def session(self) -> Session:
        session = self.database.session()
        if self.database.is_postgres:  # the statistics are those of the first commit
            session("SET jit = off; SET enable_hashjoin = off; SET enable_mergejoin = off; SET random_page_cost = 1")
        return session

    def payment(self) -> str:
        """pgbench's transaction `tpcb-like`."""
        aid, tid, delta = random.randint(1, self.accounts), random.randint(1, 10), random.randint(-5000, 5000)
        return f"""UPDATE pgbench_accounts SET abalance = abalance + {delta} WHERE aid = {aid};
            SELECT abalance FROM pgbench_accounts WHERE aid = {aid};
            UPDATE pgbench_tellers SET tbalance = tbalance + {delta} WHERE tid = {tid};
            UPDATE pgbench_branches SET bbalance = bbalance + {delta} WHERE bid = 1;
            INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES ({tid}, 1, {aid}, {delta}, CURRENT_TIMESTAMP)"""

    def transfer(self) -> str:
        (payer, payee), amount = random.sample(self.active, 2), random.randint(1, 10_000)
        return f"""UPDATE accounts SET balance = balance - {amount} WHERE name = '{payer}';
            UPDATE accounts SET balance = balance + {amount} WHERE name = '{payee}';
            INSERT INTO entries (name, amount) VALUES ('{payer}', {-amount}), ('{payee}', {amount})"""

    def write_bank(self) -> None:
        self.history.commit(self.teller, self.payment(), BANK_QUERIES)

    def write_ledger(self) -> None:
        self.transfers += 1
        if self.transfers % TRANSFERS_PER_PERIOD == 0:
            self.close_period()
        elif self.transfers % 17 == 0:
            self.clerk(f"BEGIN; {self.transfer()}; ROLLBACK")
        else:
            move = f"; UPDATE packages SET section = '{random.choice(self.sections)}' WHERE name = '{random.choice(self.active)}'"
            self.history.commit(self.clerk, self.transfer() + (move if self.transfers % 7 == 0 else ""), LEDGER_QUERIES)

    def close_period(self) -> None:
        """Replaces the entries by the balances. MariaDB's TRUNCATE would commit by itself."""
        empty = "TRUNCATE entries" if self.database.is_postgres else "DELETE FROM entries"
        with self.history.lock:  # the bank's queries would wait for the table while they hold it
            self.history.commit(self.clerk, f"{empty}; INSERT INTO entries (name, amount) SELECT name, balance FROM accounts WHERE balance <> 0", LEDGER_QUERIES)

    def check_history(self) -> None:
        assert {query: answer_of(self.database.run(query)) for query in QUERIES} == self.history.latest, "the history has missed a change"
