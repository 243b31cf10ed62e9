// PostgreSQL's catalog for one pull query. The ordinary planner gets its tables as sources and its functions through
// SystemFunctions, and the server reads their rows here.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "sql/functions/system_functions.h"
#include "sql/pgwire/call.h"
#include "sql/pgwire/catalog/snapshot.h"
#include "sql/pull/pull_operators.h"
#include "sql/pull/pull_plan.h"

namespace highwater::sql::pg {

// What the snapshot of a query must have. Each includes those before it.
enum class CatalogUse : std::uint8_t { none, session, sources, rights };
// A defined source, type or function hides the system's, unless a table's name has its schema.
CatalogUse catalog_use(const Query& query, const Catalog& defined);
bool names_system_table(const Relation& relation, const Catalog& defined);

class SystemCatalog final : public SystemFunctions {
 public:
  SystemCatalog(const Query& query, Snapshot snapshot);

  // For planning: `defined` with only the sources that the query names, and with this object.
  Catalog catalog_for(const Query& query, const Catalog& defined) const;
  // `plan` reads a system table.
  SqlResult<void> scan(const PullPlan& plan, const RowVisitor& visit) const;

  ScalarFunctions find(std::string_view name) const override;
  // A malformed name is a syntax error.
  SqlResult<Value> find_object(Oid type, std::string_view name) const override;
  std::string object_name(Oid type, std::int64_t oid) const override;

  const Snapshot& snapshot() const { return snapshot_; }
  // The changes are those of set_config(), which the session has yet to apply.
  std::optional<std::string> setting(const std::string& name) const;
  void change(const SettingChange& change) const;
  std::vector<SettingChange> take_changes() const;

 private:
  Snapshot snapshot_;
  mutable Mutex mutex_;
  mutable Properties changed_ HW_GUARDED_BY(mutex_);
  mutable std::map<std::pair<std::string, bool>, SettingChange> pending_ HW_GUARDED_BY(mutex_);
};

}  // namespace highwater::sql::pg
