#include "connect/connectors/mysql/binlog/decoder.h"

#include <fmt/core.h>
#include <isa-l/crc.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <unordered_map>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/binlog/compression.h"
#include "connect/connectors/mysql/binlog/cursor.h"
#include "connect/connectors/mysql/binlog/event_bodies.h"

namespace highwater::connect::mysql_binlog {
namespace {

// From 160 on they are MariaDB's.
enum Type : std::uint8_t {
  query_type = 2,
  stop_type = 3,
  rotate_type = 4,
  integer_variable_type = 5,
  append_block_type = 9,
  delete_file_type = 11,
  random_seed_type = 13,
  user_variable_type = 14,
  format_description_type = 15,
  xid_type = 16,
  begin_load_type = 17,
  execute_load_type = 18,
  table_map_type = 19,
  first_rows_type = 23,  // insert, update, delete
  incident_type = 26,
  heartbeat_type = 27,
  ignorable_type = 28,
  rows_query_type = 29,
  second_rows_type = 30,  // the same, with extra data
  gtid_type = 33,
  anonymous_gtid_type = 34,
  previous_gtids_type = 35,
  transaction_context_type = 36,
  view_change_type = 37,
  xa_prepare_type = 38,
  partial_update_type = 39,
  payload_type = 40,
  second_heartbeat_type = 41,
  tagged_gtid_type = 42,
  annotate_rows_type = 160,
  checkpoint_type = 161,
  mariadb_gtid_type = 162,
  gtid_list_type = 163,
  start_encryption_type = 164,
  compressed_query_type = 165,
  first_compressed_rows_type = 166,
  second_compressed_rows_type = 169,
};

constexpr std::size_t checksum_bytes = 4;
constexpr std::size_t table_id_bytes = 6;
// Table maps are kept after their statement, because the next one usually repeats them.
constexpr std::size_t max_kept_map_bytes = std::size_t{4} << 20;
constexpr std::size_t max_statement_map_bytes = std::size_t{256} << 20;

std::uint32_t crc_of(std::string_view bytes, std::uint32_t before = 0) {
  return crc32_gzip_refl(before, reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size());
}

// The flag that marks the file as open is not part of a format description's checksum.
std::uint32_t format_crc_of(std::string_view bytes) {
  constexpr std::size_t flags_at = 17;
  const char flags = static_cast<char>(bytes[flags_at] & ~1);
  return crc_of(bytes.substr(flags_at + 1), crc_of({&flags, 1}, crc_of(bytes.substr(0, flags_at))));
}

Header read_header(Cursor& in) { return {in.u32(), in.u8(), in.u32(), in.u32(), in.u32(), in.u16()}; }

// Whether a MariaDB logs explicit_defaults_for_timestamp (MDEV-29078).
bool logs_timestamp_flag(std::string_view release) {
  std::array<int, 3> parts{};
  for (int& part : parts) {
    const char* end = std::from_chars(release.data(), release.data() + release.size(), part).ptr;
    release.remove_prefix(std::min(release.size(), static_cast<std::size_t>(end - release.data()) + 1));
  }
  constexpr std::array<int, 3> firsts[] = {{10, 5, 17}, {10, 6, 9}, {10, 7, 5}, {10, 8, 4}, {10, 9, 2}};
  return parts >= std::array{10, 10, 0} ||
         std::ranges::any_of(firsts, [&](const auto& first) { return parts[1] == first[1] && parts >= first; });
}

}  // namespace

class Decoder::State {
 public:
  explicit State(const DecoderOptions& options)
      : max_event_bytes_(options.max_event_bytes),
        has_checksums_(options.starts_with_checksums),
        payload_(options.max_event_bytes) {}

  Result<void> feed(std::string_view bytes);
  Result<const Event*> next();
  std::uint32_t checksum() const { return has_checksums_ ? crc_ : crc_of(covered_); }
  std::unexpected<Failure> located(const Failure& problem) const {
    return failure(fmt::format("the binlog event of type {} that ends at position {} cannot be read: {}",
                               event_.header.type, outer_.next_position, problem.text));
  }

 private:
  enum class Pending : std::uint8_t { nothing, event, payload };
  struct KnownMap {
    std::string bytes;
    TableMap table;
  };

  Result<void> read_body(Cursor& in);
  Result<void> read_other_body(Cursor& in);
  Result<void> read_format_description(Cursor& in);
  Result<void> read_compressed_query(Cursor& in);
  Result<void> read_table_map(std::string_view body);
  Result<void> read_rows(Cursor& in, Rows rows);

  std::size_t max_event_bytes_;
  bool has_checksums_;
  Writer writer_ = Writer::mysql;
  bool has_timestamp_flag_ = false;

  Header outer_;              // of the fed event
  std::string_view covered_;  // the fed event without its checksum
  std::uint32_t crc_ = 0;
  Pending pending_ = Pending::nothing;
  Event event_;
  PayloadReader payload_;
  std::string inflated_;

  std::unordered_map<std::uint64_t, KnownMap> maps_;
  std::size_t map_bytes_ = 0;  // added since maps_ was empty
  std::uint64_t map_serial_ = 0;
  bool is_in_statement_ = false;  // so its maps are needed
};

Result<void> Decoder::State::feed(std::string_view bytes) {
  Cursor in(bytes);
  event_.header = outer_ = read_header(in);
  if (in.failed() || outer_.size != bytes.size()) return failure("its size differs from that in its header");
  const bool is_format = outer_.type == format_description_type;
  // A format description always has the field for a checksum, and the algorithm before it.
  const std::size_t trailer = has_checksums_ || is_format ? checksum_bytes : 0;
  if (in.rest().size() < trailer) return failure("it is too short");
  covered_ = bytes.substr(0, bytes.size() - trailer);
  if (is_format) {
    if (covered_.back() != 0 && covered_.back() != 1) return failure("its checksum algorithm is unknown");
    has_checksums_ = covered_.back() == 1;
  }
  if (has_checksums_) {
    crc_ = Cursor(bytes.substr(covered_.size())).u32();
    if (crc_ != (is_format ? format_crc_of(covered_) : crc_of(covered_))) return failure("its checksum is wrong");
  }
  pending_ = outer_.type == payload_type ? Pending::payload : Pending::event;
  if (pending_ == Pending::payload) return payload_.start(covered_.substr(Header::bytes));
  return {};
}

Result<const Event*> Decoder::State::next() {
  if (pending_ == Pending::nothing) return nullptr;
  Cursor in(covered_.substr(Header::bytes));
  if (pending_ == Pending::event) {
    pending_ = Pending::nothing;
  } else {
    HW_ASSIGN(const std::string_view bytes, payload_.next());
    if (bytes.empty()) {
      pending_ = Pending::nothing;
      return nullptr;
    }
    in = Cursor(bytes);
    event_.header = read_header(in);
    event_.header.size = outer_.size;
    event_.header.next_position = outer_.next_position;
    if (event_.header.type == payload_type || event_.header.type == format_description_type)
      return failure("it cannot be part of a compressed transaction");
  }
  HW_TRY(read_body(in));
  if (in.failed()) return failure("it is damaged");
  return &event_;
}

Result<void> Decoder::State::read_body(Cursor& in) {
  const std::uint8_t type = event_.header.type;
  if (type == table_map_type) return read_table_map(in.rest());
  if (type == partial_update_type) return read_rows(in, {.change = RowChange::update, .has_partial_json = true});
  for (const Type first : {second_rows_type, first_rows_type, first_compressed_rows_type, second_compressed_rows_type})
    if (type >= first && type < first + 3)
      return read_rows(
          in, {.change = static_cast<RowChange>(type - first), .is_compressed = first >= first_compressed_rows_type});
  return read_other_body(in);
}

Result<void> Decoder::State::read_other_body(Cursor& in) {
  constexpr unsigned ignorable_flag = 0x80;
  constexpr std::size_t load_fields_bytes = 13;
  const auto yield = [&](auto body) -> Result<void> {
    event_.body = std::move(body);
    return {};
  };
  switch (event_.header.type) {
    case query_type:
      return yield(read_query(in, {0, has_timestamp_flag_}));
    case execute_load_type:
      return yield(read_query(in, {load_fields_bytes, has_timestamp_flag_}));
    case compressed_query_type:
      return read_compressed_query(in);
    case xid_type:
      in.take(8);
      return yield(Commit{});
    case gtid_type:
    case anonymous_gtid_type:
      return yield(read_mysql_gtid(in));
    case tagged_gtid_type:
      return yield(read_tagged_gtid(in));
    case mariadb_gtid_type:
      return yield(read_mariadb_gtid(in, event_.header.server_id));
    case xa_prepare_type:
      return yield(read_xa_prepare(in));
    case format_description_type:
      return read_format_description(in);
    case rotate_type: {
      const std::uint64_t position = in.little(8);
      return yield(Rotate{in.rest(), position});
    }
    case heartbeat_type:
      return yield(Heartbeat{in.rest(), event_.header.next_position});
    case second_heartbeat_type:
      return yield(read_second_heartbeat(in));
    case previous_gtids_type: {
      // With gtid_mode=OFF, MySQL 5.7 may write no body.
      HW_ASSIGN(GtidSet gtids, in.empty() ? GtidSet() : GtidSet::decode(in.rest()));
      return yield(PreviousGtids{std::move(gtids)});
    }
    case gtid_list_type:
      return yield(read_gtid_list(in));
    case rows_query_type:
      in.take(1);
      [[fallthrough]];  // a length that overflows
    case annotate_rows_type:
      return yield(RowsQuery{in.rest()});
    case incident_type:
      return yield(Incident{in.u16(), in.empty() ? "" : in.short_text()});
    case integer_variable_type:
    case random_seed_type:
    case user_variable_type:
    case begin_load_type:
    case append_block_type:
    case delete_file_type:
      return yield(StatementContext{});
    case stop_type:
    case ignorable_type:
    case transaction_context_type:
    case view_change_type:
    case checkpoint_type:
    case start_encryption_type:
      return yield(Ignored{});
    default:
      if ((event_.header.flags & ignorable_flag) != 0) return yield(Ignored{});
      return failure("the event type is unknown, and the event may contain changes");
  }
}

Result<void> Decoder::State::read_format_description(Cursor& in) {
  constexpr std::uint16_t known_format = 4;
  constexpr std::size_t release_bytes = 50;
  const std::uint16_t format = in.u16();
  std::string_view release = in.take(release_bytes);
  release = release.substr(0, release.find('\0'));
  const bool follows_start = in.u32() != 0;
  if (format != known_format || in.u8() != Header::bytes) return failure("the format of the binlog is unknown");
  writer_ = release.contains("MariaDB") ? Writer::mariadb : Writer::mysql;
  has_timestamp_flag_ = writer_ == Writer::mariadb && logs_timestamp_flag(release);
  maps_.clear();
  map_bytes_ = 0;
  event_.body = FormatDescription{follows_start};
  return {};
}

Result<void> Decoder::State::read_compressed_query(Cursor& in) {
  Query query = read_query(in, {0, has_timestamp_flag_});
  HW_TRY(inflate_into(inflated_, query.sql, max_event_bytes_));
  query.sql = inflated_;
  event_.body = query;
  return {};
}

Result<void> Decoder::State::read_table_map(std::string_view body) {
  if (!std::exchange(is_in_statement_, true) && map_bytes_ > max_kept_map_bytes) {
    maps_.clear();
    map_bytes_ = 0;
  }
  KnownMap& known = maps_[Cursor(body).little(table_id_bytes)];
  if (known.bytes != body || body.empty()) {
    HW_ASSIGN(known.table, parse_table_map(body, writer_));
    known.table.serial = ++map_serial_;
    known.bytes = body;
    map_bytes_ += sizeof known + 2 * body.size() + known.table.columns.size() * sizeof(ColumnFormat);
    if (map_bytes_ > max_statement_map_bytes) return failure("the table maps of one statement exceed 256 MiB");
  }
  event_.body = TableMapped{&known.table};
  return {};
}

Result<void> Decoder::State::read_rows(Cursor& in, Rows rows) {
  const std::uint8_t type = event_.header.type;
  const auto known = maps_.find(in.little(table_id_bytes));
  const std::uint16_t flags = in.u16();
  rows.ignores_foreign_keys = (flags & 2U) != 0;
  if ((flags & 1U) != 0) is_in_statement_ = false;  // STMT_END_F
  if (type >= (rows.is_compressed ? second_compressed_rows_type : second_rows_type))
    in.take(std::uint64_t{in.u16()} - 2);  // the extra data's length counts itself
  const std::uint64_t width = in.packed();
  if (width > TableMap::max_columns) return failure("it has too many columns");
  if (rows.change != RowChange::insert) rows.before_columns = in.take(bitmap_bytes(width));
  if (rows.change != RowChange::remove) rows.after_columns = in.take(bitmap_bytes(width));
  rows.images = in.rest();
  // An event without rows only ends the statement, and names no real table.
  event_.body = Ignored{};
  if (rows.images.empty()) return {};
  if (known == maps_.end()) return failure("no table map precedes it");
  rows.table = &known->second.table;
  if (width != rows.table->columns.size() && rows.table->problem.empty())
    return failure("its number of columns differs from that of its table map");
  event_.body = rows;
  return {};
}

Decoder::Decoder(const DecoderOptions& options) : state_(std::make_unique<State>(options)) {}
Decoder::Decoder(Decoder&&) noexcept = default;
Decoder& Decoder::operator=(Decoder&&) noexcept = default;
Decoder::~Decoder() = default;

Result<void> Decoder::feed(std::string_view bytes) {
  if (auto fed = state_->feed(bytes); !fed) return state_->located(fed.error());
  return {};
}

Result<const Event*> Decoder::next() {
  auto event = state_->next();
  if (!event) return state_->located(event.error());
  return event;
}

std::uint32_t Decoder::checksum() const { return state_->checksum(); }

}  // namespace highwater::connect::mysql_binlog
