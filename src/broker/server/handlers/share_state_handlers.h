// The requests that brokers send to the share coordinator (KIP-932).
#pragma once

#include <span>

#include "broker/server/network/dispatch.h"

namespace highwater::server {

std::span<const Handler> share_state_handlers();

}  // namespace highwater::server
