// The tables that a stream has described, and the queries that complete their changes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connect/connectors/postgres/source/column_history.h"

namespace highwater::connect::postgres_source {

struct StreamTable {
  Relation relation;
  std::optional<Table> events;  // nothing if it is not captured
  bool has_signals = false;
  bool has_deferrable_key = false;
  bool was_altered = false;  // since its last change
  std::int64_t next_loss_report_us = 0;
  std::map<std::size_t, std::set<std::string, std::less<>>> labels = {};  // by cell of an enum: those that were seen
  bool may_be_new = true;                                                 // its shape, since its last change
};

class StreamTables {
 public:
  StreamTables(ColumnHistory& history, const Options& options, capture::Gaps& gaps, SourceContext& context)
      : history_(&history), options_(&options), gaps_(&gaps), context_(&context) {}

  TaskResult<> describe(const Relation& relation);
  // ALTER TYPE does not make the server describe a table again. This does, if the row has a label that the schema
  // lacks.
  TaskResult<> follow_labels(StreamTable& table, const Tuple& row);
  // Null if it was not described.
  StreamTable* find(std::uint32_t id);
  // A row that gets another key is new to consumers, so they cannot keep its unchanged TOAST values. This reads those
  // that the key has now, and points the cells at them until the next call. They stay unchanged if the row is gone.
  TaskResult<> fill_moved_row(const StreamTable& table, std::uint32_t transaction, const Tuple& before, Tuple& after);

 private:
  TaskResult<postgres::Rows> read_moved_row(const Relation& relation, const std::vector<std::size_t>& cells,
                                            std::uint32_t transaction, const Tuple& before, const Tuple& after);
  TaskResult<std::optional<Relation>> rename_as_today(Relation relation);
  TaskResult<> connect();

  ColumnHistory* history_;
  const Options* options_;
  capture::Gaps* gaps_;
  SourceContext* context_;
  std::optional<postgres::Connection> connection_;
  std::map<std::uint32_t, StreamTable> tables_;
  std::vector<std::string> filled_;
};

}  // namespace highwater::connect::postgres_source
