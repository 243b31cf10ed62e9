#include "mirror/copier/purger.h"

#include <utility>

#include "client/internal/admin.h"
#include "mirror/machine/source_topic.h"

namespace highwater::mirror {

io::Task<Result<Purger>> read_purger(client::Cluster& cluster, std::string topic, std::string group) {
  const client::admin::Client client{.cluster = &cluster, .options = {.retries = 2}};
  const auto committed = co_await client::admin::list_group_offsets(client, group, client::Stability::any);
  Purger purger;
  if (!committed) {
    const client::admin::Error& error = committed.error();
    if (error.is(api::ErrorCode::group_authorization_failed) || error.is(api::ErrorCode::group_id_not_found))
      co_return purger;
    co_return failure(kafka::admin_error(error, "Fetching the offsets of group " + group).error().text);
  }
  for (const auto& [partition, entry] : *committed)
    if (partition.topic == topic) purger.offsets[partition.index] = entry.offset;
  if (!purger.offsets.empty()) purger.group = std::move(group);
  co_return purger;
}

io::Task<Result<Purger>> find_purger(client::Cluster& cluster, std::string topic) {
  const std::vector<std::string> groups = purging_groups(topic);
  for (const std::string& group : groups) {
    Result<Purger> purger = co_await read_purger(cluster, topic, group);
    if (!purger || !purger->group.empty()) co_return purger;
  }
  co_return Purger();
}

}  // namespace highwater::mirror
