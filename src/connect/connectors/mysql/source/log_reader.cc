#include "connect/connectors/mysql/source/log_reader.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/foundation/crypto/secrets.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::mysql_source {
namespace {

using namespace mysql_binlog;

constexpr Milliseconds heartbeat_interval{1000};
constexpr std::size_t checked_bytes = 64;  // at each end of an event: the header, and the server's checksum
constexpr std::size_t type_offset = 4;
constexpr std::uint8_t start_encryption = 164;  // MariaDB sends it after the format description

std::uint32_t event_checksum(std::string_view bytes) {
  const std::size_t size = std::min(bytes.size(), checked_bytes);
  return crypto::crc32c(as_bytes(bytes.substr(bytes.size() - size)), crypto::crc32c(as_bytes(bytes.substr(0, size))));
}

// The server ends an older stream with the same id. This one is in the upper half, which people rarely use.
std::uint32_t lookup_server_id() { return crypto::crc32c(as_bytes(crypto::secure_random(4))) | 1U << 31U; }

// Foreign text: the server has one code for all that keeps it from reading its binlog.
bool tells_of_torn_event(std::string_view message) { return message.contains("truncated in the middle of event"); }

// The server counts modulo 2^32, and one transaction can make a file larger.
std::uint64_t end_of(const mysql_binlog::Header& header, std::uint64_t previous_end) {
  const std::uint64_t least = previous_end + header.size;
  if (header.next_position == 0) return least;
  if (least <= UINT32_MAX) return header.next_position;
  return least + static_cast<std::uint32_t>(header.next_position - static_cast<std::uint32_t>(least));
}

}  // namespace

std::unexpected<TaskError> LogReader::gap(std::string text) {
  has_gap_ = true;
  return fatal(std::move(text));
}

TaskResult<> LogReader::connect() {
  HW_ASSIGN(connection_, mysql::Connection::open(options_->connection, *context_));
  HW_TRY(connection_->execute("SET SESSION net_write_timeout = 3600, sql_select_limit = 18446744073709551615"));
  return {};
}

// `request` says only where to start.
TaskResult<> LogReader::send(mysql::BinlogRequest request) {
  request.server_id = role_ == Role::replica ? options_->server_id : lookup_server_id();
  request.heartbeat = heartbeat_interval;
  request.wants_statements = options_->includes_query || role_ == Role::annotated_lookup;
  const auto has_checksums = connection_->start_binlog(request);
  if (!has_checksums) return during("Requesting the binlog", has_checksums.error());
  decoder_.emplace(DecoderOptions{.starts_with_checksums = *has_checksums});
  return {};
}

TaskResult<> LogReader::start(const Position& position, Role role) {
  role_ = role;
  HW_TRY(connect());
  HW_ASSIGN(server_, Server::read(*connection_));
  HW_TRY(choose_start(position));
  end_ = position.at;
  mysql::BinlogRequest request;
  if (started_by_gtid_) {
    request.gtids = position.gtids->dump_argument();
  } else {
    request.file = position.at.file;
    request.position =
        position.at.position - std::min<std::uint64_t>(position.fingerprint.event_size, position.at.position);
    if (request.position > UINT32_MAX)
      return gap(fmt::format("The server cannot send its binlog from {}, which is beyond 4 GiB", position.at.text()));
  }
  HW_TRY(send(std::move(request)));
  return verify(position);
}

// A file begins with the GTIDs of all earlier commits. Without sync_binlog=1, the tables may have further ones.
// Recovery also misses those behind a damaged event, so the unread rest must be small enough for one event.
TaskResult<std::optional<Coordinates>> LogReader::find_continuation(const Coordinates& unfinished) {
  if (!server_.dialect.mariadb || may_skip_after(unfinished) || unfinished.position > UINT32_MAX) return std::nullopt;
  HW_TRY(connect());
  HW_ASSIGN(const Server server, Server::read(*connection_));
  HW_ASSIGN(const std::vector<Coordinates> files, list_log_files(*connection_));
  const auto torn = std::ranges::find(files, unfinished.file, &Coordinates::file);
  if (server.identity != server_.identity || files.end() - torn < 2) return std::nullopt;
  const Coordinates next{torn[1].file};
  HW_ASSIGN(const mysql::Rows facts,
            connection_->query(fmt::format(
                "SELECT BINLOG_GTID_POS({}, {}), BINLOG_GTID_POS({}, {}), @@sync_binlog, @@max_allowed_packet",
                mysql::quote_text(unfinished.file), unfinished.position, mysql::quote_text(next.file), next.position)));
  if (facts.is_null(0, 0) || facts.is_null(0, 1) || facts.integer(0, 2) != 1) return std::nullopt;
  if (torn->position > end_.position + static_cast<std::uint64_t>(facts.integer(0, 3))) return std::nullopt;
  const auto before = GtidSet::parse(facts.text(0, 0));
  const auto after = GtidSet::parse(facts.text(0, 1));
  if (!before || !after || *before != *after) return std::nullopt;
  return next;
}

TaskResult<> LogReader::skip_torn_end(const Coordinates& unfinished, const TaskError& gap) {
  if (!tells_of_torn_event(gap.text)) return std::unexpected(gap);
  const auto next = find_continuation(unfinished);
  has_gap_ = next ? !next->has_value() : !next.error().is_retriable();
  if (has_gap_) return std::unexpected(gap);
  if (!next) return std::unexpected(next.error());
  bytes_ = {};
  end_ = **next;
  mysql::BinlogRequest request;
  request.file = end_.file;
  return send(std::move(request));
}

TaskResult<> LogReader::choose_start(const Position& position) {
  const Coordinates& at = position.at;
  const bool can_use_gtids = position.gtids && server_.has_gtids;
  if (!position.server.empty() && position.server != server_.identity) {
    if (can_use_gtids && !position.gtids->empty()) return check_gtids(position);
    return gap(
        fmt::format("The offset {} is in the binlog of the server {}, but this is the server {}, and without "
                    "GTIDs the position cannot be found in another binlog",
                    at.text(), position.server, server_.identity));
  }
  if (position.server.empty() && can_use_gtids) return check_gtids(position);
  if (at.file.empty()) return gap("The offset has only GTIDs, but the server does not have gtid_mode=ON");
  HW_ASSIGN(const std::vector<Coordinates> files, list_log_files(*connection_));
  end_at_start_ = files.back();
  const auto file = std::ranges::find(files, at.file, &Coordinates::file);
  if (file == files.end() && at.file_number() < files.front().file_number()) {
    // The purged files need not have had further transactions.
    if (can_use_gtids) return check_gtids(position);
    return gap(fmt::format("The binlog at the offset {} was purged; the server's oldest file is {}", at.text(),
                           files.front().file));
  }
  if (file == files.end() || file->position < at.position)
    return gap(fmt::format("The offset {} is beyond the end of the server's binlog, {}, as after a reset or a restore",
                           at.text(), (file == files.end() ? files.back() : *file).text()));
  if (can_use_gtids && at.position > UINT32_MAX) return check_gtids(position);
  return {};
}

TaskResult<> LogReader::check_gtids(const Position& position) {
  started_by_gtid_ = true;
  HW_ASSIGN(const Position end, read_log_end(*connection_));
  end_at_start_ = end.at;
  if (server_.dialect.mariadb) skip_limit_ = end.at;
  const GtidSet missing = position.gtids->without(end.gtids.value_or(GtidSet()));
  if (missing.empty()) return {};
  return gap(
      fmt::format("The server {} does not have the transactions {:.500}, which the connector has read: it is a "
                  "replica that is behind, a restored server or another one",
                  server_.identity, missing.text()));
}

// Reads up to the position. A stream begins with a rotation and the file's format description.
TaskResult<> LogReader::verify(const Position& position) {
  const auto differs = [&] {
    return gap(
        fmt::format("The server's binlog at the offset {} is not the one that the connector has read, as after "
                    "a reset or a restore",
                    position.at.text()));
  };
  for (const Event* event = nullptr; event == nullptr || !std::holds_alternative<FormatDescription>(event->body);) {
    const auto read = next(heartbeat_interval);
    if (!read && has_gap_ && started_by_gtid_)
      return gap(
          fmt::format("The binlog after the GTIDs {:.500} was purged, or the server's GTID history differs from the "
                      "connector's offset. {}",
                      position.gtids->text(), read.error().text));
    HW_ASSIGN(event, read);
  }
  if (started_by_gtid_) return {};
  const Fingerprint& expected = position.fingerprint;
  if (expected.file_time != 0 && expected.file_time != file_time_) return differs();
  if (expected.event_size == 0) return {};
  std::string_view bytes;
  while (bytes.size() <= type_offset || static_cast<std::uint8_t>(bytes[type_offset]) == start_encryption) {
    const auto received = receive(heartbeat_interval);
    if (!received) return has_gap_ ? differs() : std::unexpected(received.error());
    bytes = *received;
  }
  if (bytes.size() != expected.event_size || event_checksum(bytes) != expected.event_checksum) return differs();
  bytes_ = {};
  end_ = position.at;
  return {};
}

TaskResult<std::string_view> LogReader::receive(Milliseconds wait) {
  auto bytes = connection_->next_event(wait);
  if (bytes) return bytes;
  if (bytes.error().cause == TaskError::Cause::server_id_in_use)
    return fatal(bytes.error().text + ". Give each connector and replica its own database.server.id");
  has_gap_ = connection_->last_error_code() == mysql::error_code::binlog_unreadable;
  return during("Reading the binlog after " + end_.text(), bytes.error());
}

TaskResult<const Event*> LogReader::next(Milliseconds wait) {
  for (;;) {
    if (!bytes_.empty()) {
      HW_ASSIGN(const Event* event, decode({}));
      if (event != nullptr) return event;
    }
    HW_ASSIGN(bytes_, receive(wait));
    if (bytes_.empty()) return nullptr;
    HW_ASSIGN(const Event* event, decode(bytes_));
    if (event == nullptr) continue;
    locate(*event);
    return event;
  }
}

// Without bytes, the next event of the last ones.
TaskResult<const Event*> LogReader::decode(std::string_view bytes) {
  const Result<void> fed = bytes.empty() ? Result<void>() : decoder_->feed(bytes);
  const Result<const Event*> event = fed ? decoder_->next() : std::unexpected(fed.error());
  if (event) return *event;
  return fatal(fmt::format("The binlog cannot be read after {}: {}", end_.text(), event.error().text));
}

void LogReader::locate(const Event& event) {
  const mysql_binlog::Header& header = event.header;
  is_after_heartbeat_ = std::holds_alternative<Heartbeat>(event.body);
  if (const auto* rotate = std::get_if<Rotate>(&event.body)) {
    end_ = {std::string(rotate->file), rotate->position};
  } else if (const auto* heartbeat = std::get_if<Heartbeat>(&event.body)) {
    if (heartbeat->file == end_.file) end_.position = std::max(end_.position, heartbeat->position);
  } else if (std::holds_alternative<FormatDescription>(event.body)) {
    file_time_ = header.timestamp;
    if (end_.position == first_event_position) end_.position += header.size;
  } else if (!header.is_artificial() && (header.next_position != 0 || header.type != start_encryption)) {
    end_.position = end_of(header, end_.position);
    event_start_ = end_.position - header.size;
    return;
  }
  event_start_ = end_.position;
}

Fingerprint LogReader::fingerprint() const {
  if (event_start_ == end_.position) return {.file_time = file_time_};
  return {file_time_, static_cast<std::uint32_t>(bytes_.size()), event_checksum(bytes_)};
}

}  // namespace highwater::connect::mysql_source
