// The topic of the running cluster that a restore writes, and the lock that keeps producers away from it meanwhile.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/admin/configs.h"
#include "client/admin/topics.h"
#include "common/foundation/base/result.h"
#include "toolkit/framework/session.h"

namespace highwater::tools::topic_restore {

// The value of `highwater.mirror` during a restore (docs/dev/formats/backup.md#restoring-a-topic).
std::string lock_text(const Uuid& original, std::uint32_t checksum);
// Nothing for any other value.
std::optional<Uuid> original_in_lock(std::string_view value);

struct ExistingTopic {
  Uuid id;
  std::int32_t partitions = 0;
  std::string mirror;  // its `highwater.mirror`, or empty
};
// Asks the controller whether it exists, because a broker may not know yet that it was deleted or created.
Result<std::optional<ExistingTopic>> find_existing(Session& session, const std::string& name);

// Nothing removes the lock. The other `changes` are made in the same step.
Result<void> set_lock(Session& session, const std::string& name, std::optional<std::string> lock,
                      std::vector<admin::ConfigChange> changes = {});

// Those of the groups that have members.
Result<std::set<std::string>> find_active_groups(Session& session, std::set<std::string> groups,
                                                 const std::set<std::string>& share_groups);

}  // namespace highwater::tools::topic_restore
