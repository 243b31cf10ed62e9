"""Command lines of kafka-consumer-groups and kafka-groups, as in tool_lines.py: a line that begins with `*` prints in the
order of a hash map. Each list belongs to one state of the groups, which group_tools.py brings about."""

NOBODY = """
*kafka-consumer-groups --bootstrap-server {b} --list
kafka-consumer-groups --bootstrap-server {b} --list --state
kafka-consumer-groups --bootstrap-server {b} --describe --all-groups
kafka-consumer-groups --bootstrap-server {b} --describe --group nobody
kafka-consumer-groups --bootstrap-server {b} --describe --group nobody --members
kafka-consumer-groups --bootstrap-server {b} --describe --group nobody --state
kafka-consumer-groups --bootstrap-server {b} --delete --group nobody
kafka-consumer-groups --bootstrap-server {b} --delete-offsets --group nobody --topic orders
kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group nobody --all-topics --to-earliest --dry-run
kafka-groups --bootstrap-server {b} --list
"""

# Groups of every kind, with members: see group_tools.Groups.
ACTIVE = """
*kafka-consumer-groups --bootstrap-server {b} --list
*kafka-consumer-groups --bootstrap-server {b} --list --state
*kafka-consumer-groups --bootstrap-server {b} --list --state stable,Empty
*kafka-consumer-groups --bootstrap-server {b} --list --state CompletingRebalance
kafka-consumer-groups --bootstrap-server {b} --list --state asleep
*kafka-consumer-groups --bootstrap-server {b} --list --type
*kafka-consumer-groups --bootstrap-server {b} --list --type consumer
*kafka-consumer-groups --bootstrap-server {b} --list --type classic --state
kafka-consumer-groups --bootstrap-server {b} --list --type share
*kafka-groups --bootstrap-server {b} --list
*kafka-groups --bootstrap-server {b} --list --consumer
*kafka-groups --bootstrap-server {b} --list --group-type classic
*kafka-groups --bootstrap-server {b} --list --group-type consumer
*kafka-groups --bootstrap-server {b} --list --protocol connect
*kafka-groups --bootstrap-server {b} --list --group-type classic --protocol consumer
kafka-groups --bootstrap-server {b} --list --share
kafka-groups --bootstrap-server {b} --list --streams
kafka-groups --bootstrap-server {b} --list --group-type planet
kafka-groups --bootstrap-server {b}
*kafka-consumer-groups --bootstrap-server {b} --describe --group steady
*kafka-consumer-groups --bootstrap-server {b} --describe --group steady --offsets --verbose
*kafka-consumer-groups --bootstrap-server {b} --describe --group steady --members
*kafka-consumer-groups --bootstrap-server {b} --describe --group steady --members --verbose
kafka-consumer-groups --bootstrap-server {b} --describe --group steady --state
kafka-consumer-groups --bootstrap-server {b} --describe --group steady --state --verbose
*kafka-consumer-groups --bootstrap-server {b} --describe --group modern
*kafka-consumer-groups --bootstrap-server {b} --describe --group modern --offsets --verbose
*kafka-consumer-groups --bootstrap-server {b} --describe --group modern --members
*kafka-consumer-groups --bootstrap-server {b} --describe --group modern --members --verbose
kafka-consumer-groups --bootstrap-server {b} --describe --group modern --state
kafka-consumer-groups --bootstrap-server {b} --describe --group modern --state --verbose
kafka-consumer-groups --bootstrap-server {b} --describe --group by-pattern --members --verbose
kafka-consumer-groups --bootstrap-server {b} --describe --group ranged --state
kafka-consumer-groups --bootstrap-server {b} --describe --group awaited --timeout 10000
kafka-consumer-groups --bootstrap-server {b} --describe --group awaited --members
kafka-consumer-groups --bootstrap-server {b} --describe --group awaited --state
kafka-consumer-groups --bootstrap-server {b} --describe --group idle
kafka-consumer-groups --bootstrap-server {b} --describe --group idle --members
kafka-consumer-groups --bootstrap-server {b} --describe --group idle --state --verbose
kafka-consumer-groups --bootstrap-server {b} --describe --group left
kafka-consumer-groups --bootstrap-server {b} --describe --group left --state
kafka-consumer-groups --bootstrap-server {b} --describe --group modern-left
kafka-consumer-groups --bootstrap-server {b} --describe --group modern-left --state --verbose
kafka-consumer-groups --bootstrap-server {b} --describe --group workers
kafka-consumer-groups --bootstrap-server {b} --describe --group workers --members
*kafka-consumer-groups --bootstrap-server {b} --describe --group idle --group left --group nobody
*kafka-consumer-groups --bootstrap-server {b} --describe --group idle --group steady --state
*kafka-consumer-groups --bootstrap-server {b} --describe --all-groups
*kafka-consumer-groups --bootstrap-server {b} --describe --all-groups --members
*kafka-consumer-groups --bootstrap-server {b} --describe --all-groups --state
kafka-consumer-groups --bootstrap-server {b} --describe --group steady --members --state
kafka-consumer-groups --bootstrap-server {b} --describe
kafka-consumer-groups --bootstrap-server {b} --delete --group steady
kafka-consumer-groups --bootstrap-server {b} --delete --group modern
*kafka-consumer-groups --bootstrap-server {b} --delete --group steady --group nobody --group doomed
kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group steady --topic orders --to-earliest --execute
kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group modern --topic orders --to-earliest --dry-run
kafka-consumer-groups --bootstrap-server {b} --delete-offsets --group steady --topic orders
kafka-consumer-groups --bootstrap-server {b} --delete-offsets --group steady --topic bills
kafka-consumer-groups --bootstrap-server {b} --delete-offsets --group modern --topic orders:0
kafka-consumer-groups --bootstrap-server {b} --delete-offsets --group modern --topic bills
kafka-consumer-groups --bootstrap-server {b} --validate-regex a(b
"""

# Offsets of groups that nobody is in.
RESETS = """
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --all-topics --to-earliest --dry-run
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --all-topics --to-earliest
kafka-consumer-groups --bootstrap-server {b} --describe --group idle
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders --to-earliest --execute
kafka-consumer-groups --bootstrap-server {b} --describe --group idle
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --all-topics --to-latest --execute
kafka-consumer-groups --bootstrap-server {b} --describe --group idle
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders:0,1 --to-offset 2 --execute
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders --to-offset 100 --execute
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders:0 --topic bills --to-offset 1 --execute
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders:0 --shift-by 2 --execute
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders:0 --shift-by -100 --execute
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --all-topics --shift-by 1000 --dry-run
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders --by-duration PT1H --execute
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders --by-duration P20000D --execute
kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders --by-duration tomorrow --execute
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders --to-datetime 2020-09-13T12:26:40.002Z --execute
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders --to-datetime 2020-09-13T12:26:40.001+00:00 --dry-run
kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders --to-datetime someday --execute
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders --to-current --execute
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic bills --to-current --dry-run
kafka-consumer-groups --bootstrap-server {b} --describe --group idle --offsets
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --all-topics --to-current --export --dry-run
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --group left --all-topics --to-earliest --export --dry-run
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --from-file {files}/offsets.csv --execute
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --group left --from-file {files}/offsets_of_groups.csv --execute
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --from-file {files}/offsets_beyond.csv --dry-run
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --from-file {files}/not_csv.csv --dry-run
*kafka-consumer-groups --bootstrap-server {b} --describe --group idle --group left
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group modern-left --topic orders --to-offset 1 --execute
kafka-consumer-groups --bootstrap-server {b} --describe --group modern-left
*kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group fresh --topic orders --to-latest --execute
kafka-consumer-groups --bootstrap-server {b} --describe --group fresh
kafka-consumer-groups --bootstrap-server {b} --describe --group fresh --state
kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic nowhere --to-earliest --execute
kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders:9 --to-earliest --execute
kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders:x --to-earliest --execute
kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders --execute
kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --to-earliest --execute
kafka-consumer-groups --bootstrap-server {b} --reset-offsets --topic orders --to-earliest --execute
kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders --to-earliest --to-latest
kafka-consumer-groups --bootstrap-server {b} --reset-offsets --group idle --topic orders --to-earliest --dry-run --execute
"""

DELETIONS = """
kafka-consumer-groups --bootstrap-server {b} --delete-offsets --group idle --topic orders:0
kafka-consumer-groups --bootstrap-server {b} --delete-offsets --group idle --topic orders:0,1 --topic bills
kafka-consumer-groups --bootstrap-server {b} --delete-offsets --group idle --topic nowhere
kafka-consumer-groups --bootstrap-server {b} --delete-offsets --group idle --topic orders:9
kafka-consumer-groups --bootstrap-server {b} --delete-offsets --group idle
kafka-consumer-groups --bootstrap-server {b} --describe --group idle
kafka-consumer-groups --bootstrap-server {b} --delete-offsets --group modern-left --topic orders
kafka-consumer-groups --bootstrap-server {b} --describe --group modern-left --state
kafka-consumer-groups --bootstrap-server {b} --delete --group left
kafka-consumer-groups --bootstrap-server {b} --describe --group left
kafka-consumer-groups --bootstrap-server {b} --delete --group modern-left
*kafka-consumer-groups --bootstrap-server {b} --delete --group idle --group fresh
kafka-consumer-groups --bootstrap-server {b} --delete --group idle --topic orders
kafka-consumer-groups --bootstrap-server {b} --delete
*kafka-consumer-groups --bootstrap-server {b} --delete --all-groups
*kafka-consumer-groups --bootstrap-server {b} --list --state
kafka-consumer-groups --bootstrap-server {b}
kafka-consumer-groups --list
"""

FILES = {
    "offsets.csv": "orders,0,1\norders,1,2\n",
    "offsets_of_groups.csv": "idle,orders,0,3\nleft,orders,1,1\n",
    "offsets_beyond.csv": "orders,0,77\n",
    "not_csv.csv": "orders 0 1\n",
}
