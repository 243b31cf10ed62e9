#include "connect/runtime/cluster/copy_check.h"

#include <fmt/core.h>

#include "connect/runtime/config/capture_mode.h"

namespace highwater::connect {

void add_copy_risks(ConnectorConfig& parsed) {
  if (parsed.type->is_sink() || !parsed.own.flag(copy_key)) return;
  std::string risks;
  for (const TransformConfig& step : parsed.transforms)
    if (const std::string_view name = step.transform.type->name;
        name.ends_with(".ExtractNewRecordState") || name.ends_with(".UnwrapFromEnvelope"))
      risks +=
          fmt::format(" The transform {} drops them; remove it, or let the consumers flatten the events.", step.alias);
  if (risks.empty()) return;
  std::string& message = (parsed.errors.contains(copy_key) ? parsed.errors : parsed.warnings)[copy_key];
  message += fmt::format(
      "{}In copy mode, the connector needs truncate events to keep each sink's target table equal to its source "
      "table.{}",
      message.empty() ? "" : ". ", parsed.secrets.redact(risks));
}

}  // namespace highwater::connect
