#include "broker/server/handlers/handlers.h"

#include <algorithm>
#include <vector>

#include "broker/server/handlers/authentication_handlers.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "broker/server/handlers/share_partition_handlers.h"
#include "broker/server/handlers/share_state_handlers.h"
#include "broker/server/handlers/txn_handlers.h"

namespace highwater::server {
namespace {

std::vector<Handler> joined() {
  std::vector<Handler> all;
  for (const auto family :
       {log_handlers(), cluster_handlers(), settings_handlers(), acl_handlers(), group_handlers(), txn_handlers(),
        share_state_handlers(), share_partition_handlers(), quorum_handlers(), authentication_handlers()})
    all.insert(all.end(), family.begin(), family.end());
  std::ranges::sort(all, {}, &Handler::key);
  return all;
}

}  // namespace

std::span<const Handler> all_handlers() {
  static const std::vector<Handler> all = joined();
  return all;
}

}  // namespace highwater::server
