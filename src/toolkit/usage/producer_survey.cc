#include "toolkit/usage/producer_survey.h"

#include <utility>

#include "client/admin/diagnostics.h"
#include "client/admin/offsets.h"

namespace highwater::usage {

io::Task<WriteEvidence> ask_recent_writes(client::admin::Client client, client::admin::Partitions partitions) {
  namespace admin = client::admin;
  const std::int64_t now = client.cluster->reactor().wall_now().ms;
  const std::int64_t window = activity::window_max.ms();
  const auto recent =
      co_await admin::list_offsets(client, std::move(partitions), now - window, admin::Leaderless::fail);
  WriteEvidence writes;
  admin::Partitions written;
  for (const auto& [partition, offset] : recent) {
    if (offset && *offset != no_offset) written.insert(partition);
    if (!offset && !offset.error().is(api::ErrorCode::unknown_topic_or_partition))
      writes.unknown.insert(partition.topic);
  }
  // A record with a wrong clock's timestamp must not keep its topic until that time comes.
  const auto future = co_await admin::list_offsets(client, written, now + window, admin::Leaderless::fail);
  for (const auto& [partition, offset] : future)
    if (offset.value_or(no_offset) != *recent.at(partition)) writes.topics.insert(partition.topic);
  co_return writes;
}

io::Task<std::vector<ProducerEvidence>> ask_producers(client::admin::Client client) {
  const auto reported = co_await client::admin::describe_activity(client, activity::window_max);
  std::vector<ProducerEvidence> producers;
  if (!reported) co_return producers;
  for (const auto& [key, use] : reported->total.clients)
    for (const auto& [topic, traffic] : use.topics)
      if (traffic.records_in > 0 && !use.is_node) producers.push_back({topic, key.client_id, key.user, key.address});
  co_return producers;
}

}  // namespace highwater::usage
