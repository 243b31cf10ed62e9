"""A seeded generator of Nexmark's auction site, with the proportions, sizes and skew of github.com/nexmark/nexmark."""

import contextlib
import random
import string
from pathlib import Path

COLUMNS = {
    "person": "id BIGINT, name STRING, email STRING, card STRING, city STRING, state STRING, ts BIGINT, extra STRING",
    "auction": "id BIGINT, item STRING, details STRING, opening BIGINT, reserve BIGINT, ts BIGINT, expires BIGINT, seller BIGINT, "
               "category BIGINT, extra STRING",
    "bid": "auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, ts BIGINT, extra STRING",
    "label": "id BIGINT, label STRING, ts BIGINT",  # the side input of q13, keyed by id
}
LABELS = 10_000
CYCLE = 50  # events: one person, three auctions, then bids
ACTIVE_PERSONS = 1000
OPEN_AUCTIONS = 100
LEAD = 10  # an event may name a person or an auction that is created this much later
CLOSING_EVENTS = 20 * CYCLE
CLOSING_PAUSE = 60_000
PLACES = [("Tucson", "AZ"), ("Fresno", "CA"), ("Nampa", "ID"), ("Salem", "OR"), ("Tacoma", "WA"), ("Casper", "WY")]


class Generator:
    def __init__(self, seed: int, interval: int) -> None:
        self.draw, self.interval = random.Random(seed), interval
        self.letters = "".join(self.draw.choices(string.ascii_lowercase, k=1 << 16))
        self.persons = self.auctions = 0
        self.big_channels = [(name, self.url()) for name in ("Apple", "Baidu", "Facebook", "Google")]
        self.small_channels = [(f"channel-{number}", self.url() + (f"&channel_id={self.below(1 << 31)}" if self.below(10) else ""))
                               for number in range(10_000)]

    def below(self, limit: int) -> int:
        return int(self.draw.random() * limit)

    def text(self, shortest: int, longest: int) -> str:
        start = self.below(len(self.letters) - longest)
        return self.letters[start:start + shortest + self.below(longest - shortest + 1)]

    def url(self) -> str:
        return f"https://www.example.com/{self.text(3, 4)}/{self.text(3, 4)}/{self.text(3, 4)}/item.htm?query=1"

    def price(self) -> int:
        return round(10 ** self.draw.uniform(2, 8))

    def pick(self, count: int, recent: int, hot_share: float) -> int:
        """One of `count` ids: the hot one, which changes every 100 ids, or any recent one."""
        if self.draw.random() < hot_share:
            return (count - 1) // 100 * 100
        first = max(count - recent, 0)
        return first + self.below(count + LEAD - first)

    def person(self, now: int) -> str:
        self.persons += 1
        city, state = self.draw.choice(PLACES)
        card = " ".join(f"{self.below(10_000):04}" for _ in range(4))
        return (f'{{"id":{self.persons - 1},"name":"{self.text(4, 6)} {self.text(5, 7)}","email":"{self.text(3, 6)}@example.com",'
                f'"card":"{card}","city":"{city}","state":"{state}","ts":{now},"extra":"{self.text(110, 160)}"}}\n')

    def auction(self, now: int) -> str:
        self.auctions += 1
        opening, length = self.price(), 1 + self.below(2 * OPEN_AUCTIONS * CYCLE // 3 * self.interval)
        return (f'{{"id":{self.auctions - 1},"item":"{self.text(3, 19)}","details":"{self.text(3, 99)}","opening":{opening},'
                f'"reserve":{opening + self.price()},"ts":{now},"expires":{now + length},'
                f'"seller":{self.pick(self.persons, ACTIVE_PERSONS, 0.75)},"category":{10 + self.below(5)},"extra":"{self.text(310, 470)}"}}\n')

    def bid(self, now: int) -> str:
        channel, url = self.draw.choice(self.big_channels if self.below(2) else self.small_channels)
        bidder = self.pick(self.persons, ACTIVE_PERSONS, 0.75) + 1  # so that the hot bidder is not the hot seller
        return (f'{{"auction":{self.pick(self.auctions, OPEN_AUCTIONS, 0.5)},"bidder":{bidder},"price":{self.price()},'
                f'"channel":"{channel}","url":"{url}","ts":{now},"extra":"{self.text(54, 82)}"}}\n')


def generate(folder: Path, events: int, start: int, interval: int, seed: int) -> int:
    """Writes a file of JSON lines per topic, with one event every `interval` ms from `start`.

    The last events follow a pause, so that they close all earlier windows. Returns the time of the middle of that pause."""
    generator = Generator(seed, interval)
    kinds = ["person"] + 3 * ["auction"] + (CYCLE - 4) * ["bid"]
    with contextlib.ExitStack() as stack:
        files = {topic: stack.enter_context(open(folder / topic, "w", encoding="ascii")) for topic in COLUMNS}
        for number in range(events):
            now = start + number * interval + (CLOSING_PAUSE if number >= events - CLOSING_EVENTS else 0)
            kind = kinds[number % CYCLE]
            files[kind].write(getattr(generator, kind)(now))
        files["label"].writelines(f'{{"id":{number},"label":"{generator.text(3, 9)}","ts":{start - 1}}}\n' for number in range(LABELS))
    return start + (events - CLOSING_EVENTS) * interval + CLOSING_PAUSE // 2
