// The tables of kafka-share-groups --describe.
#pragma once

#include "toolkit/framework/session.h"

namespace highwater::tools {

Outcome<void> describe_share_groups(Session& session, const Options& options, const std::vector<std::string>& groups);

}  // namespace highwater::tools
