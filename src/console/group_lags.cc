#include "console/group_lags.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "client/internal/admin.h"
#include "console/api.h"

namespace highwater::console {

std::map<std::string, kafka::Result<lag::GroupLag>> read_group_lags(const kafka::Admin& admin,
                                                                    const std::vector<kafka::GroupName>& groups,
                                                                    LagDepth depth) {
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  std::vector<client::admin::ListedGroup> listed;
  listed.reserve(groups.size());
  for (const kafka::GroupName& group : groups) listed.push_back({group.id, group.type, group.protocol, group.state});
  // One retry, because a pooled connection may have been closed. A page can do without a leader that is down.
  const lag::LagOptions options{.depth = depth, .leader_retries = 1};
  std::map<std::string, kafka::Result<lag::GroupLag>> lags;
  for (auto& [id, found] : body.wait(lag::read_lags(body.handle(), std::move(listed), options))) {
    auto converted = body.convert(fmt::format("Fetching the offsets of group '{}'", id), std::move(found));
    lags.emplace(id, body.denials().explain(std::move(converted), {.on_group = "DESCRIBE", .group = id}));
  }
  return lags;
}

kafka::Result<lag::GroupLag> read_group_lag(const kafka::Admin& admin, const kafka::GroupName& group, LagDepth depth) {
  return std::move(read_group_lags(admin, {group}, depth).at(group.id));
}

Json position_json(const lag::Partition& name, const lag::PartitionLag& partition, std::string_view offset_key) {
  return Json::object({{"topic", name.topic},
                       {"partition", name.index},
                       {std::string(offset_key), json_or_null(partition.offset)},
                       {"high_watermark", json_or_null(partition.end)},
                       {"lag", partition.lag ? Json(std::max<std::int64_t>(*partition.lag, 0)) : Json()}});
}

}  // namespace highwater::console
