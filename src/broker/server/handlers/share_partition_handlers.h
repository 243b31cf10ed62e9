// The requests of share consumers to partition leaders.
#pragma once

#include <span>

#include "broker/server/network/dispatch.h"

namespace highwater::server {

std::span<const Handler> share_partition_handlers();

}  // namespace highwater::server
