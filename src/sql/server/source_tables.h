// Keeps a table in the catalog for each one that the connector of a source describes. Thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <string>
#include <vector>

#include "sql/catalog/database_source.h"
#include "sql/server/session.h"

namespace highwater::sql {

inline constexpr std::size_t max_tables_per_source = 1000;

struct SourceStep {
  std::string table;  // as the database calls it, with its schema
  std::string topic;
  std::string statement;  // empty if there can be none
  std::string problem = {};
};

// The next statement for each table that the catalog lacks, or has for too long. `definitions` are by topic.
std::vector<SourceStep> plan_source_tables(const DatabaseSource& source, const Engine& engine,
                                           const std::map<std::string, DefinitionPtr>& definitions);

// Why tables of the database are not in the catalog, as sentences. They are empty for those that soon will be.
std::map<std::string, std::string> find_missing_tables(Backend& backend, const DatabaseSource& source,
                                                       const Engine& engine);

class SourceTables {
 public:
  explicit SourceTables(Backend& backend);

  void stop();

 private:
  kafka::Milliseconds step();
  SqlResult<void> run(const std::string& source, const SourceStep& step);

  Backend& backend_;
  std::atomic<bool> is_stopping_ = false;
  // Only for the task.
  std::map<std::string, std::string> problems_;  // that were logged, by topic
  kafka::Milliseconds retry_delay_{};
  kafka::Task task_;
};

}  // namespace highwater::sql
