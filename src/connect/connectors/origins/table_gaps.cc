#include "connect/connectors/origins/table_gaps.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/murmur2.h"
#include "common/foundation/base/try.h"
#include "connect/api/change_headers.h"
#include "connect/api/config.h"
#include "connect/api/gap_causes.h"
#include "connect/connectors/origins/other_writers.h"

namespace highwater::connect::origins {
namespace {

constexpr std::int64_t gap_review_ms = 2000;       // a repair may have closed them
constexpr std::int64_t no_gap_review_ms = 30'000;  // the worker stores some too

// Of other producers, it is unknown how they choose partitions.
bool is_partitioned_by_key(const Properties& source, std::string_view origin) {
  const auto is_partitioner = [](const auto& entry) {
    return entry.first.starts_with("producer.override.partitioner.");
  };
  return source.contains("database.hostname") &&
         origin.starts_with(std::string(trimmed_value(source, "topic.prefix")) + ".") &&
         std::ranges::none_of(source, is_partitioner);
}

}  // namespace

std::string TableGaps::with_repair(std::string_view text, std::string_view cause) const {
  const bool needs_rebuild = !rebuild_.empty() && is_hidden_in_index(cause);
  return fmt::format("{}. {}", text, needs_rebuild ? rebuild_ : "Run `highwater connector verify --repair`");
}

void TableGaps::review(std::int64_t steady_ms) {
  stored_.clear();
  all_topics_.reset();
  ends_.clear();
  // An error does not hold up the records.
  if (steady_ms >= review_ms_)
    review_ms_ = steady_ms + (context_.show_gaps().value_or(true) ? gap_review_ms : no_gap_review_ms);
}

TaskResult<> TableGaps::store(const Id& id, const std::string& text) {
  HW_TRY(context_.set_gap(id.first, id.second, text));
  review_ms_ = 0;
  if (text.empty()) {
    stored_.erase(id);
    logged_.erase(id);
  } else if (id.second != adopted_gap && logged_.insert(id).second) {
    context_.log().warn("The table {} has a gap (it may differ from its source). {}", id.first, text);
  }
  return {};
}

TaskResult<> TableGaps::store_once(const Id& id, const std::string& text) {
  if (stored_.contains(id)) return {};
  HW_TRY(store(id, text));
  stored_.insert(id);
  return {};
}

TaskResult<> TableGaps::report_replacement(const std::string& table, Remedy remedy) {
  const std::string text = "Rows may be missing: the table was dropped or replaced after the sink had written it";
  return store({table, "replaced"}, remedy == Remedy::repair
                                        ? with_repair(text)
                                        : text +
                                              ". Stop the sink, give it a new table, and reset the offsets; take an "
                                              "incremental snapshot if the topic lacks rows");
}

TaskResult<> TableGaps::report_rows(const std::string& table, const std::string& cause, std::string_view text) {
  return store_once({table, cause}, with_repair(text, cause));
}

// -- Truncate events --

TaskResult<> TableGaps::set_truncate(const std::string& table, const std::string& origin, std::string_view reason) {
  return store({table, "truncate " + origin},
               reason.empty()
                   ? ""
                   : with_repair(fmt::format("The table may still have rows that {} no longer has, because {}",
                                             origin.empty() ? "its source" : origin, reason)));
}

// The later transforms would have named the table.
TaskResult<> TableGaps::check_dropped_truncates() {
  for (const Record& record : context_.dropped_events())
    if (header_text(record, operation_header) == "t")
      HW_TRY(set_truncate(std::string(record.origin->topic), origin_of(record).name,
                          "ExtractNewRecordState drops truncate events"));
  return {};
}

// -- Origins --

TaskResult<> TableGaps::report_deletion(const std::string& table, Deletion deletion) {
  if (deletion == Deletion::removes || deletion == Deletion::keeps) return {};
  if (deletion != Deletion::keeps_for_rival) return report_unknown_origins(table);
  return store({table, "move"}, with_repair("A row may be missing or outdated: the row has moved between two source "
                                            "tables, and the order of their changes is unknown"));
}

TaskResult<> TableGaps::report_unknown_origins(const std::string& table) {
  return store({table, std::string(origins_gap)},
               with_repair("Rows may be missing or not deleted: the table merges several source tables, and for some "
                           "rows the sink cannot determine which source table still contains them"));
}

TaskResult<> TableGaps::report_missing_list(const std::string& table) {
  return store_once(
      {table, "list"},
      with_repair("The table merges several source tables, and the sink cannot store which one each row came from. A "
                  "delete may therefore have removed a row that had moved to another source table"));
}

bool TableGaps::has_other_writer(const std::string& table, const std::string& topic, const Origin& origin) const {
  const auto configs = context_.connector_configs();
  const auto own = configs.find(context_.connector_name());
  if (own == configs.end()) return false;
  const JdbcCopy copy{trimmed_value(own->second, "connection.url"), table, topic, origin.name,
                      trimmed_value(own->second, "topics.regex")};
  return std::ranges::any_of(configs, [&](const auto& entry) {
    return may_route_to_topic(entry.second, origin.name) || (!copy.url.empty() && may_write_copy(entry.second, copy));
  });
}

TaskResult<bool> TableGaps::may_be_merged(const std::string& table, const std::string& topic, const Origin& origin,
                                          Topics topics) {
  if (has_other_writer(table, topic, origin)) return true;
  if (topics == Topics::own) return false;
  if (topics == Topics::several || !origin.is(topic) || !is_named_after(table, origin.name)) return true;
  if (!all_topics_) {
    HW_ASSIGN(const auto reader, context_.open_reader());
    HW_ASSIGN(const std::vector<std::string> own, reader->topics());
    own_topic_count_ = own.size();
    HW_ASSIGN(all_topics_, reader->all_topics());
  }
  const auto is_sibling = [&](const std::string& other) {
    return other != topic && may_be_sibling(other, origin.name);
  };
  return (topics == Topics::all && own_topic_count_ > 1) || std::ranges::any_of(*all_topics_, is_sibling);
}

TaskResult<> TableGaps::check_adopted(const std::string& table, const std::string& topic, const Origin& origin,
                                      Topics topics) {
  if (adopted_.contains(table)) return {};
  HW_ASSIGN(const bool is_doubtful, may_be_merged(table, topic, origin, topics));
  if (is_doubtful) {
    HW_TRY(store({table, std::string(adopted_gap)},
                 with_repair(fmt::format(
                     "The target table has rows whose source table the sink does not know. If only {} is written to "
                     "this target, no data is lost. If several source tables are, rows may be missing: a delete in one "
                     "source table may have removed the row of another that has the same key",
                     origin.name))));
  }
  adopted_.insert(table);
  return {};
}

// -- Keys --

TaskResult<> TableGaps::check_key_order(const Record& record, const std::string& table, std::string_view origin,
                                        KeyOrder order) {
  // A tombstone does not tell its origin.
  if (!record.key.schema || origin.empty() || record.value.value.is_null()) return {};
  const kafka::Received& place = *record.origin;
  key_id_.assign(table)
      .append(" ")
      .append(place.topic)
      .append(" ")
      .append(origin)
      .append(" ")
      .append(record.key.schema.name());
  KeyHistory& history = keys_[key_id_];
  if (history.schema != record.key.schema) {
    const auto count = context_.partition_count(std::string(place.topic));
    if (!count) return count.error().is_retriable() ? repeatable(count.error().text) : fatal(count.error().text);
    const auto on_other = [&](std::int64_t other_ms) -> TaskResult<> {
      if (order == KeyOrder::by_arrival && context_.task_count() == 1 &&
          place.timestamp > std::max(other_ms, history.latest_ms))
        return {};
      return store({table, std::string(key_gap)},
                   with_repair(fmt::format("Rows may be outdated or not deleted: the keys in {} have changed their "
                                           "schema, so records of the same row may be in different partitions",
                                           place.topic),
                               key_gap));
    };
    if (*count > 1) HW_TRY(context_.note_key_schema(key_id_, record, on_other));
    history.schema = record.key.schema;
    history.partitions = static_cast<std::size_t>(*count);
  }
  history.latest_ms = std::max(history.latest_ms, place.timestamp);
  return check_partition(record, origin, order, history);
}

// A record that is not in its key's partition was written before the topic got more. The worker notices such a change
// only while it happens, and not when a sink reads the topic from its start.
TaskResult<> TableGaps::check_partition(const Record& record, std::string_view origin, KeyOrder order,
                                        KeyHistory& history) {
  const kafka::Received& place = *record.origin;
  if (!place.key || history.partitions == 0 || is_from_repair(record)) return {};
  const auto hash = static_cast<std::size_t>(murmur2_hash(as_bytes(*place.key)) & INT32_MAX);
  const auto index = static_cast<std::size_t>(place.partition);
  if (hash % history.partitions == index) return {};
  const std::string topic(place.topic);
  if (!ends_.contains(topic)) {
    TopicReader::Extent extent;
    if (std::ranges::any_of(context_.connector_configs(),
                            [&](const auto& entry) { return is_partitioned_by_key(entry.second, origin); })) {
      HW_ASSIGN(const auto reader, context_.open_reader());
      HW_ASSIGN(extent, reader->extent(topic));
    }
    ends_[topic] = std::move(extent.ends);
  }
  const std::vector<std::int64_t>& ends = ends_[topic];
  if (ends.empty()) return {};
  history.partitions = ends.size();
  if (hash % ends.size() == index) return {};
  if (order == KeyOrder::by_offset)
    return fatal(fmt::format(
        "Topic {} has records from before it got more partitions, and this connector uses offsets as document "
        "versions. {}",
        topic, moved_keys_advice));
  // Until the source learns of the new partitions, they stay empty and no key moves.
  std::size_t used = ends.size();
  while (used > 1 && ends[used - 1] == 0) --used;
  if (ends[hash % ends.size()] == 0 || hash % used == index) return {};
  return store_once({topic, std::string(topic_gap)},
                    with_repair("Rows may be outdated or not deleted: the topic has records from before it got more "
                                "partitions, so a key's new changes may have overtaken its earlier ones"));
}

TaskResult<> TableGaps::report_missing_key(const std::string& table, const Record& record) {
  return store_once({table, std::string(keyless_gap)},
                    fmt::format("Rows may be missing: the sink identifies rows by their key, and has skipped records "
                                "of {} that have none. Give the source table a primary key if it still lacks one, and "
                                "then run `highwater connector verify --repair`",
                                record.origin->topic));
}

TaskResult<> TableGaps::report_respelling(const std::string& table) {
  return store_once({table, "spelling"},
                    with_repair("A row may be missing: an upsert replaced a row whose key is equal by collation only "
                                "(for example, it differs in letter case). "
                                "If the source distinguishes such keys, give the table's key a binary collation"));
}

// -- Sinks that only add rows --

TaskResult<> TableGaps::report_surplus(const std::string& table, const std::string& origin, std::string_view cause) {
  return store_once(
      {table, "surplus " + origin},
      fmt::format("The table may have more rows than {}, because the sink only adds rows, and {}. To correct this, "
                  "give the source table a primary key if it lacks one, configure the sink to upsert by that key into "
                  "a new table, and reset the offsets; take an incremental snapshot if the topic lacks rows. If a JDBC "
                  "sink is meant to add a row for each change, set insert.mode=insert, without truncate.enabled",
                  origin.empty() ? "its source" : origin, cause));
}

TaskResult<> TableGaps::close_surplus(const std::string& table, const std::string& origin) {
  return store({table, "surplus " + origin}, "");
}

}  // namespace highwater::connect::origins
