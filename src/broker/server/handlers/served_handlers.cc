#include "broker/server/handlers/served_handlers.h"

#include <vector>

#include "broker/server/handlers/handlers.h"
#include "common/protocol/api/api_table.h"

namespace highwater::server {
namespace {

std::vector<Handler> with_unstable_versions() {
  std::vector<Handler> handlers(all_handlers().begin(), all_handlers().end());
  for (Handler& handler : handlers) {
    const api::Api& known = *api::find_api(static_cast<std::int16_t>(handler.key));
    if (known.latest_unstable) handler.highest = known.highest;
  }
  return handlers;
}

}  // namespace

std::span<const Handler> served_handlers(const configs::BrokerSettings& settings) {
  if (!settings.unstable_api_versions) return all_handlers();
  static const std::vector<Handler> unstable = with_unstable_versions();
  return unstable;
}

}  // namespace highwater::server
