#include "client/health/open_transactions.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <span>
#include <utility>

#include "client/admin/probes.h"
#include "client/admin/timed_calls.h"
#include "client/admin/topics.h"
#include "client/admin/transactions.h"
#include "client/health/observation.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"

namespace highwater::client::health {
namespace {

constexpr std::size_t described_transactions_max = 200;
constexpr std::size_t searched_partitions_max = 50;

using Transactions = std::vector<OpenTransaction>;

admin::TransactionFilter open_filter() { return {.states = {"Ongoing", "PrepareCommit", "PrepareAbort"}}; }

class TransactionSearch {
 public:
  TransactionSearch(admin::Client client, Duration age_min) : client_(client), age_min_(age_min) {}

  io::Task<admin::Result<Transactions>> run_at(const ByLeader& led) {
    for (const auto& [leader, partitions] : led) HW_CO_TRY(co_await find_blocked(leader, partitions));
    if (blocked_.empty()) co_return Transactions();
    HW_CO_TRY(co_await ask_coordinators());
    HW_CO_TRY(co_await ask_leaders());
    std::ranges::sort(found_, std::greater(), &OpenTransaction::age_ms);
    co_return std::move(found_);
  }

  io::Task<admin::Result<Transactions>> run(const admin::Partitions& partitions) {
    if (partitions.empty()) co_return Transactions();
    admin::TopicNames topics;
    for (const admin::Partition& partition : partitions) topics.insert(partition.topic);
    HW_CO_ASSIGN(const auto metadata, co_await admin::fetch_metadata(client_, topics));
    ByLeader led;
    for (const admin::Partition& partition : partitions)
      if (const auto leader = metadata.leader(partition)) led[*leader].push_back(partition);
    auto found = co_await run_at(led);
    co_return found;
  }

 private:
  using Holders = std::map<admin::Partition, admin::ActiveProducer>;

  std::int64_t age_of(std::int64_t timestamp) const {
    return client_.cluster->reactor().wall_now().ms - std::max<std::int64_t>(timestamp, 0);
  }

  // The high watermarks are read first, so that new records never look like withheld ones.
  io::Task<admin::Status> find_blocked(NodeId leader, std::span<const admin::Partition> partitions) {
    while (!partitions.empty()) {
      const auto batch = partitions.first(std::min(partitions.size(), partitions_per_probe));
      partitions = partitions.subspan(batch.size());
      HW_CO_ASSIGN(const auto ends, co_await admin::probe_ends(client_, leader, batch, admin::EndKind::high_watermark));
      HW_CO_ASSIGN(const auto stable, co_await admin::probe_ends(client_, leader, batch, admin::EndKind::last_stable));
      for (const auto& [partition, offset] : stable)
        if (const auto end = ends.find(partition); end != ends.end() && offset < end->second)
          blocked_[partition] = {partition, offset, end->second};
    }
    co_return admin::Status();
  }

  // The coordinators apply the minimum age, because our clock may differ.
  io::Task<admin::Status> ask_coordinators() {
    admin::TransactionFilter filter = open_filter();
    filter.longer_than_ms = age_min_.ms();
    HW_CO_ASSIGN(auto listed, co_await admin::list_transactions(client_, filter));
    listed.resize(std::min(listed.size(), described_transactions_max));
    io::TaskGroup running(client_.cluster->reactor().ready());
    for (const admin::ListedTransaction& one : listed) running.spawn(add_transaction(one.id));
    co_await running.drained();
    co_return admin::Status();
  }

  io::Task<void> add_transaction(const std::string& id) {
    const auto described = co_await admin::describe_transaction(client_, id);
    if (!described) co_return;
    OpenTransaction open{.id = id,
                         .producer = described->producer,
                         .age_ms = std::max(age_of(described->started_ms), age_min_.ms()),
                         .is_ending = described->state != "Ongoing"};
    for (const admin::Partition& partition : described->partitions)
      if (blocked_.contains(partition)) open.partitions.push_back(blocked_.at(partition));
    if (!open.partitions.empty()) found_.push_back(std::move(open));
  }

  // The blocked partitions that no transaction explains yet, and of these the most affected.
  admin::Partitions unexplained() const {
    auto left = blocked_;
    for (const OpenTransaction& open : found_)
      for (const BlockedPartition& one : open.partitions) left.erase(one.partition);
    std::multimap<Offset, admin::Partition> by_lag;
    for (const auto& [partition, one] : left) by_lag.emplace(one.last_stable - one.high_watermark, partition);
    admin::Partitions partitions;
    for (const auto& [lag, partition] : by_lag)
      if (partitions.size() < searched_partitions_max) partitions.insert(partition);
    return partitions;
  }

  // Needs READ on the topics; the others are left out.
  io::Task<Holders> find_idle_holders(admin::Partitions partitions) {
    const auto described = co_await admin::describe_producers(client_, std::move(partitions), std::nullopt);
    Holders holders;
    for (const auto& [partition, producers] : described) {
      if (!producers) continue;
      for (const admin::ActiveProducer& one : *producers)
        if (one.transaction_start >= 0 && one.transaction_start <= blocked_.at(partition).last_stable &&
            age_of(one.last_timestamp) >= age_min_.ms())
          holders[partition] = one;
    }
    co_return holders;
  }

  // Finds hanging transactions (KIP-664). The leaders are asked twice, since one may end between the requests.
  io::Task<admin::Status> ask_leaders() {
    const Holders holders = co_await find_idle_holders(unexplained());
    if (holders.empty()) co_return admin::Status();
    admin::TransactionFilter filter = open_filter();
    for (const auto& [partition, producer] : holders) filter.producers.push_back(producer.id);
    HW_CO_ASSIGN(const auto listed, co_await admin::list_transactions(client_, filter));
    admin::Partitions unknown;
    for (const auto& [partition, producer] : holders)
      if (std::ranges::count(listed, producer.id, &admin::ListedTransaction::producer) == 0) unknown.insert(partition);
    const Holders confirmed = co_await find_idle_holders(std::move(unknown));
    for (const auto& [partition, producer] : confirmed)
      found_.push_back({.producer = producer.id,
                        .age_ms = age_of(producer.last_timestamp),
                        .first_offset = producer.transaction_start,
                        .partitions = {blocked_.at(partition)}});
    co_return admin::Status();
  }

  admin::Client client_;
  Duration age_min_;
  std::map<admin::Partition, BlockedPartition> blocked_;
  Transactions found_;
};

}  // namespace

io::Task<admin::Result<Transactions>> find_open_transactions_at(admin::Client client, ByLeader led, Duration age_min,
                                                                Duration timeout) {
  TransactionSearch search(client, age_min);
  admin::Result<Transactions> found = no_response();
  admin::TimedCalls calls(client.cluster->reactor());
  calls.add(search.run_at(led), found);
  co_await calls.wait(timeout);
  co_return found;
}

io::Task<admin::Result<Transactions>> find_open_transactions(admin::Client client, admin::Partitions partitions,
                                                             Duration age_min) {
  client.listener = nullptr;
  TransactionSearch search(client, age_min);
  admin::Result<Transactions> found = no_response();
  admin::TimedCalls calls(client.cluster->reactor());
  calls.add(search.run(partitions), found);
  co_await calls.wait(Duration::from_seconds(5));
  co_return found;
}

std::string describe(const OpenTransaction& transaction) {
  const BlockedPartition& first = transaction.partitions.front();
  std::string text = transaction.id.empty() ? fmt::format("producer {}, idle", transaction.producer)
                                            : fmt::format("'{}'", transaction.id);
  text += fmt::format(" for {} s, at {} from offset {} ({} behind)", transaction.age_ms / 1000, first.partition.text(),
                      first.last_stable, first.high_watermark - first.last_stable);
  if (transaction.partitions.size() > 1) text += fmt::format(" and {} more", transaction.partitions.size() - 1);
  return printable(text);
}

Json to_json(const OpenTransaction& transaction) {
  Json json = Json::object({{"transactional_id", transaction.id.empty() ? Json() : Json(transaction.id)},
                            {"producer_id", transaction.producer},
                            {"age_ms", transaction.age_ms}});
  Json& partitions = json.add("partitions", Json::array());
  for (const BlockedPartition& one : transaction.partitions)
    partitions.push(Json::object({{"topic", one.partition.topic},
                                  {"partition", one.partition.index},
                                  {"last_stable_offset", one.last_stable},
                                  {"high_watermark", one.high_watermark}}));
  return json;
}

}  // namespace highwater::client::health
