// How a captured table follows the definitions that its source states, and what that means for the queries which were
// planned with an earlier one (docs/dev/decisions/0049-tables-follow-their-source.md). Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "serde/cdc/table_definition.h"
#include "sql/plan/plan.h"

namespace highwater::sql {

struct StatedDefinition {
  cdc::TableDefinition table;
  std::int64_t time_ms = 0;  // it rises with each definition of a topic
};
using DefinitionPtr = std::shared_ptr<const StatedDefinition>;

// Gives the table all columns of the definition, in place of its own.
SqlResult<void> infer_described_columns(Source& table, const StatedDefinition& definition);
// The table after the changes between its last definition and this one. Nothing if there are none.
SqlResult<std::optional<Source>> follow_definition(const Source& table, const StatedDefinition& definition);
// Whether a store of the first table's rows also serves for the second one.
bool stores_same_rows(const Source& before, const Source& after);

// `current` with the names that its columns have in `read`, which is the same source as a plan has it.
SourcePtr with_names_of(const Source& read, const SourcePtr& current);

// Why a plan no longer gives the database's rows.
struct TableChange {
  // A later one is worse.
  enum class Kind : std::uint8_t {
    none,
    widened,    // the plan is right while the values fit
    converted,  // only new state can be right
    lost,       // the plan uses a column that is gone
  };

  Kind kind = Kind::none;
  std::string table = {};
  std::string column = {};  // empty if the whole table has changed
};
// `current` is from with_names_of().
TableChange find_table_change(const Plan& plan, const Source& read, const Source& current);

}  // namespace highwater::sql
