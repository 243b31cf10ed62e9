// The file of a headless server (docs/sql/sql-server.md). It describes a state rather than steps, so it is compared
// with the catalog, and only the differences become commands. A query thereby keeps its id and state wherever it stands
// in the file.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sql/engine/engine.h"
#include "sql/runtime/settings.h"

namespace highwater::sql {

// The owner of what a file defines. No principal has this form.
inline constexpr std::string_view queries_file_user = "queries file";

struct FileStatement {
  Statement statement;   // its positions count from the start of the file
  Properties overrides;  // from the SET statements before it
};

// Refuses what is wrong whatever the catalog holds. The result has only definitions and TERMINATE.
SqlResult<std::vector<FileStatement>> parse_queries_file(std::string_view script, const ServerSettings& settings);

struct FileChange {
  Statement statement;
  Properties properties = {};
  bool replaces = false;
  std::string query_id = {};  // that an INSERT INTO replaces

  SqlResult<Command> prepare(const Engine& engine, Environment& environment, Effects effects) const;
};

struct FilePlan {
  std::vector<FileChange> changes;
  std::vector<std::string> warnings;
};

// Has no effect. All changes have been validated in their order.
SqlResult<FilePlan> plan_queries_file(const std::vector<FileStatement>& file, const Engine& engine,
                                      const ServerSettings& settings, Environment& environment);

}  // namespace highwater::sql
