#include "connect/connectors/mysql/source/history_record.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <ranges>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/secrets.h"
#include "connect/api/scanning.h"

namespace highwater::connect::mysql_source {

HistoryId history_id(std::string_view record) {
  return read_big_endian(crypto::hash_of(crypto::Hash::sha_256, record).substr(0, sizeof(HistoryId)));
}

std::string history_id_text(HistoryId id) { return fmt::format("{:016x}", id); }

std::optional<HistoryId> parse_history_id(std::string_view text) {
  return text.size() == 2 * sizeof(HistoryId) ? bytes_of_hex(text).transform(read_big_endian) : std::nullopt;
}

Result<HistoryRecord> HistoryRecord::parse(std::string_view text) {
  HW_ASSIGN(const Json json, Json::parse(text));
  if (!json["source"].is_object() || !json["position"].is_object())
    return failure("it lacks the field \"source\" or \"position\"");
  HistoryRecord record{.prefix = json["source"]["server"].text(),
                       .is_snapshot = json["position"].contains("snapshot"),
                       .ddl = json["ddl"].text(),
                       .session = {.database = json["databaseName"].text()}};
  HW_ASSIGN(record.position, Position::from_json(json["position"]));
  const Json& own = json["highwater"];
  if (own.is_null()) return record;
  record.previous = parse_history_id(own["previous"].text());
  if (!record.previous) return failure("its field \"highwater.previous\" is not a valid id of a history record");
  record.release = whole_number<int>(own["release"].text()).value_or(0);
  record.server = own["server"].text();
  record.session.sql_mode = whole_number<std::uint64_t>(own["sql_mode"].text()).value_or(0);
  record.session.explicit_defaults_for_timestamp = own["explicit_defaults_for_timestamp"].as_bool().value_or(true);
  record.session.server_charset = own["character_set_server"].text();
  record.session.failed = own["failed"].as_bool().value_or(false);
  record.session.keeps_tinyint = own["keeps_tinyint"].as_bool().value_or(false);
  for (const auto& [name, id] : own["column_ids"].members()) record.session.column_ids[name] = id.text();
  return record;
}

std::string HistoryRecord::text(std::int64_t now_ms, Json table_changes) const {
  Json json = Json::object({{"source", Json::object({{"server", prefix}})}});
  Json& place = json.add("position", position.to_json());
  if (is_snapshot) place.add("snapshot", "INITIAL");
  json.add("ts_ms", now_ms);
  json.add("databaseName", session.database);
  json.add("ddl", ddl);
  json.add("tableChanges", std::move(table_changes));
  Json& own =
      json.add("highwater", Json::object({{"previous", history_id_text(previous.value_or(no_history))},
                                          {"release", release},
                                          {"server", server},
                                          {"sql_mode", session.sql_mode},
                                          {"explicit_defaults_for_timestamp", session.explicit_defaults_for_timestamp},
                                          {"character_set_server", session.server_charset},
                                          {"failed", session.failed},
                                          {"keeps_tinyint", session.keeps_tinyint}}));
  Json ids = Json::object();
  for (const auto& [name, id] : session.column_ids) ids.add(name, id);
  if (ids.size() > 0) own.add("column_ids", std::move(ids));
  return json.dump();
}

bool HistoryRecord::precedes(const Position& start) const {
  if (position.gtids && start.gtids)
    return start.gtids->contains_all(*position.gtids) &&
           (previous || is_snapshot || !position.gtids->contains_all(*start.gtids));
  // GTIDs were turned on later.
  return start.gtids || position.at <= start.at;
}

// Debezium may have taken over at an offset before our last records, and then repeats their statements.
HistoryId HistoryChain::predecessor_in_debezium(const HistoryRecord& record) const {
  const Position& later = record.position;
  for (const auto& [id, own] : std::views::reverse(own_tail_))
    if (own.gtids && later.gtids ? later.gtids->contains_all(*own.gtids) : own.at < later.at) return id;
  return last_of_debezium_;
}

void HistoryChain::add(std::int64_t number, HistoryId id, const HistoryRecord& record) {
  if (!record.previous) {
    // A snapshot begins by dropping what an earlier one has created.
    const std::string statement = record.position.to_json().dump() + record.session.database + '\n' + record.ddl;
    if (!record.is_snapshot && !statements_of_debezium_.insert(history_id(statement)).second) return;
  }
  links_.push_back({id, record.previous ? *record.previous : predecessor_in_debezium(record), number});
  if (record.previous) {
    if (!own_tail_.empty() && own_tail_.back().second.at == record.position.at) own_tail_.pop_back();
    if (own_tail_.size() == max_own_tail) own_tail_.pop_front();
    own_tail_.emplace_back(id, record.position);
  } else {
    last_of_debezium_ = id;
    own_tail_.clear();
  }
  if (!offset_.history.empty()) return;
  const Position& start = offset_.position;
  if (!start.gtids && !record.server.empty() && record.server != start.server) {
    may_miss_records_ = true;
  } else if (record.precedes(start)) {
    last_before_offset_ = id;
    may_miss_records_ = false;
  }
}

Result<HistoryChain::Selection> HistoryChain::select() const {
  const std::optional<HistoryId> stored = parse_history_id(offset_.history);
  Selection selection{.head = stored.value_or(last_before_offset_)};
  if (stored == no_history) return selection;  // the server had no databases
  if (links_.empty()) return failure("has no records of this connector");
  if (may_miss_records_)
    return failure("has binlog positions of another server, which cannot be compared with the connector's offset " +
                   offset_.position.at.text());
  if (selection.head == no_history) return failure("begins after the offset " + offset_.position.at.text());
  HistoryId wanted = selection.head;
  for (const Link& link : std::views::reverse(links_)) {
    if (link.id != wanted) continue;
    selection.numbers.push_back(link.number);
    wanted = link.previous;
  }
  if (wanted != no_history)
    return failure(selection.numbers.empty()
                       ? "lacks the last record that the connector's offset depends on"
                       : fmt::format("lacks a record that the schema change at Kafka offset {} depends on",
                                     selection.numbers.back()));
  std::ranges::reverse(selection.numbers);
  return selection;
}

}  // namespace highwater::connect::mysql_source
