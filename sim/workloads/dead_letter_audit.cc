#include "workloads/dead_letter_audit.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "client/admin/offsets.h"
#include "client/consumer/fetched_records.h"
#include "client/consumer/fetcher.h"

namespace highwater::sim {
namespace {

void take_dead_letter(AdminClient& client, const records::Record& record) {
  std::map<std::string, std::string> headers;
  records::HeaderReader reader(record);
  while (const auto header = reader.next()) headers.emplace(as_text(header->key), as_text(header->value.bytes));
  const auto number = [&headers](const char* key) { return std::stoll(headers.at(key)); };
  const client::GroupPartition source{headers.at("__dlq.errors.topic"),
                                      static_cast<std::int32_t>(number("__dlq.errors.partition"))};
  const Offset offset = number("__dlq.errors.offset");
  Sharing& sharing = client.workload().sharing;
  client.check(sharing.history.dead_letter(source, offset, number("__dlq.errors.delivery.count")), Checker::groups);
  if (sharing.copies_records)
    client.workload().history->read({source.topic, source.index}, offset, as_text(record.value.bytes));
}

}  // namespace

io::Task<void> create_dead_letter_topic(AdminClient& client) {
  co_await client.pause(0, 8'000);
  const client::admin::NewTopic topic{.name = dead_letter_topic,
                                      .partitions = static_cast<std::int32_t>(client.random().between(1, 3)),
                                      .replication_factor = client.workload().replication,
                                      .configs = {{"errors.deadletterqueue.group.enable", "true"}}};
  for (;;) {
    const auto made = co_await client::admin::create_topic(client.admin(), topic);
    if (made || made.error().is(api::ErrorCode::topic_already_exists)) co_return;
    co_await client.between_attempts();
  }
}

io::Task<std::optional<std::string>> read_dead_letters(AdminClient& client) {
  namespace admin = client::admin;
  // Not look_at(): the registers do not know a topic that a broker has created.
  const std::vector<std::string> wanted{dead_letter_topic};
  const auto refreshed = co_await client.cluster().refresh(wanted);
  const client::TopicFacts* facts = client.cluster().topic(dead_letter_topic);
  if (!refreshed.has_value() || facts == nullptr || facts->error != api::ErrorCode::none)
    co_return "the dead-letter topic is unknown";
  admin::Partitions partitions;
  for (std::int32_t index = 0; std::cmp_less(index, facts->partitions.size()); ++index)
    partitions.insert({dead_letter_topic, index});
  const auto ends = co_await admin::list_offsets(client.admin(), partitions, -1, admin::Leaderless::fail);
  if (!admin::first_error(ends)) co_return "the end of the dead-letter topic cannot be read";
  client::Fetcher fetcher(client.cluster(), {});
  for (const auto& partition : partitions) fetcher.assign(partition.topic, partition.index, 0);
  const auto is_read = [&fetcher](const auto& end) {
    return fetcher.position(end.first.topic, end.first.index) >= *end.second;
  };
  for (int attempt = 0; !std::ranges::all_of(ends, is_read); ++attempt) {
    if (attempt == final_attempts_max) co_return "the dead-letter topic cannot be read";
    const client::FetchResult result = co_await fetcher.poll();
    for (const client::FetchedBatches& fetched : result.fetched) {
      client::FetchedRecords reader(fetched, &client.workload().shelf);
      for (auto next = reader.next(); next.has_value() && next->has_value(); next = reader.next())
        take_dead_letter(client, (*next)->record);
    }
  }
  co_return std::nullopt;
}

}  // namespace highwater::sim
