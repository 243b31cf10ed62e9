#include "client/lag/record_ages.h"

#include <algorithm>
#include <map>
#include <utility>

#include "client/admin/call.h"
#include "client/admin/timed_calls.h"
#include "client/consumer/fetched_batch.h"
#include "common/protocol/api/acl.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/messages/metadata_request.h"
#include "common/protocol/messages/metadata_response.h"

namespace highwater::client::lag {
namespace {

using Queries = std::vector<AgeQuery>;

constexpr std::int16_t last_fetch_by_name = 12;
constexpr std::int64_t response_bytes_max = 8 << 20;
// A broker returns only whole batches, so the limit per partition starts small and grows for those that got none.
constexpr std::int64_t first_partition_bytes = 1 << 10;
constexpr std::int64_t partition_bytes_growth = 4;
constexpr int fetches_max = 32;  // per leader
constexpr records::ReadLimits batch_limits{.record_max = 16 << 20, .output_max = 16 << 20};

// Asks instead of trying, because the broker logs every denied fetch, and the views refresh.
io::Task<admin::Result<admin::TopicNames>> unreadable_topics(admin::Client client, const admin::TopicNames& topics) {
  messages::MetadataRequest request{.allow_auto_topic_creation = false, .include_topic_authorized_operations = true};
  request.topics.emplace();
  for (const std::string& name : topics) request.topics->emplace_back().name = wire::Text(name);
  const auto parse = [](const messages::MetadataResponse& response, NodeId) -> admin::Result<admin::TopicNames> {
    constexpr std::uint32_t read_bit = 1U << static_cast<unsigned>(api::AclOperation::read);
    admin::TopicNames names;
    for (const auto& topic : response.topics) {
      const std::int32_t operations = topic.topic_authorized_operations;
      if (topic.name && operations >= 0 && (static_cast<std::uint32_t>(operations) & read_bit) == 0)
        names.insert(topic.name->str());
    }
    return names;
  };
  return admin::send<messages::MetadataResponse, admin::TopicNames>(client, admin::Target::any_broker(),
                                                                    std::move(request), parse);
}

Age age_at(std::int64_t timestamp, WallTime now) {
  if (timestamp < 0) return {Age::State::no_timestamp};
  return {Age::State::known, std::max<std::int64_t>(now.ms - timestamp, 0)};
}

// Age::State::not_read if the batch has no record at or after `from`.
Age first_age(auto reader, Offset from, WallTime now) {
  for (;;) {
    const auto record = reader.next();
    if (!record) return {Age::State::failed};
    if (!*record) return {};
    if ((*record)->offset >= from) return age_at((*record)->timestamp, now);
  }
}

// Sets the age, or moves the query past the batches.
void scan_batches(ByteView batches, WallTime now, AgeQuery& query) {
  records::BatchScanner scanner(batches);
  Age& age = *query.age;
  while (age.state == Age::State::not_read) {
    const auto raw = scanner.next();
    if (!raw) return;
    if (!FetchedBatch::is_well_formed(*raw)) {
      age = {Age::State::failed};
      return;
    }
    const FetchedBatch batch(raw->bytes);
    if (batch.is_legacy()) {
      age = first_age(records::LegacyReader(batch.bytes(), batch_limits), query.from, now);
    } else if (!batch.is_control()) {
      age = first_age(records::RecordReader(batch.current(), batch_limits), query.from, now);
    }
    if (age.state != Age::State::not_read) return;
    if (batch.last_offset() >= query.end - 1) {
      age = {Age::State::only_markers};
    } else {
      query.from = std::max(query.from, batch.last_offset() + 1);
    }
  }
}

// A request names a partition once, so further groups that lag on it wait for the next one.
std::map<Partition, AgeQuery*> fill_fetch(Queries& queries, std::int32_t partition_bytes,
                                          messages::FetchRequest& request) {
  std::map<Partition, AgeQuery*> asked;
  for (AgeQuery& query : queries) {
    if (!asked.emplace(query.partition, &query).second) continue;
    auto& wanted = admin::topic_entry(request.topics, query.partition.topic).partitions.emplace_back();
    wanted.partition = query.partition.index;
    wanted.fetch_offset = query.from;
    wanted.partition_max_bytes = partition_bytes;
  }
  return asked;
}

// Returns the bytes of records.
std::int64_t take_fetched(const messages::FetchResponse& response, const std::map<Partition, AgeQuery*>& asked,
                          WallTime now) {
  std::int64_t bytes = 0;
  for (const auto& topic : response.responses) {
    for (const auto& data : topic.partitions) {
      const auto found = asked.find({topic.topic.str(), data.partition_index});
      if (found == asked.end()) continue;
      if (const admin::Status status = admin::status_of(data); !status) {
        const bool is_denied = status.error().is(api::ErrorCode::topic_authorization_failed);
        *found->second->age = {is_denied ? Age::State::denied : Age::State::failed};
      } else if (data.records) {
        bytes += static_cast<std::int64_t>(data.records->size());
        scan_batches(data.records->view(), now, *found->second);
      }
    }
  }
  return bytes;
}

void fail_all(const Queries& queries) {
  for (const AgeQuery& query : queries) *query.age = {Age::State::failed};
}

io::Task<void> read_from_leader(Cluster& cluster, NodeId leader, Queries queries, std::int64_t bytes_left) {
  // A quota or a read from tiered storage must not delay the client's other requests.
  const auto channel = co_await cluster.fetch_channel(leader);
  if (!channel) co_return fail_all(queries);
  const link::CallOptions options{.highest_version = last_fetch_by_name};
  std::int64_t partition_bytes = first_partition_bytes;
  for (int fetches = 0; fetches < fetches_max && !queries.empty() && bytes_left > 0; ++fetches) {
    const std::int64_t response_bytes = std::min(bytes_left, response_bytes_max);
    messages::FetchRequest request;
    request.max_bytes = static_cast<std::int32_t>(response_bytes);
    const auto asked = fill_fetch(queries, static_cast<std::int32_t>(partition_bytes), request);
    const auto response = co_await link::call<messages::FetchResponse>(*channel, std::move(request), options);
    if (!response || response->value.error_code != 0) co_return fail_all(queries);
    const std::int64_t bytes = take_fetched(response->value, asked, cluster.reactor().wall_now());
    bytes_left -= bytes;
    const auto is_open = [](const AgeQuery& query) { return query.age->state == Age::State::not_read; };
    const bool needs_more = std::ranges::any_of(asked, [&](const auto& entry) { return is_open(*entry.second); });
    if (needs_more && bytes < response_bytes / 2)
      partition_bytes = std::min(partition_bytes * partition_bytes_growth, response_bytes_max);
    std::erase_if(queries, [&](const AgeQuery& query) { return !is_open(query); });
  }
}

io::Task<io::Done> read_from_leaders(admin::Client client, const admin::Metadata& metadata, Queries queries,
                                     AgeBudget budget) {
  admin::TopicNames topics;
  for (const AgeQuery& query : queries) topics.insert(query.partition.topic);
  const auto unreadable = co_await unreadable_topics(client, topics);
  std::map<NodeId, Queries> by_leader;
  std::size_t taken = 0;
  for (const AgeQuery& query : queries) {
    const admin::Result<NodeId> leader = metadata.leader(query.partition);
    if (unreadable && unreadable->contains(query.partition.topic)) {
      *query.age = {Age::State::denied};
    } else if (!leader) {
      *query.age = {Age::State::failed};
    } else if (++taken <= budget.partitions) {
      by_leader[*leader].push_back(query);
    }
  }
  io::TaskGroup running(client.cluster->reactor().ready());
  for (auto& [leader, led] : by_leader)
    running.spawn(read_from_leader(*client.cluster, leader, std::move(led), budget.bytes / std::ssize(by_leader)));
  co_await running.drained();
  co_return {};
}

}  // namespace

io::Task<void> read_ages(admin::Client client, const admin::Metadata& metadata, Queries queries, AgeBudget budget) {
  if (queries.empty()) co_return;
  io::Done done;
  admin::TimedCalls calls(client.cluster->reactor());
  calls.add(read_from_leaders(client, metadata, std::move(queries), budget), done);
  co_await calls.wait(budget.time);
}

}  // namespace highwater::client::lag
