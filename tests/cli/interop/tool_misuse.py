"""Command lines that are wrong, or ask for help: each is answered with the same sentence and status. As in tool_lines.py."""

# Nobody listens at `{n}`. Apache's kafka-transactions is last, because its client goes on logging into the output of later tools.
_SOON = "--bootstrap-server {n} --command-config {files}/soon.properties"
UNREACHABLE = f"""
kafka-topics --bootstrap-server {{b}} --command-config {{files}} --list
kafka-cluster cluster-id --bootstrap-server {{b}} --command-config {{files}}
kafka-topics {_SOON} --list
kafka-topics {_SOON} --create --topic x
kafka-topics {_SOON} --describe
kafka-configs {_SOON} --describe --topic a
kafka-consumer-groups {_SOON} --timeout 3000 --list
kafka-groups {_SOON} --list
kafka-get-offsets {_SOON}
kafka-delete-records {_SOON} --offset-json-file {{files}}/delete.json
kafka-log-dirs {_SOON} --describe
kafka-cluster cluster-id {_SOON}
kafka-features {_SOON} describe
kafka-metadata-quorum {_SOON} describe --status
kafka-broker-api-versions {_SOON}
kafka-reassign-partitions {_SOON} --list
kafka-client-metrics {_SOON} --list
kafka-leader-election --bootstrap-server {{n}} --admin.config {{files}}/soon.properties --election-type preferred --all-topic-partitions
kafka-acls {_SOON} --list
kafka-transactions {_SOON} list
"""

MISUSE = """
kafka-topics --list --bootstrap-server
kafka-topics --bootstrap-server localhost --list
kafka-topics --bootstrap-server no-such-host.invalid:9092 --list
kafka-topics --bootstrap-server {b} --lst
kafka-topics --bootstrap-server {b} -list
kafka-topics -x
kafka-topics --bootstrap-server {b} --list --command-config /nothing
kafka-topics --bootstrap-server {b} --list --topic a --topic b
kafka-topics --bootstrap-server {b} --create --topic x --partitions many
kafka-topics --bootstrap-server {b} --create --topic x --replica-assignment a:b
kafka-topics --bootstrap-server {b} --create --topic x --replica-assignment 1:2,1
kafka-topics --bootstrap-server {b} --create --topic x --config a
kafka-topics --bootstrap-server {b} --list --topic a(b
kafka-topics --bootstrap-server {b} --create --delete --topic x
kafka-topics --bootstrap-server {b} --alter --topic x --partitions 3 --config a=b
kafka-topics --bootstrap-server {b} --describe --if-exists
kafka-topics --help
kafka-topics
kafka-get-offsets --topic x
kafka-get-offsets --bootstrap-server localhost
kafka-get-offsets --bootstrap-server {b} --tme
kafka-get-offsets --bootstrap-server {b} --topic-partitions a:b
kafka-get-offsets --bootstrap-server {b} --command-config /nothing
kafka-delete-records --bootstrap-server {b} --offset-json-file /nothing
kafka-delete-records --offset-json-file /nothing
kafka-delete-records --no
kafka-log-dirs --bootstrap-server {b} --describe --broker-list x
kafka-log-dirs --no
kafka-groups --no
kafka-groups --list
kafka-groups --bootstrap-server {b} --list --group-type x
kafka-groups --bootstrap-server {b} --list --consumer --share
kafka-cluster --help
kafka-cluster no
kafka-cluster cluster-id
kafka-cluster cluster-id --help
kafka-cluster cluster-id --bootstrap-server {b} --no
kafka-cluster cluster-id --bootstrap-server {b} no
kafka-cluster cluster-id --bootstrap-server
kafka-cluster cluster-id --bootstrap-server {b} --bootstrap-controller {c}
kafka-cluster cluster-id -b {b}
kafka-cluster cluster-id --bootstrap-s {b}
kafka-cluster cluster-id --bootstrap-server={b}
kafka-cluster cluster-id --bootstrap-server {b} --config /nothing
kafka-cluster cluster-id --bootstrap-server {b} --config /nothing --command-config /nothing
kafka-cluster unregister --bootstrap-server {b}
kafka-cluster unregister --bootstrap-server {b} --id x
kafka-features
kafka-features --help
kafka-features --bootstrap-server {b}
kafka-features --bootstrap-server {b} no
kafka-features describe
kafka-features --bootstrap-server {b} upgrade --feature x
kafka-features --bootstrap-server {b} upgrade --feature x=y
kafka-features --bootstrap-server {b} upgrade --feature x=1 --feature x=2
kafka-features --bootstrap-server {b} upgrade --feature x=1 --release-version 4.0
kafka-features --bootstrap-server {b} upgrade --metadata 4.0 --release-version 4.0
kafka-features --bootstrap-server {b} upgrade --release-version 9.0
kafka-features --bootstrap-server {b} downgrade --release-version 9.0
kafka-features --bootstrap-server {b} downgrade --release-version 3.9 --dry-run
kafka-features --bootstrap-server {b} disable
kafka-features --bootstrap-server {b} disable --feature no.such
kafka-features --bootstrap-server {b} version-mapping --release-version 1.0
kafka-features --bootstrap-server {b} version-mapping --release-version 4.0
kafka-features --bootstrap-server {b} feature-dependencies --feature x
kafka-features --bootstrap-server {b} feature-dependencies --feature x=1
kafka-features --bootstrap-server {b} feature-dependencies --feature transaction.version=9
kafka-features --bootstrap-server {b} feature-dependencies --feature metadata.version=22
kafka-features --bootstrap-server {b} feature-dependencies --feature metadata.version=99
kafka-features --bootstrap-server {b} feature-dependencies --feature eligible.leader.replicas.version=1 --feature group.version=1
kafka-features --bootstrap-server {b} feature-dependencies
kafka-metadata-quorum --help
kafka-metadata-quorum describe
kafka-metadata-quorum --bootstrap-server {b} no
kafka-metadata-quorum --bootstrap-server {b} describe --no
kafka-metadata-quorum --bootstrap-server {b} --command-config /nothing describe --status
kafka-metadata-quorum --bootstrap-server {b} describe --status --human-readable
kafka-metadata-quorum --bootstrap-server {b} remove-controller
kafka-metadata-quorum --bootstrap-server {b} remove-controller --controller-id 3 --controller-directory-id x
kafka-metadata-quorum --bootstrap-server {b} remove-controller --controller-id 3 --controller-directory-id AAAAAAAAAAAAAAAAAAAAAQ --dry-run
kafka-metadata-quorum --bootstrap-server {b} add-controller
kafka-metadata-quorum --bootstrap-controller {c} describe --replication
kafka-broker-api-versions --no
kafka-broker-api-versions --bootstrap-server localhost
kafka-leader-election
kafka-leader-election --help
kafka-leader-election --bootstrap-server {b}
kafka-leader-election --election-type preferred
kafka-leader-election --bootstrap-server {b} --election-type best
kafka-leader-election --bootstrap-server {b} --election-type best --all-topic-partitions
kafka-leader-election --bootstrap-server {b} --election-type preferred
kafka-leader-election --bootstrap-server {b} --election-type preferred --topic a
kafka-leader-election --bootstrap-server {b} --election-type preferred --partition 1 --all-topic-partitions
kafka-leader-election --bootstrap-server {b} --election-type preferred --topic a --partition x
kafka-leader-election --bootstrap-server {b} --election-type preferred --path-to-json-file /nothing
kafka-leader-election --bootstrap-server {b} --election-type preferred --path-to-json-file {files}/not_json.json
kafka-leader-election --bootstrap-server {b} --election-type preferred --path-to-json-file {files}/elect_twice.json
kafka-leader-election --bootstrap-server {b} --election-type PREFERRED --admin.config /nothing --all-topic-partitions
kafka-configs
kafka-configs --no
kafka-configs --bootstrap-server {b} --describe --topic a --entity-type topics
kafka-configs --bootstrap-server {b} --alter --topic a --add-config
kafka-configs --bootstrap-server {b} --bootstrap-controller {c} --describe --topic a
kafka-configs --bootstrap-server {b} --describe --alter --topic a
kafka-configs --bootstrap-server {b} --alter --topic a --add-config a=b --add-config-file x
kafka-configs --bootstrap-server {b} --alter --topic a --add-config-file /nothing
kafka-consumer-groups
kafka-consumer-groups --no
kafka-consumer-groups --bootstrap-server {b} --list --describe
kafka-consumer-groups --bootstrap-server {b} --list --command-config /nothing
kafka-reassign-partitions
kafka-reassign-partitions --no
kafka-reassign-partitions --bootstrap-server {b}
kafka-reassign-partitions --bootstrap-server {b} --list --execute
kafka-reassign-partitions --bootstrap-server {b} --execute
kafka-reassign-partitions --bootstrap-server {b} --list --throttle 3
kafka-reassign-partitions --bootstrap-server {b} --execute --reassignment-json-file /nothing
kafka-reassign-partitions --bootstrap-server {b} --execute --reassignment-json-file {files}/not_json.json
kafka-dump-log --no
kafka-dump-log --files /nothing.log
kafka-dump-log --files /nothing
"""
