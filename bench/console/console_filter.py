"""JSON records that the console's filters scan per CPU second of its process, including the fetching. Build the targets highwater and
highwater-services first."""

import argparse
import json
import random
import sys
from urllib.parse import urlencode

from tests.harness.cpu_time import cpu_seconds
from tests.harness.paths import BINARY
from tests.harness.services import Platform

GOAL = 200_000
FILE_RECORDS = 25_000
# None of them fills a page, so each scans the whole topic.
FILTERS = [{"where": "id = -1"}, {"where": "status = 'paid' AND total > 1000.5"},
           {"where": "customer->address->city LIKE 'X%' OR items[1]->quantity > 9"}, {"filter": "no such text"}]


def order(chance: random.Random, number: int) -> str:
    customer = {"id": chance.randrange(10**6), "name": f"Customer {number}", "address": {"city": chance.choice(["Lisbon", "Oslo"]), "zip": "1000"}}
    items = [{"sku": f"sku-{chance.randrange(10**4)}", "quantity": chance.randint(1, 4)} for _ in range(chance.randint(1, 3))]
    return json.dumps({"id": number, "status": chance.choice(["placed", "paid", "shipped"]), "total": round(chance.uniform(5, 400), 2),
                       "currency": "EUR", "placed_at": "2024-03-01T12:00:00Z", "customer": customer, "items": items})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--records", type=int, default=1_000_000)
    parser.add_argument("--partitions", type=int, default=4)
    options = parser.parse_args()
    chance = random.Random(1)
    file = "\n".join(order(chance, number) for number in range(FILE_RECORDS))
    rates = []
    with Platform(options.binary) as platform:
        console = platform.start("console")
        platform.tool("topic", "create", "orders", "-p", str(options.partitions))
        count = sum(console.post("/api/topics/orders/import?format=lines", file).json()["written"] for _ in range(options.records // FILE_RECORDS))
        print(f"{count:,} records of {len(file) // FILE_RECORDS} bytes in {options.partitions} partitions")
        for query in FILTERS:
            before = cpu_seconds(console.process.pid)
            page = json.loads(console.post(f"/api/topics/orders/scan?{urlencode(query)}").text.splitlines()[-1])
            rates.append(count / (cpu_seconds(console.process.pid) - before))
            assert (page["scanned"], page["records"], page["filter"]["unevaluated"]) == (count, [], 0), page
            print(f"{rates[-1]:12,.0f} records per CPU second  {next(iter(query.values()))}")
    sys.exit(0 if min(rates) >= GOAL else f"below the goal of {GOAL:,}")


if __name__ == "__main__":
    main()
