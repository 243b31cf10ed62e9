// Finds the columns that a source table has dropped, and has the target drop them. No event says so: the evidence is a
// captured row that lacks a field of the row before it in its partition.
//
// - A column stays until all tasks have committed the older rows that have it, since those would add it again.
// - It also stays if a later row has it, as when old records are read again.
// - The partition's offset stays at the first row without the column until then, so nothing of this is stored.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "connect/connectors/table_copy/target.h"

namespace highwater::connect::table_copy {

class DroppedColumns {
 public:
  // Both outlive it.
  DroppedColumns(TableSinkContext& context, Target& target) : context_(context), target_(target) {}

  // For each change, in the order of its partition.
  void on_planned(const RowChange& change);
  // Once those changes are written or wait. After a repeatable error, the next call continues.
  TaskResult<> run(std::int64_t steady_ms);
  std::int64_t due_ms() const { return entries_.empty() ? INT64_MAX : due_ms_; }

  void hold_back(kafka::Offsets& offsets) const;
  void close(const kafka::Partitions& removed);

 private:
  using Stream = std::tuple<kafka::Partition, std::string, std::string>;  // with a table and an origin
  struct Entry {
    std::string table;
    Record later;
    std::optional<Record> earlier;  // a row with the previous schema; unknown for a task's first row
  };
  enum class From : std::uint8_t { start, end };

  std::optional<RowChange> row_in(const Record& record, const std::string& table) const;
  TaskResult<std::optional<Record>> find_row(TopicReader& reader, const RowChange& like, std::int32_t partition,
                                             std::pair<std::int64_t, std::int64_t> range, From from) const;
  // Returns whether the entry is finished. It opens the reader if it needs one.
  TaskResult<bool> settle(Entry& entry, std::unique_ptr<TopicReader>& reader);
  // Removes the fields that later rows have again. Returns whether no older row with one of the others is uncommitted.
  TaskResult<bool> check_topic(TopicReader& reader, const TopicReader::Extent& extent, const RowChange& later,
                               std::vector<std::string>& fields);

  TableSinkContext& context_;
  Target& target_;
  std::map<Stream, std::pair<Schema, Record>> streams_;  // the latest schema of the rows, and the first record with it
  decltype(streams_)::iterator current_ = streams_.end();
  std::list<Entry> entries_;
  std::int64_t due_ms_ = 0;
  std::int64_t pause_ms_ = 0;
};

}  // namespace highwater::connect::table_copy
