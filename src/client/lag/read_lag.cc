#include "client/lag/read_lag.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "client/admin/committed_offsets.h"
#include "client/admin/offsets.h"
#include "client/admin/share_groups.h"
#include "client/admin/streams_groups.h"
#include "client/consumer/list_offsets.h"
#include "common/foundation/base/text.h"

namespace highwater::client::lag {
namespace {

using Depth = LagOptions::Depth;

constexpr std::size_t concurrent_groups = 32;

struct Reading {
  std::string id;
  std::string type;  // in lower case; empty while unknown
  GroupLag lag;
  admin::TopicNames topics;
  std::optional<admin::Error> error;
};

// Whether the coordinator has no such group of the type that was asked for.
bool is_absent(const admin::Error& error) {
  return error.is(api::ErrorCode::group_id_not_found) || error.is(api::ErrorCode::unsupported_version) ||
         error.is_unsupported();
}

// False without a description.
bool take_description(const auto& described, const auto& partitions_of, GroupLag& lag) {
  if (!described) {
    if (!is_absent(described.error())) lag.members_error = described.error();
    return false;
  }
  lag.state = described->state;
  lag.members.clear();
  for (const auto& member : described->members) {
    lag.members.push_back({member.id, member.client_id, member.host});
    if constexpr (requires { member.instance_id; }) lag.members.back().instance_id = member.instance_id;
  }
  name_members(lag.members);
  for (std::size_t i = 0; i < lag.members.size(); ++i)
    for (const Partition& partition : partitions_of(described->members[i]))
      lag.partitions[partition].owners.push_back(lag.members[i]);
  std::ranges::sort(lag.members, {}, &Owner::name);
  return true;
}

constexpr auto assignment_of = [](const auto& member) -> const admin::Partitions& { return member.assignment; };

io::Task<void> describe_consumer_groups(admin::Client client, std::vector<Reading>& readings) {
  std::set<std::string> ids;
  for (const Reading& reading : readings)
    if (reading.type != "share" && reading.type != "streams" && reading.lag.state != "Empty") ids.insert(reading.id);
  const auto described = co_await admin::describe_groups(client, std::move(ids));
  for (Reading& reading : readings) {
    const auto found = described.find(reading.id);
    if (found == described.end() || !take_description(found->second, assignment_of, reading.lag)) continue;
    const admin::GroupDescription& group = *found->second;
    reading.lag.kind = group.protocol.empty() ? GroupKind::self_assigned : GroupKind::subscribed;
    reading.lag.is_rebalancing =
        group.protocol == "consumer" && (group.state.ends_with("Rebalance") || group.state == "Assigning");
    // While a consumer group reconciles, a partition may have no owner.
    for (const admin::MemberDescription& member : group.members)
      for (const Partition& partition : member.target) reading.topics.insert(partition.topic);
    if (group.state != "Dead") reading.type = "consumer";
  }
}

io::Task<void> describe_streams(admin::Client client, Reading& reading) {
  const auto described = co_await admin::describe_streams_group(client, reading.id);
  const auto inputs_of = [&](const auto& member) { return described->input_partitions(member.assignment.active); };
  if (!take_description(described, inputs_of, reading.lag)) co_return;
  reading.type = "streams";
  reading.lag.kind = GroupKind::subscribed;
  for (const admin::Subtopology& part : described->subtopologies) {
    reading.topics.insert(part.sources.begin(), part.sources.end());
    reading.topics.insert(part.repartition_sources.begin(), part.repartition_sources.end());
  }
}

io::Task<void> read_other_group(admin::Client client, Reading& reading) {
  if (reading.type != "share") co_await describe_streams(client, reading);
  if (reading.type == "streams") co_return;
  const auto described = co_await admin::describe_share_group(client, reading.id);
  if (take_description(described, assignment_of, reading.lag)) reading.type = "share";
  if (reading.type != "share") co_return;
  reading.lag.kind = GroupKind::share;
  const auto offsets = co_await admin::list_share_group_offsets(client, reading.id);
  if (!offsets) {
    reading.error = offsets.error();
    co_return;
  }
  for (const auto& [name, offset] : *offsets) {
    PartitionLag& partition = reading.lag.partitions[name];
    partition.is_stored = true;
    partition.offset = offset.start;
    partition.share_lag = offset.lag;
  }
}

io::Task<void> read_other_groups(admin::Client client, std::vector<Reading>& readings) {
  io::TaskGroup running(client.cluster->reactor().ready());
  for (Reading& reading : readings) {
    const bool may_be_other = reading.type.empty() && !reading.lag.members_error && reading.lag.state != "Empty";
    if (may_be_other || reading.type == "share" || reading.type == "streams")
      running.spawn(read_other_group(client, reading));
    if (running.size() == concurrent_groups) co_await running.drained();
  }
  co_await running.drained();
}

io::Task<void> read_commits(admin::Client client, std::vector<Reading>& readings) {
  std::set<std::string> ids;
  for (Reading& reading : readings) {
    // A coordinator that has not answered in the time of one call is not given that time again.
    if (const auto& error = reading.lag.members_error; error && !error->from_broker()) reading.error = error;
    if (reading.type != "share" && !reading.error) ids.insert(reading.id);
  }
  const auto commits = co_await admin::list_committed_offsets(client, std::move(ids));
  for (Reading& reading : readings) {
    const auto found = commits.find(reading.id);
    if (found == commits.end()) continue;
    if (!found->second) {
      reading.error = found->second.error();
      continue;
    }
    for (const auto& [name, committed] : *found->second) {
      reading.lag.partitions[name].is_stored = true;
      reading.lag.partitions[name].offset = committed.offset;
    }
  }
}

// A task names the same partition of each source topic, also of one that has fewer partitions.
void drop_absent_inputs(const admin::Metadata& metadata, GroupLag& lag) {
  std::erase_if(lag.partitions, [&](const auto& entry) {
    return !entry.second.exists && !entry.second.is_stored && metadata.topics.at(entry.first.topic).has_value();
  });
}

// Adds the other partitions of each group's topics.
io::Task<admin::Metadata> read_topics(admin::Client client, std::vector<Reading>& readings) {
  admin::TopicNames names;
  for (Reading& reading : readings) {
    for (const auto& [name, partition] : reading.lag.partitions) reading.topics.insert(name.topic);
    names.insert(reading.topics.begin(), reading.topics.end());
  }
  if (names.empty()) co_return {};
  auto metadata = co_await admin::fetch_metadata(client, std::move(names));
  for (Reading& reading : readings) {
    for (const std::string& name : reading.topics) {
      if (!metadata) {
        reading.error = metadata.error();
      } else if (const auto& topic = metadata->topics.at(name)) {
        for (const auto& partition : topic->partitions) reading.lag.partitions[{name, partition.index}].exists = true;
      }
    }
    if (metadata && reading.type == "streams") drop_absent_inputs(*metadata, reading.lag);
  }
  co_return std::move(metadata).value_or(admin::Metadata());
}

using LogOffsets = admin::Results<Partition, Offset>;

io::Task<void> read_log_offsets(admin::Client client, admin::Partitions partitions, std::int64_t time,
                                LogOffsets& offsets) {
  offsets = co_await admin::list_offsets(client, std::move(partitions), time, admin::Leaderless::fail);
}

std::optional<Offset> take_log_offset(const admin::Result<Offset>& offset, PartitionLag& partition) {
  if (!offset) partition.log_error = offset.error();
  return offset && *offset >= 0 ? std::optional(*offset) : std::nullopt;
}

// After the commits, so that none appears to be beyond the end.
io::Task<void> read_counts(admin::Client client, std::vector<Reading>& readings) {
  admin::Partitions partitions;
  for (const Reading& reading : readings)
    for (const auto& [name, partition] : reading.lag.partitions) partitions.insert(name);
  LogOffsets starts, ends;
  io::TaskGroup running(client.cluster->reactor().ready());
  running.spawn(read_log_offsets(client, partitions, earliest_timestamp, starts));
  running.spawn(read_log_offsets(client, partitions, latest_timestamp, ends));
  co_await running.drained();
  for (Reading& reading : readings) {
    for (auto& [name, partition] : reading.lag.partitions) {
      partition.start = take_log_offset(starts.at(name), partition);
      partition.end = take_log_offset(ends.at(name), partition);
      count_unread(partition, reading.lag.kind);
    }
  }
}

// The likeliest to be stuck first: in groups with members, without a commit, with the most unread records.
std::vector<AgeQuery> age_queries(std::vector<Reading>& readings) {
  std::multimap<std::tuple<bool, bool, std::int64_t>, AgeQuery> ranked;
  for (Reading& reading : readings)
    for (auto& [name, partition] : reading.lag.partitions)
      if (const std::int64_t unread = partition.unread.value_or(0); unread > 0)
        ranked.emplace(std::tuple(reading.lag.members.empty(), partition.basis == Basis::committed, -unread),
                       AgeQuery{name, partition.first_unread(), partition.end.value_or(0), &partition.age});
  std::vector<AgeQuery> queries;
  queries.reserve(ranked.size());
  for (auto& [rank, query] : ranked) queries.push_back(std::move(query));
  return queries;
}

}  // namespace

io::Task<admin::Results<std::string, GroupLag>> read_lags(admin::Client client, std::vector<admin::ListedGroup> groups,
                                                          LagOptions options) {
  std::vector<Reading> readings;
  for (const admin::ListedGroup& group : groups) {
    const std::string type = lower_case(group.type);
    const bool subscribes = !group.protocol.empty() || type == "streams";
    readings.push_back({group.id,
                        type,
                        {.kind = subscribes ? GroupKind::subscribed : GroupKind::self_assigned, .state = group.state}});
  }
  co_await describe_consumer_groups(client, readings);
  co_await read_other_groups(client, readings);
  co_await read_commits(client, readings);
  client.options.retries = options.leader_retries.value_or(client.options.retries);
  const admin::Metadata metadata = co_await read_topics(client, readings);
  admin::Results<std::string, GroupLag> results;
  for (const Reading& reading : readings)
    if (reading.error) results[reading.id] = std::unexpected(*reading.error);
  std::erase_if(readings, [](const Reading& reading) { return reading.error.has_value(); });
  if (options.depth != Depth::positions) co_await read_counts(client, readings);
  if (options.depth == Depth::ages) co_await read_ages(client, metadata, age_queries(readings), options.ages);
  for (Reading& reading : readings) results[reading.id] = std::move(reading.lag);
  co_return results;
}

}  // namespace highwater::client::lag
