// The lines of JSON that the verifiable tools print: when, what, and what belongs to it.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/foundation/base/time.h"
#include "common/protocol/records/record.h"

// nlohmann/json.hpp is for those who print.
#include <nlohmann/json_fwd.hpp>

namespace highwater::tools {

void print_event(WallTime now, std::string_view name, const nlohmann::ordered_json& fields);
void print_event(WallTime now, std::string_view name);
void print_record_event(WallTime now, std::string_view topic, std::int32_t partition, const records::Record& record);

}  // namespace highwater::tools
