// Notices the labels that ALTER TYPE has added to the enums of captured tables, in the schemas of their latest events,
// and appends a command that gives them to the table. Replacements then renews its readers. Not thread-safe.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "sql/runtime/cluster.h"
#include "sql/runtime/command_log.h"

namespace highwater::sql {

class LabelWatch {
 public:
  LabelWatch(const ServerSettings& settings, CommandLog& commands, ClientsPtr clients, Logger log)
      : settings_(settings), commands_(commands), clients_(std::move(clients)), log_(std::move(log)) {}

  // Blocks. Returns when it wants the next call. Only a leader reads the topics.
  kafka::Milliseconds step(const Engine& engine, const std::function<bool()>& is_leader);

 private:
  struct Checked {
    SourcePtr table;
    std::vector<std::int64_t> ends;  // of its topic
    std::string failure;             // of the last attempt
  };

  SqlResult<void> check(const SourcePtr& table, const Engine& engine, Checked& checked);

  const ServerSettings& settings_;
  CommandLog& commands_;
  ClientsPtr clients_;
  Logger log_;
  Instant next_check_;
  std::map<std::string, Checked> checked_;  // by table
};

}  // namespace highwater::sql
