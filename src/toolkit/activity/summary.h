// The document that `highwater top`, the console's page of clients and a debug bundle show (docs/cluster/top.md#json).
#pragma once

#include <string>
#include <string_view>

#include "client/admin/client.h"
#include "common/foundation/json/json.h"

namespace highwater::activity {

inline constexpr Duration default_window = Duration::from_seconds(30);

// Fails if no broker reports. Clients are sorted by their requests, and partitions by the bytes written.
io::Task<client::admin::Result<Json>> ask_summary(client::admin::Client client, Duration window = default_window);

// By a numeric member of its objects, the largest first. Equal ones keep their order.
Json sorted_by(std::string_view member, Json list);

// A sentence if the cluster has refused ask_summary(); otherwise empty.
std::string_view refusal_text(const client::admin::Error& error);
// Why one node gave no result, such as "no response".
std::string node_failure_text(const client::admin::Error& error);

}  // namespace highwater::activity
