// The text of the audit log. It starts like Kafka's line, which log pipelines parse. A denial ends with the kafka-acls
// command that lifts it. Names come from clients: they are escaped, cut to a maximum, and quoted for the shell.
#pragma once

#include <string>
#include <string_view>

#include "common/machines/access/acl_decision.h"

namespace highwater::access {

// `request` is the name of the API.
std::string audit_line(const Subject& subject, const Action& action, const Decision& decision,
                       std::string_view request);

}  // namespace highwater::access
