"""`--help` of every tool and of every command in it, as in tool_lines.py: it must list the options that Apache's lists. The
words beside them are each tool's own."""

# Tools whose options follow a command.
COMMANDS = {
    "kafka-cluster": ("cluster-id", "unregister", "unregister-controller", "list-endpoints", "api-versions"),
    "kafka-features": ("describe", "upgrade", "downgrade", "disable", "version-mapping", "feature-dependencies"),
    "kafka-metadata-quorum": ("describe", "add-controller", "remove-controller"),
    "kafka-transactions": ("list", "describe", "describe-producers", "abort", "find-hanging", "forceTerminateTransaction"),
}
TOOLS = (
    "kafka-acls", "kafka-broker-api-versions", "kafka-client-metrics", "kafka-configs", "kafka-console-consumer",
    "kafka-console-producer", "kafka-consumer-groups", "kafka-consumer-perf-test", "kafka-delete-records", "kafka-dump-log",
    "kafka-e2e-latency", "kafka-get-offsets", "kafka-groups", "kafka-leader-election", "kafka-log-dirs", "kafka-metadata-shell",
    "kafka-producer-perf-test", "kafka-reassign-partitions", "kafka-topics", "kafka-verifiable-consumer",
    "kafka-verifiable-producer", "kafka-verifiable-share-consumer")

# The options before a command are read first, so those that must stand there do.
HELP = "\n".join([f"{tool} --help" for tool in (*TOOLS, *COMMANDS)] +
                 [f"{tool} {'' if tool == 'kafka-cluster' else '--bootstrap-server {b} '}{command} --help"
                  for tool, commands in COMMANDS.items() for command in commands])
