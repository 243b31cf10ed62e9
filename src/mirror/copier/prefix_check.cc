#include "mirror/copier/prefix_check.h"

#include <utility>

#include "client/internal/loop.h"
#include "mirror/copier/log_comparison.h"

namespace highwater::mirror {
namespace {

using Prefixes = Result<std::vector<PartitionPrefix>>;

constexpr int prefix_attempts = 3;  // a change of leader fails one
constexpr Duration prefix_retry_delay = Duration::from_ms(100);

io::Task<Result<void>> list_evidence(client::Cluster& cluster, std::string topic, std::int64_t timestamp,
                                     client::Isolation isolation, std::vector<PrefixEvidence>& all,
                                     Offset PrefixEvidence::* field) {
  client::GroupPartitions names;
  for (std::int32_t index = 0; std::cmp_less(index, all.size()); ++index) names.insert({topic, index});
  const client::ListedOffsets listed = co_await client::list_offsets(cluster, std::move(names), timestamp, isolation);
  for (const auto& [name, offset] : listed) {
    if (!offset) co_return failure(kafka::failed(offset.error(), "Listing the offsets of " + name.text()).text);
    all.at(static_cast<std::size_t>(name.index)).*field = *offset;
  }
  co_return Result<void>();
}

io::Task<Result<PartitionPrefix>> find_partition_prefix(LogPair logs, PrefixEvidence evidence) {
  PrefixSearch search(evidence);
  while (search.next()) {
    const auto compared = co_await compare_logs(logs, *search.next());
    if (!compared) co_return std::unexpected(compared.error());
    search.on_compared(*compared);
  }
  PartitionPrefix found{search.result(), evidence.copy_end, evidence.copy_stable_end < evidence.copy_end};
  if (!found.prefix.end || found.has_own_records || !found.has_tail()) co_return found;
  const Result<bool> has_records = co_await copy_has_records(logs, *found.prefix.end, evidence.copy_end);
  if (!has_records) co_return std::unexpected(has_records.error());
  found.has_own_records = *has_records;
  co_return found;
}

io::Task<Prefixes> find_topic_prefix(client::Cluster& source, client::Cluster& target, std::string topic,
                                     PrefixQuery query) {
  using enum client::Isolation;
  struct Lookup {
    client::Cluster* cluster;
    std::int64_t timestamp;
    client::Isolation isolation;
    Offset PrefixEvidence::* field;
  };
  const std::vector<std::string> topics{topic};
  for (client::Cluster* const cluster : {&source, &target}) {
    const auto refreshed = co_await cluster->refresh_existing(topics);
    if (!refreshed) co_return failure(kafka::failed(refreshed.error(), "Fetching the metadata of topic " + topic).text);
  }
  std::vector<PrefixEvidence> all(static_cast<std::size_t>(query.partitions));
  const Lookup lookups[] = {{&target, client::earliest_timestamp, read_uncommitted, &PrefixEvidence::copy_start},
                            {&target, client::latest_timestamp, read_committed, &PrefixEvidence::copy_stable_end},
                            {&target, client::latest_timestamp, read_uncommitted, &PrefixEvidence::copy_end},
                            {&source, client::earliest_timestamp, read_uncommitted, &PrefixEvidence::source_start},
                            {&source, client::latest_timestamp, read_committed, &PrefixEvidence::source_stable_end}};
  for (const Lookup& one : lookups) {
    const Result<void> listed =
        co_await list_evidence(*one.cluster, topic, one.timestamp, one.isolation, all, one.field);
    if (!listed) co_return std::unexpected(listed.error());
  }
  if (query.recorded_ends) query.recorded_ends->resize(all.size());
  std::vector<PartitionPrefix> prefixes;
  for (std::size_t i = 0; i < all.size(); ++i) {
    all[i].is_compacted = query.is_compacted;
    if (query.recorded_ends) all[i].recorded_end = (*query.recorded_ends)[i];
    if (query.whole.contains(static_cast<std::int32_t>(i))) {
      // As if the source ended there.
      all[i].source_start = all[i].source_stable_end = all[i].copy_start;
      all[i].recorded_end.reset();
    }
    const LogPair logs{&source, &target, {topic, static_cast<std::int32_t>(i)}};
    const auto found = co_await find_partition_prefix(logs, all[i]);
    if (!found) co_return std::unexpected(found.error());
    prefixes.push_back(*found);
  }
  co_return prefixes;
}

}  // namespace

io::Task<TopicPrefixes> find_prefixes(client::Cluster& source, client::Cluster& target, PrefixQueries queries) {
  TopicPrefixes results;
  for (int attempt = 0; attempt < prefix_attempts && !queries.empty(); ++attempt) {
    if (attempt > 0) co_await source.reactor().sleep_until(source.reactor().now() + prefix_retry_delay);
    for (const auto& [topic, query] : queries) {
      Prefixes found = co_await find_topic_prefix(source, target, topic, query);
      results[topic] = std::move(found);
    }
    std::erase_if(queries, [&](const auto& entry) { return results.at(entry.first).has_value(); });
  }
  co_return results;
}

}  // namespace highwater::mirror
