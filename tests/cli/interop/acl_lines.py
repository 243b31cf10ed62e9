"""Command lines of kafka-acls and kafka-transactions, as in tool_lines.py. Our tools must say what Apache's say; of ACLs at our
node, which has none yet, they must fail as Apache's do."""

_ACLS = "kafka-acls --bootstrap-server {b}"
ACLS = f"""
{_ACLS} --list
*{_ACLS} --add --allow-principal User:alice --operation Read --operation Describe --topic first
{_ACLS} --add --allow-principal User:alice --operation read --topic first
*{_ACLS} --add --allow-principal User:bob --allow-principal User:carol --allow-host 10.0.0.1 --allow-host 10.0.0.2 --topic first --topic other
*{_ACLS} --add --deny-principal User:* --deny-host 10.0.0.9 --operation All --cluster
*{_ACLS} --add --allow-principal User:dora --producer --topic app- --resource-pattern-type prefixed --transactional-id pay
*{_ACLS} --add --allow-principal User:dora --producer --idempotent --topic written
*{_ACLS} --add --allow-principal User:eve --consumer --topic read --group readers
*{_ACLS} --add --allow-principal User:fay --producer --consumer --topic both --group readers
*{_ACLS} --add --allow-principal User:gus --operation DescribeTokens --user-principal User:alice
*{_ACLS} --add --allow-principal User:gus --operation Describe --delegation-token token
{_ACLS} --add --allow-principal User:alice --operation Fly --topic first
*{_ACLS} --add --allow-principal User:hal --allow-host 10.1.0.0/16 --allow-host 2001:db8::/32 --operation Read --topic ranged
{_ACLS} --add --allow-principal User:hal --allow-host 10.1.0.0/33 --operation Read --topic ranged
{_ACLS} --remove --force --allow-principal User:hal --allow-host 10.1.0.0/16 --operation Read --topic ranged
{_ACLS} --add --allow-principal User:alice --operation Write --group readers
{_ACLS} --add --allow-principal alice --topic first
{_ACLS} --add --allow-principal User:alice
{_ACLS} --add --topic first
{_ACLS} --add --allow-principal User:alice --topic first --resource-pattern-type match
{_ACLS} --add --allow-principal User:alice --topic first --resource-pattern-type crooked
*{_ACLS} --list
*{_ACLS} --list --topic first
*{_ACLS} --list --topic app-1 --resource-pattern-type match
{_ACLS} --list --topic app-1
*{_ACLS} --list --group readers --cluster
*{_ACLS} --list --principal User:alice
*{_ACLS} --list --principal User:alice --principal User:fay --topic both
{_ACLS} --list --principal alice
*kafka-acls --bootstrap-controller {{c}} --list --topic read
{_ACLS} --remove --force --allow-principal User:alice --operation Read --topic first
{_ACLS} --remove --force --topic other
{_ACLS} --remove --force --topic nowhere
{_ACLS} --remove --force --consumer --allow-principal User:eve --topic read --group readers
*{_ACLS} --list
"""

_TRANSACTIONS = "kafka-transactions --bootstrap-server {b}"
NO_TRANSACTION = f"""
{_TRANSACTIONS} list
{_TRANSACTIONS} describe --transactional-id payments
{_TRANSACTIONS} describe-producers --topic paid --partition 0
{_TRANSACTIONS} find-hanging --topic paid
"""
# `payments` writes to paid-0; in paid-1 a transaction is open that nobody knows.
OPEN_TRANSACTIONS = f"""
{_TRANSACTIONS} list
{_TRANSACTIONS} list --duration-filter 3600000
{_TRANSACTIONS} list --transactional-id-pattern pay.*
{_TRANSACTIONS} list --transactional-id-pattern nobody.*
{_TRANSACTIONS} describe --transactional-id payments
{_TRANSACTIONS} describe-producers --topic paid --partition 0
{_TRANSACTIONS} describe-producers --topic paid --partition 0 --broker-id 1
{_TRANSACTIONS} find-hanging --topic paid
{_TRANSACTIONS} find-hanging --topic paid --partition 0
{_TRANSACTIONS} find-hanging --broker-id 1
{_TRANSACTIONS} find-hanging --broker-id 1 --topic paid --partition 1 --max-transaction-timeout 5
{_TRANSACTIONS} abort --topic paid --partition 1 --start-offset 7
{_TRANSACTIONS} abort --topic paid --partition 1 --start-offset 0
{_TRANSACTIONS} find-hanging --topic paid
{_TRANSACTIONS} abort --topic paid --partition 0 --producer-id 99999 --producer-epoch 3 --coordinator-epoch -1
{_TRANSACTIONS} forceTerminateTransaction --transactionalId payments
{_TRANSACTIONS} list
{_TRANSACTIONS} describe --transactional-id payments
"""

# Where the node has no authorizer.
MISSING = f"""
{_ACLS} --list
{_ACLS} --add --allow-principal User:alice --topic first
{_ACLS} --remove --force --topic first
"""

DECODED = {"--transaction-log-decoder": ("__transaction_state-*/*.log",)}

FILES = {"soon.properties": "default.api.timeout.ms=3000\nrequest.timeout.ms=2000\n"}

MISUSE = """
kafka-acls
kafka-acls --help
kafka-acls --version
kafka-acls --no
kafka-acls --list
kafka-acls --bootstrap-server {b}
kafka-acls --bootstrap-server {b} --bootstrap-controller {c} --list
kafka-acls --bootstrap-server {b} --list --add
kafka-acls --bootstrap-server {b} --list --producer
kafka-acls --bootstrap-server {b} --list --allow-principal User:a
kafka-acls --bootstrap-server {b} --add --principal User:a
kafka-acls --bootstrap-server {b} --add --producer --operation Read --topic a
kafka-acls --bootstrap-server {b} --add --producer
kafka-acls --bootstrap-server {b} --add --idempotent --topic a
kafka-acls --bootstrap-server {b} --add --consumer --topic a
kafka-acls --bootstrap-server {b} --add --consumer --topic a --group b --cluster
kafka-acls --bootstrap-server {b} --list --command-config /nothing
kafka-acls --bootstrap-server localhost --list
kafka-transactions
kafka-transactions --help
kafka-transactions --version
kafka-transactions --no
kafka-transactions --bootstrap-server {b}
kafka-transactions --bootstrap-server {b} fly
kafka-transactions list
kafka-transactions --bootstrap-server {b} list --no
kafka-transactions --bootstrap-server {b} list --duration-filter long
kafka-transactions --bootstrap-server {b} --command-config /nothing list
kafka-transactions --bootstrap-server localhost list
kafka-transactions --bootstrap-server {b} describe
kafka-transactions --bootstrap-server {b} describe-producers --topic a
kafka-transactions --bootstrap-server {b} abort --topic a --partition 0
kafka-transactions --bootstrap-server {b} abort --topic a --partition 0 --producer-id 1
kafka-transactions --bootstrap-server {b} abort --topic a --partition 0 --producer-id 1 --producer-epoch 1
kafka-transactions --bootstrap-server {b} abort --topic a --partition 0 --producer-id 1 --producer-epoch 65537 --coordinator-epoch 0
kafka-transactions --bootstrap-server {b} find-hanging
kafka-transactions --bootstrap-server {b} find-hanging --broker-id 1 --partition 0
"""
