// The wire format of a report. Unknown members are ignored, and missing ones are zero or empty.
#pragma once

#include "common/foundation/json/json.h"
#include "common/protocol/activity/report.h"

namespace highwater::activity {

Json to_json(const Report& report);
Report report_from_json(const Json& json);

}  // namespace highwater::activity
