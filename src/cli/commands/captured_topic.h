// Tells the topic of a captured table by its first records.
#pragma once

#include <string>

#include "toolkit/framework/session.h"

namespace highwater::tools {

// False if they cannot be read.
bool holds_change_events(Session& session, const std::string& topic);

}  // namespace highwater::tools
