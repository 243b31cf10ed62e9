// Gives documents the long values that PostgreSQL has left out of their updates. A document that lacks one is written
// all the same. That is normal when records are delivered again, so it becomes a gap only if no later record
// replaces it soon. Offsets are not committed beyond it meanwhile.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <utility>

#include "connect/connectors/origins/table_gaps.h"
#include "connect/connectors/web/elasticsearch/documents.h"
#include "connect/connectors/web/elasticsearch/servers.h"

namespace highwater::connect::elasticsearch {

class UnchangedValues {
 public:
  // Both outlive it.
  UnchangedValues(Servers& servers, origins::TableGaps& gaps) : servers_(servers), gaps_(gaps) {}

  // All earlier actions were sent, and none of these. It may be repeated after an error.
  TaskResult<> fill(std::deque<Action>& actions, std::int64_t steady_ms);
  // Stores the gaps that are due.
  TaskResult<> review(std::int64_t steady_ms);
  std::int64_t review_ms() const;

  void hold_back(kafka::Offsets& offsets) const;
  void close(const kafka::Partitions& removed);

 private:
  using DocumentId = std::pair<std::string, std::string>;  // with the index first
  struct Incomplete {
    kafka::Partition partition;
    std::int64_t offset = 0;
    std::int64_t due_ms = 0;
    std::string field;
  };

  TaskResult<> fill_from_index(std::span<Action* const> actions);
  void note(const Action& action, std::int64_t steady_ms);

  Servers& servers_;
  origins::TableGaps& gaps_;
  std::map<DocumentId, Incomplete> incomplete_;
  bool is_refused_ = false;  // the last read
};

}  // namespace highwater::connect::elasticsearch
