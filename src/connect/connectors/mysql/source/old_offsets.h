// The offsets that Debezium stores for MariaDB if it does not follow that server's GTIDs. They are told
// apart by what the binlog has at their position, because the connector's class and adapter matter as well as the
// release.
//
// - Up to 2.3, the server presents a GTID event as BEGIN. The position precedes the transaction, and `event` also
//   counts the annotation of each statement.
// - From 2.4 on, Debezium sees no BEGIN. The position follows its last event, of which it has sent `row` rows.
#pragma once

#include "connect/connectors/mysql/source/server.h"

namespace highwater::connect::mysql_source {

// Restates such an offset by its transaction's start and by our count of events. Leaves any other as it is, also if the
// binlog lacks its position. For the second kind, it reads the position's file up to there.
TaskResult<> restate_old_offset(Offset& offset, mysql::Connection& connection, const Server& server,
                                const Options& options, const TaskContext& context);

}  // namespace highwater::connect::mysql_source
