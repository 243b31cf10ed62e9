// Where the stream has delivered every transaction that queries see now. The flushed log may end before that, because
// with synchronous_commit=off a commit is visible first.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "connect/connectors/capture/server_probe.h"
#include "connect/connectors/postgres/client/connection.h"
#include "connect/connectors/postgres/source/pgoutput.h"

namespace highwater::connect::postgres_source {

// As a number, also on a standby. A stream must not wait for it: nothing may cause the server to flush that far.
inline constexpr std::string_view visible_end_expression =
    "CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_insert_lsn() END - '0/0'";

// Whether no crash can undo what precedes `end`. A standby has replayed only what its primary had flushed.
TaskResult<bool> is_flushed(postgres::Connection& connection, Lsn end);

// How far the log of a standby is behind that of its primary.
TaskResult<capture::ReplicaStatus> read_standby_status(postgres::Connection& connection);

// Of one server.
class LogEnd {
 public:
  // A position that the stream will reach. Call it outside a transaction: if the log is not flushed, it takes a
  // transaction id, whose commit the server flushes within three times its wal_writer_delay.
  TaskResult<Lsn> read(postgres::Connection& connection);

 private:
  Lsn lsn_ = 0;
  // Queries write to the log too, as when they prune pages. That needs no wait while no transaction ends.
  std::optional<std::uint32_t> ended_transactions_;
};

}  // namespace highwater::connect::postgres_source
