// Which right a denied call needs, since brokers do not say it.
#pragma once

#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

// Appends a sentence such as "User:ann needs CREATE on topic orders" to a denial, and returns other refusals unchanged.
// `call` is a name as for Session::call(). The client's settings give the user, the group and the transactional id.
Refusal with_missing_right(Refusal refusal, std::string_view call, std::string_view topic, const Properties& settings);

}  // namespace highwater::tools
