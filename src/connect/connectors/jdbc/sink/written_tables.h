// Remembers the copies whose comment has their origins, in the marks of the sink's partitions. If such a table is empty
// and lacks that comment, it is a new one. All calls but mark() and close() are for put().
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "connect/api/table_sink.h"

namespace highwater::connect::jdbc_sink {

class WrittenTables {
 public:
  static constexpr std::size_t max_tables = 1000;  // of one partition; further ones are left out

  // The context outlives it.
  explicit WrittenTables(TableSinkContext& context) : context_(context) {}

  TaskResult<> add(const Record& record, const std::string& table);
  // For any partition of the record's topic.
  TaskResult<bool> contains(const Record& record, const std::string& table);

  // As in SinkTask.
  std::string mark(const kafka::Partition& partition) const;
  void close(const kafka::Partition& partition) { digests_.erase(partition); }

 private:
  using Digests = std::set<std::string>;  // of the tables' names

  TaskResult<Digests> stored(const kafka::Partition& partition);

  TableSinkContext& context_;
  Digests written_;                              // by this task
  std::map<kafka::Partition, Digests> digests_;  // with the stored ones
};

}  // namespace highwater::connect::jdbc_sink
