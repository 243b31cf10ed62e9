// The tables of kafka-streams-groups --describe.
#pragma once

#include "client/admin/streams_groups.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

Outcome<admin::StreamsGroupDescription> describe_streams_group(Session& session, const std::string& id);
Outcome<void> print_streams_groups(Session& session, const Options& options, const std::vector<std::string>& ids);

}  // namespace highwater::tools
