#include "connect/connectors/capture/former_defaults.h"

#include <algorithm>

#include "common/http/message.h"
#include "connect/api/merging_router.h"

namespace highwater::connect::capture {
namespace {

// Asking for truncate events declared a copy. highwater.copy=true would refuse the two other settings.
bool had_copy_mode(const Properties& given) {
  const auto value = [&](std::string_view key) { return http::to_lower(trimmed_value(given, key)); };
  const std::string on_failure = value("event.processing.failure.handling.mode");
  if (value("snapshot.mode") == "initial_only" || (!on_failure.empty() && on_failure != "fail")) return false;
  return given.contains("skipped.operations") ? value("skipped.operations") == "none"
                                              : value("truncate.handling.mode") == "include";
}

}  // namespace

Properties former_defaults(const Properties& given) {
  if (given.contains("highwater.copy")) return {};
  if (!had_copy_mode(given)) return {{"highwater.copy", "false"}};
  Properties settings{{"highwater.copy", "true"}};
  // Its consumers may never have had a truncate event for one of several tables.
  if (std::ranges::any_of(http::split_list(trimmed_value(given, "transforms")),
                          [&](std::string_view alias) { return is_merging_router(given, alias); }))
    settings["highwater.merged.tables"] = "true";
  return settings;
}

}  // namespace highwater::connect::capture
