#include "cli/kafka/transactions/hanging.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "toolkit/framework/console.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::size_t partitions_a_question = 500;

// The refusal of one step, told as what it was about.
std::unexpected<Refusal> failed_to(const std::string& what, Refusal refusal) {
  refusal.text = fmt::format("Failed to {}: {}", what, refusal.text);
  return std::unexpected(std::move(refusal));
}

Outcome<PartitionNames> partitions_to_search(Session& session, const HangingSearch& search) {
  if (search.topic && search.partition) return PartitionNames{{*search.topic, *search.partition}};
  const std::string_view call = search.topic ? "describeTopics" : "listTopics";
  const auto topics = search.topic ? std::optional(admin::TopicNames{*search.topic}) : std::nullopt;
  const auto metadata = session.call(call, admin::fetch_metadata(session.admin(), topics));
  if (!metadata) return failed_to(search.topic ? "describe 1 topics" : "list topics", metadata.error());
  PartitionNames partitions;
  for (const auto& [name, topic] : metadata->topics) {
    if (!topic) return failed_to("describe 1 topics", session.refusal(topic.error(), call));
    for (const admin::PartitionDescription& one : topic->partitions) {
      if (!search.broker && one.leader == no_node) {
        write_log(Weight::warning, fmt::format("Skipping {}-{}, which has no leader", name, one.index), "highwater");
      } else if (!search.broker || holds(one.replicas, *search.broker)) {
        partitions.insert({name, one.index});
      }
    }
  }
  return partitions;
}

// Those that are open for too long.
Outcome<std::vector<HangingTransaction>> find_candidates(Session& session, const HangingSearch& search,
                                                         const PartitionNames& partitions) {
  std::vector<HangingTransaction> candidates;
  const std::int64_t now = session.reactor().wall_now().ms;
  for (auto at = partitions.begin(); at != partitions.end();) {
    PartitionNames some;
    while (at != partitions.end() && some.size() < partitions_a_question) some.insert(*at++);
    const Outcome<ActiveProducers> found = describe_producers(session, some, search.broker);
    if (!found)
      return failed_to(fmt::format("describe producers for {} partitions on broker {}", some.size(),
                                   search.broker ? fmt::format("Optional[{}]", *search.broker) : "Optional.empty"),
                       found.error());
    for (const auto& [partition, producers] : *found)
      for (const ActiveProducer& producer : producers)
        if (producer.transaction_start >= 0 && now - producer.last_timestamp > search.longest_ms)
          candidates.push_back({partition, producer});
  }
  return candidates;
}

}  // namespace

Outcome<std::vector<HangingTransaction>> find_hanging(Session& session, const HangingSearch& search) {
  const Outcome<PartitionNames> partitions = partitions_to_search(session, search);
  if (!partitions) return std::unexpected(partitions.error());
  Outcome<std::vector<HangingTransaction>> candidates = find_candidates(session, search, *partitions);
  if (!candidates || candidates->empty()) return candidates;

  std::set<ProducerId> producers;
  for (const HangingTransaction& one : *candidates) producers.insert(one.producer.id);
  const auto listed = list_transactions(
      session, {.longer_than_ms = {}, .id_pattern = {}, .producers = {producers.begin(), producers.end()}});
  if (!listed) return failed_to(fmt::format("list transactions for {} producers", producers.size()), listed.error());
  std::map<ProducerId, PartitionNames> known;  // what coordinators will end themselves
  for (const ListedTransaction& one : *listed) {
    const Outcome<TransactionDescription> description = describe_transaction(session, one.id);
    if (description) {
      known[one.producer] = description->partitions;
    } else if (description.error().code != api::ErrorCode::transactional_id_not_found) {
      return failed_to(fmt::format("describe {} transactions", listed->size()), description.error());
    }
  }
  std::erase_if(*candidates,
                [&known](const HangingTransaction& one) { return known[one.producer.id].contains(one.partition); });
  return candidates;
}

}  // namespace highwater::tools
