// The gaps that a task stores where it cannot know whether a table is right; see docs/dev/formats/origins.md. All calls
// are for put().
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/api/table_sink.h"
#include "connect/connectors/origins/origin.h"

namespace highwater::connect::origins {

class TableGaps {
 public:
  // The context outlives it.
  explicit TableGaps(TableSinkContext& context) : context_(context) {}
  // For a target with gaps that `verify` cannot see: the sentence, a constant, that ends their texts instead.
  void use_rebuild(std::string_view advice) { rebuild_ = advice; }

  // At the end of each put(), and at review_ms() at the latest: shows the stored gaps in the status.
  void review(std::int64_t steady_ms);
  std::int64_t review_ms() const { return review_ms_; }

  // For an empty table in the place of one that the sink has written.
  enum class Remedy : std::uint8_t { repair, reset };
  TaskResult<> report_replacement(const std::string& table, Remedy remedy);
  // For rows that were skipped, or written with other values.
  TaskResult<> report_rows(const std::string& table, const std::string& cause, std::string_view text);

  // -- Truncate events --

  // For one that was not fully applied. An empty reason ends the gap.
  TaskResult<> set_truncate(const std::string& table, const std::string& origin, std::string_view reason);
  // For those among TableSinkContext::dropped_events().
  TaskResult<> check_dropped_truncates();

  // -- Origins --

  // Nothing for a deletion without doubt.
  TaskResult<> report_deletion(const std::string& table, Deletion deletion);
  TaskResult<> report_unknown_origins(const std::string& table);
  // For a delete in a shared table without a list.
  TaskResult<> report_missing_list(const std::string& table);
  // For a delete in a table that knows one origin at most, and has rows from before that. Another one may have written
  // them, and nothing since.
  enum class Topics : std::uint8_t {
    unknown,
    own,      // the table has the whole name of this one
    all,      // of the connector lead to the table
    several,  // are known to
  };
  TaskResult<> check_adopted(const std::string& table, const std::string& topic, const Origin& origin, Topics topics);
  // Whether other source tables may write the table, as far as names and configurations tell.
  TaskResult<bool> may_be_merged(const std::string& table, const std::string& topic, const Origin& origin,
                                 Topics topics);

  // -- Keys --

  // For each change. A key of another schema has other bytes, and so another partition. This stores a gap unless all
  // changes with the old schema are seen to come first, which does not help a target that compares offsets.
  enum class KeyOrder : std::uint8_t { by_arrival, by_offset };
  TaskResult<> check_key_order(const Record& record, const std::string& table, std::string_view origin,
                               KeyOrder order = KeyOrder::by_arrival);
  // The sink skips a captured row, because it needs a key.
  TaskResult<> report_missing_key(const std::string& table, const Record& record);
  TaskResult<> report_respelling(const std::string& table);

  // -- Sinks that only add rows --

  // `cause` completes "because". A truncate event closes the gap.
  TaskResult<> report_surplus(const std::string& table, const std::string& origin, std::string_view cause);
  TaskResult<> close_surplus(const std::string& table, const std::string& origin);

 private:
  using Id = std::pair<std::string, std::string>;  // a table and a cause
  struct KeyHistory {
    Schema schema;
    std::int64_t latest_ms = 0;  // of the records' timestamps
    std::size_t partitions = 0;  // of the topic, when last seen
  };

  std::string with_repair(std::string_view text, std::string_view cause = {}) const;
  // An empty text ends it.
  TaskResult<> store(const Id& id, const std::string& text);
  // Only once in a put().
  TaskResult<> store_once(const Id& id, const std::string& text);
  TaskResult<> check_partition(const Record& record, std::string_view origin, KeyOrder order, KeyHistory& history);
  bool has_other_writer(const std::string& table, const std::string& topic, const Origin& origin) const;

  TableSinkContext& context_;
  std::string_view rebuild_;
  std::int64_t review_ms_ = 0;
  std::set<Id> stored_;                                    // in this put()
  std::set<Id> logged_;                                    // and not ended since
  std::set<std::string> adopted_;                          // the tables that were checked
  std::optional<std::vector<std::string>> all_topics_;     // during a put() that needs them
  std::size_t own_topic_count_ = 0;                        // with those
  std::map<std::string, KeyHistory> keys_;                 // by table, topic, origin and the schema's name
  std::map<std::string, std::vector<std::int64_t>> ends_;  // by topic, during a put() that needs them
  std::string key_id_;                                     // a buffer for those
};

}  // namespace highwater::connect::origins
