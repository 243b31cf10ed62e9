#include "connect/connectors/table_copy/settings.h"

#include <fmt/core.h>

#include "common/http/message.h"

namespace highwater::connect::table_copy {

void add_copy_keys(std::vector<ConfigKey>& keys) {
  keys.push_back({sink_copy_key, KeyType::boolean, unset,
                  "By default the sink keeps a correct copy: it applies deletes, truncate events and dropped columns, "
                  "and stops at a gap. With false, it has the defaults of the Java connector, and only lists gaps."});
  keys.push_back({accepted_gaps_key, KeyType::list, unset,
                  "Regular expressions for the tables and topics whose gaps are listed, but do not stop the sink."});
}

Properties former_defaults(const Properties& /*given*/) { return {{std::string(sink_copy_key), "false"}}; }

Deletes deletes_after_transforms(const TableSinkContext& context) {
  const Properties config = context.connector_configs()[context.connector_name()];
  for (const std::string_view alias : split_at(trimmed_value(config, "transforms"), ",")) {
    const auto setting = [&](std::string_view key) {
      return http::to_lower(trimmed_value(config, fmt::format("transforms.{}.{}", trim(alias), key)));
    };
    if (!setting("type").ends_with("extractnewrecordstate") && !setting("type").ends_with("unwrapfromenvelope"))
      continue;
    std::string mode = setting("delete.tombstone.handling.mode");
    if (mode.empty() && setting("drop.tombstones") != "false") {
      mode = setting("delete.handling.mode");
      if (mode.empty() && setting("drop.tombstones") == "true") mode = "drop";
    }
    if (mode == "rewrite") return Deletes::marked;
    if (mode == "drop") return Deletes::dropped;
  }
  return Deletes::delivered;
}

bool skips_bad_records(const TableSinkContext& context) {
  const auto configs = context.connector_configs();
  const auto own = configs.find(context.connector_name());
  return own != configs.end() && http::equals_ignoring_case(trimmed_value(own->second, "errors.tolerance"), "all");
}

}  // namespace highwater::connect::table_copy
