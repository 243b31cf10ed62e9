#include "connect/connectors/mysql/source/position.h"

#include <fmt/core.h>

#include <tuple>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::connect::mysql_source {
namespace {

template <class Number>
Number number_at(const Json& json, std::string_view key) {
  return whole_number<Number>(json[key].text()).value_or(0);
}

std::uint32_t position_checksum(const Json& json) {
  const std::string text = fmt::format("{}:{}:{}", json["file"].text(), json["pos"].text(), json["gtids"].text());
  return crypto::crc32c(as_bytes(text));
}

}  // namespace

std::uint64_t Coordinates::file_number() const {
  return whole_number<std::uint64_t>(std::string_view(file).substr(file.rfind('.') + 1)).value_or(0);
}

std::strong_ordering Coordinates::operator<=>(const Coordinates& other) const {
  if (file == other.file) return position <=> other.position;
  return std::tuple(file_number(), std::string_view(file)) <=>
         std::tuple(other.file_number(), std::string_view(other.file));
}

Result<Position> Position::from_json(const Json& json) {
  Position position{.at = {json["file"].text(), number_at<std::uint64_t>(json, "pos")}};
  if (!json["gtids"].text().empty()) {
    HW_ASSIGN(position.gtids, mysql_binlog::GtidSet::parse(json["gtids"].text()));
  }
  if (!position.gtids && (position.at.file.empty() || !whole_number<std::uint64_t>(json["pos"].text())))
    return failure(R"(the offset must be {"file": NAME, "pos": NUMBER} or {"gtids": SET})");
  if (position.at.position < first_event_position) position.at.position = first_event_position;
  return position;
}

Json Position::to_json() const {
  Json json = Json::object({{"file", at.file}, {"pos", at.position}});
  if (gtids) json.add("gtids", gtids->text());
  return json;
}

Result<Offset> Offset::from_json(const Json& json) {
  Offset offset;
  HW_ASSIGN(offset.position, Position::from_json(json));
  // Debezium leaves "snapshot" in the offset of the last row. During a signal's snapshot, the position is the stream's.
  const std::string& snapshot = json["snapshot"].text();
  offset.is_in_snapshot = !snapshot.empty() && snapshot != "false" && snapshot != "INCREMENTAL" &&
                          snapshot != "BLOCKING" && json["snapshot_completed"].text() != "true";
  const SentRows sent{offset.position, number_at<std::uint64_t>(json, "event"), number_at<std::int32_t>(json, "row"),
                      json["transaction_id"].text()};
  // Otherwise Debezium may have counted events outside a transaction.
  if (sent.rows > 0 || !sent.transaction.empty()) offset.sent = sent;
  if (!json.contains("checksum")) offset.sent_statement = offset.position.at;
  if (json["checksum"].as_int() != position_checksum(json)) return offset;
  Position& position = offset.position;
  if (json.contains("gtids") && !position.gtids) position.gtids.emplace();
  position.server = json["server"].text();
  position.fingerprint = {number_at<std::uint32_t>(json, "file_sec"), number_at<std::uint32_t>(json, "last_size"),
                          number_at<std::uint32_t>(json, "last_checksum")};
  offset.history = json["history"].text();
  offset.history_filter = number_at<std::int64_t>(json, "history_filter");
  offset.first_server_id = number_at<std::uint32_t>(json, "first_server_id");
  offset.last_older_thread = number_at<std::uint32_t>(json, "last_older_thread");
  const Json tables = Json::parse(json["temporary_tables"].text()).value_or(Json());
  for (const Json& table : tables.items())
    offset.temporary_tables.insert({number_at<std::uint32_t>(table, "server_id"),
                                    number_at<std::uint32_t>(table, "thread"), table["db"].text(),
                                    table["table"].text()});
  offset.open_transaction = json["open_transaction"].text();
  offset.open_changes = number_at<std::int64_t>(json, "open_changes");
  offset.open_filter = number_at<std::int64_t>(json, "open_filter");
  offset.time = number_at<std::uint32_t>(json, "ts_sec");
  offset.server_id = number_at<std::uint32_t>(json, "server_id");
  return offset;
}

Json Offset::to_json() const {
  if (sent && !is_in_snapshot) {
    const SentRows& rows = stored_sent ? *stored_sent : *sent;
    Json json = rows.start.to_json();
    json.add("event", rows.event);
    json.add("row", rows.rows);
    if (!rows.transaction.empty()) json.add("transaction_id", rows.transaction);
    return json;
  }
  Json json = position.to_json();
  json.add("ts_sec", time);
  if (server_id != 0) json.add("server_id", server_id);
  if (is_in_snapshot) {
    json.add("snapshot", "INITIAL");
    json.add("snapshot_completed", false);
  }
  json.add("checksum", position_checksum(json));
  json.add("server", position.server);
  json.add("file_sec", position.fingerprint.file_time);
  json.add("last_size", position.fingerprint.event_size);
  json.add("last_checksum", position.fingerprint.event_checksum);
  json.add("history", history);
  if (history_filter != 0) json.add("history_filter", history_filter);
  if (last_older_thread != 0) {
    json.add("first_server_id", first_server_id);
    json.add("last_older_thread", last_older_thread);
  }
  if (!temporary_tables.empty()) {
    Json tables = Json::array();
    for (const TemporaryTable& one : temporary_tables)
      tables.push(Json::object(
          {{"server_id", one.server_id}, {"thread", one.thread}, {"db", one.database}, {"table", one.table}}));
    json.add("temporary_tables", tables.dump());
  }
  if (open_changes == 0) return json;
  json.add("open_transaction", open_transaction);
  json.add("open_changes", open_changes);
  json.add("open_filter", open_filter);
  return json;
}

}  // namespace highwater::connect::mysql_source
