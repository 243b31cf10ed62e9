"""A member of a group that is to be killed: `reader.py BOOTSTRAP GROUP TOPIC RECORDS_COMMITTED`.

Writes what it reads to stdout as `partition 0x1f offset 0x1f key 0x1f value 0x1e`. Commits once, behind that many records
at least; then it reads and writes one more piece, says so on stderr, and waits for its end."""

import sys
import time

from kafka import KafkaConsumer

BOOTSTRAP, GROUP, TOPIC, COMMITTED = sys.argv[1], sys.argv[2], sys.argv[3], int(sys.argv[4])
SESSION_MS = 6000


def write_some(consumer: KafkaConsumer) -> int:
    count = 0
    for records in consumer.poll(timeout_ms=500, max_records=100).values():
        for record in records:
            head = f"{record.partition}\x1f{record.offset}\x1f".encode()
            sys.stdout.buffer.write(head + record.key + b"\x1f" + record.value + b"\x1e")
            count += 1
    sys.stdout.buffer.flush()
    return count


def main() -> None:
    consumer = KafkaConsumer(TOPIC, bootstrap_servers=BOOTSTRAP, group_id=GROUP, client_id="python", enable_auto_commit=False,
                             auto_offset_reset="earliest", session_timeout_ms=SESSION_MS, heartbeat_interval_ms=500)
    count = 0
    while count < COMMITTED:
        count += write_some(consumer)
    consumer.commit()
    while not write_some(consumer):
        pass
    print("committed, and read on", file=sys.stderr, flush=True)
    while True:
        time.sleep(1)


if __name__ == "__main__":
    main()
