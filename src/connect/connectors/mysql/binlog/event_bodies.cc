#include "connect/connectors/mysql/binlog/event_bodies.h"

#include <algorithm>

namespace highwater::connect::mysql_binlog {
namespace {

// The codes of a query's status variables. From 128 on they are MariaDB's.
enum class Status : std::uint8_t {
  flags = 0,
  sql_mode = 1,
  auto_increment = 3,
  collations = 4,
  time_zone = 5,
  catalog = 6,
  time_names = 7,
  database_collation = 8,
  tables_for_update = 9,
  source_data_written = 10,
  invoker = 11,
  updated_databases = 12,
  microseconds = 13,
  explicit_defaults_for_timestamp = 16,
  ddl_xid = 17,
  utf8mb4_collation = 18,
  requires_primary_key = 19,
  table_encryption = 20,
  mariadb_microseconds = 128,
  mariadb_xid = 129,
};

void skip_database_names(Cursor& in) {
  constexpr unsigned too_many = 254;
  unsigned count = in.u8();
  for (count = count == too_many ? 0 : count; count > 0; --count) {
    in.take(in.rest().find('\0'));
    in.take(1);
  }
}

// False for a code that is unknown here. It has no length, so the rest is lost; servers write new ones last.
bool read_status(Cursor& in, const QueryFormat& format, Query& query) {
  constexpr unsigned timestamp_flag = 1U << 24U;
  switch (static_cast<Status>(in.u8())) {
    case Status::flags:
      if (const auto flags = in.u32(); format.has_timestamp_flag)
        query.explicit_defaults_for_timestamp = (flags & timestamp_flag) != 0;
      return true;
    case Status::sql_mode:
      query.sql_mode = in.little(8);
      return true;
    case Status::collations:
      query.client_collation = in.u16();
      in.take(2);  // the connection's
      query.server_collation = in.u16();
      return true;
    case Status::explicit_defaults_for_timestamp:
      query.explicit_defaults_for_timestamp = in.u8() != 0;
      return true;
    case Status::microseconds:
    case Status::mariadb_microseconds:
      in.take(3);
      return true;
    case Status::invoker:
      in.short_text();
      [[fallthrough]];
    case Status::catalog:
    case Status::time_zone:
      in.short_text();
      return true;
    case Status::updated_databases:
      skip_database_names(in);
      return true;
    case Status::requires_primary_key:
    case Status::table_encryption:
      in.take(1);
      return true;
    case Status::time_names:
    case Status::database_collation:
    case Status::utf8mb4_collation:
      in.take(2);
      return true;
    case Status::auto_increment:
    case Status::source_data_written:
      in.take(4);
      return true;
    case Status::tables_for_update:
    case Status::ddl_xid:
    case Status::mariadb_xid:
      in.take(8);
      return true;
  }
  return false;
}

void skip_xa_id(Cursor& in, std::size_t length_bytes) {
  in.u32();  // its format
  const std::uint64_t global_bytes = in.little(length_bytes);
  in.take(global_bytes + in.little(length_bytes));
}

}  // namespace

Query read_query(Cursor& in, const QueryFormat& format) {
  Query query{.thread_id = static_cast<std::uint32_t>(in.little(8))};  // the upper half is the duration
  const std::uint8_t database_bytes = in.u8();
  query.error_code = in.u16();
  const std::uint16_t status_bytes = in.u16();
  in.take(format.further_fixed_bytes);
  Cursor status(in.take(status_bytes));
  while (!status.empty() && read_status(status, format, query)) {
  }
  if (status.failed()) in.fail();
  query.database = in.take(database_bytes);
  in.take(1);
  query.sql = in.rest();
  return query;
}

GroupStart read_mysql_gtid(Cursor& in) {
  constexpr std::size_t logical_clock_bytes = 17;
  constexpr std::size_t time_bytes = 7;
  constexpr std::int64_t has_original = std::int64_t{1} << 55;
  in.take(1);  // flags
  MysqlGtid gtid;
  std::ranges::copy(in.take(gtid.source.uuid.size()), gtid.source.uuid.begin());
  gtid.number = in.little(8);
  if (gtid.number > MysqlGtid::max_number) in.fail();
  GroupStart start;
  if (gtid.number != 0) start.gtid = std::move(gtid);
  if (in.rest().size() < logical_clock_bytes + time_bytes) return start;  // before 8.0
  in.take(logical_clock_bytes);
  const auto time = static_cast<std::int64_t>(in.little(time_bytes));
  start.original_commit_microseconds =
      (time & has_original) != 0 ? static_cast<std::int64_t>(in.little(time_bytes)) : time;
  return start;
}

GroupStart read_tagged_gtid(Cursor& in) {
  enum : std::uint8_t { uuid = 1, number = 2, tag = 3, commit_time = 6, original_commit_time = 7 };
  for (int field = 0; field < 3; ++field) in.varint();  // the format, the size, and the last field that matters
  MysqlGtid gtid;
  GroupStart start;
  // Fields ascend. Those that are skipped here are integers.
  while (!in.empty()) {
    const std::uint64_t field = in.varint();
    if (field > original_commit_time) break;
    if (field == uuid) {
      for (std::uint8_t& byte : gtid.source.uuid) byte = static_cast<std::uint8_t>(in.varint());
      continue;
    }
    const std::uint64_t value = in.varint();
    if (field == number) gtid.number = value % 2 == 0 ? value / 2 : 0;  // the lowest bit is the sign
    if (field == tag) gtid.source.tag = in.take(value);
    if (field >= commit_time) start.original_commit_microseconds = static_cast<std::int64_t>(value);
  }
  const std::string& name = gtid.source.tag;
  if (gtid.number == 0 || gtid.number > MysqlGtid::max_number || (!name.empty() && !is_gtid_tag(name))) in.fail();
  start.gtid = std::move(gtid);
  return start;
}

GroupStart read_mariadb_gtid(Cursor& in, std::uint32_t server_id) {
  enum : std::uint8_t { standalone = 1, has_commit_id = 2, prepared_xa = 64, completed_xa = 128 };
  enum : std::uint8_t { start_alter = 2, commit_alter = 4, rollback_alter = 8 };
  const std::uint64_t sequence = in.little(8);
  GroupStart start{.gtid = MariadbGtid{in.u32(), server_id, sequence}};
  const std::uint8_t flags = in.u8();
  start.opens_transaction = (flags & standalone) == 0;
  if ((flags & has_commit_id) != 0) in.take(8);
  if ((flags & (prepared_xa | completed_xa)) != 0) skip_xa_id(in, 1);
  const std::uint8_t further_flags = in.empty() ? 0 : in.u8();
  if ((further_flags & start_alter) != 0) start.alter_phase = AlterPhase::start;
  if ((further_flags & commit_alter) != 0) start.alter_phase = AlterPhase::commit;
  if ((further_flags & rollback_alter) != 0) start.alter_phase = AlterPhase::rollback;
  return start;
}

PreviousGtids read_gtid_list(Cursor& in) {
  constexpr std::uint32_t count_bits = 0x0FFFFFFF;
  PreviousGtids previous;
  // The latest GTID of a domain comes last.
  for (std::uint32_t count = in.u32() & count_bits; count > 0 && !in.failed(); --count)
    previous.gtids.add(MariadbGtid{in.u32(), in.u32(), in.little(8)});
  return previous;
}

XaPrepare read_xa_prepare(Cursor& in) {
  const bool is_one_phase = in.u8() != 0;
  skip_xa_id(in, 4);
  return {is_one_phase};
}

Heartbeat read_second_heartbeat(Cursor& in) {
  enum : std::uint8_t { file = 1, position = 2 };
  Heartbeat heartbeat;
  while (!in.empty()) {
    const std::uint64_t field = in.packed();
    if (field == 0) break;
    const std::string_view value = in.packed_text();
    if (field == file) heartbeat.file = value;
    if (field == position) heartbeat.position = Cursor(value).packed();
  }
  return heartbeat;
}

}  // namespace highwater::connect::mysql_binlog
