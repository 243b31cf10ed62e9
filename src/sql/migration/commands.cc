#include "sql/migration/commands.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "sql/engine/engine.h"
#include "sql/migration/statements.h"
#include "sql/plan/event_time.h"

namespace highwater::sql {
namespace {

// Each is named by the last release that wrote it for new state. The even numbers are their signed forms.
enum class EarlierFormat : std::uint8_t {
  unnumbered = 3,
  release_1_0 = 5,
  owner_change = 7,
  release_1_1 = 9,
  release_1_2 = 11,
  release_1_3 = 13,
  release_1_4 = 15,
  last = 17,
};

StateLayout layout_written_in(EarlierFormat format, const Json& source) {
  using enum EarlierFormat;
  // These releases had PostgreSQL's types only in views.
  const EarlierFormat of_types = source["view"] == Json(true) ? format : std::min(format, release_1_2);
  return {.lacks_delay_stores = format <= unnumbered,
          .lacks_source_repartitions = format <= release_1_0,
          .lacks_revisions = format <= release_1_0,
          .lacks_routes = format <= release_1_1,
          .lacks_capture_stores = format <= release_1_1,
          .lacks_initial_rows = format <= release_1_1,
          .lacks_time_bounds = format <= release_1_0,
          .has_lookup_joins = format <= release_1_0,
          .has_all_versions = format <= release_1_0,
          .lacks_clock_steps = true,
          .lacks_null_groups = format <= release_1_0,
          .has_utf16_order = true,
          .has_expiring_windows = format <= release_1_1,
          .has_shared_outer_keys = true,
          .has_rounded_sums = format <= unnumbered,
          .has_ksql_expressions = format <= release_1_0,
          .has_ksql_literals = format <= release_1_1,
          .has_ksql_types = of_types <= release_1_2,
          .has_text_types = format <= release_1_3,
          .has_unordered_aggregates = format <= release_1_3,
          .has_full_scales = true,
          .has_failed_rows = true,
          .has_millisecond_intervals = format <= release_1_3,
          .has_millisecond_times = true};
}

// Release 1.4.0 hid some types from its predecessor in a second member.
void merge_column_types(Json& source) {
  Json types = source.contains("databaseTypes") ? source["databaseTypes"] : Json::object();
  for (const auto& [column, type] : source["capturedTypes"].members()) types.set(column, type);
  source.set("databaseTypes", std::move(types));
}

}  // namespace

Json migrated_command(Json command) {
  const std::int64_t number = command["format"].as_int().value_or(0);
  if (number < 1 || number > std::to_underlying(EarlierFormat::last) || number % 2 == 0) return command;
  const auto format = static_cast<EarlierFormat>(number);
  command.set("format", Command::format);
  if (format == EarlierFormat::owner_change) {
    command.set("changesOwner", true);
    return command;
  }
  const StateLayout layout = layout_written_in(format, command["source"]);
  command.set("layout", layout_to_json(layout));
  command.set("keepsLayout", command["renews"] == Json(true) && command["source"]["readOnly"] != Json(true));
  command.set("statement", without_time_precisions(command["statement"].text()));
  if (layout.has_ksql_types || layout.has_text_types)
    command.set("statement", with_earlier_meaning(command["statement"].text()));
  if (Json* source = command.find("source"); source != nullptr && source->is_object()) merge_column_types(*source);
  if (Json* properties = command.find("properties"); properties != nullptr && format <= EarlierFormat::release_1_0)
    properties->erase(state_ttl_property);
  return command;
}

}  // namespace highwater::sql
