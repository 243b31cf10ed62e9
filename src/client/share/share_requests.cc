// The requests of a share consumer to the leaders of its partitions: one task per leader, while there is work.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/share/share_consumer.h"

namespace highwater::client {
namespace {

// Naming a partition in a fetch adds it to the session, and a renewal must not wait for records (KIP-1222).
bool fits_into_fetch(const SessionAcknowledgements& acknowledgements, const SharePartitions& wanted) {
  return !wanted.empty() && std::ranges::all_of(acknowledgements, [&wanted](const auto& entry) {
    return wanted.contains(entry.first) && !entry.second.has(AcknowledgeType::renew);
  });
}

ClientResult<void> acknowledgement_result(const ClientResult<SessionResponse>& response,
                                          const SharePartition& partition) {
  if (!response) return std::unexpected(response.error());
  const auto code = response->acknowledged.find(partition);
  if (code == response->acknowledged.end()) return std::unexpected(ClientError::of(link::LinkError::malformed));
  if (code->second != api::ErrorCode::none) return std::unexpected(ClientError::of(code->second));
  return {};
}

}  // namespace

void ShareConsumer::request_fetches() {
  std::erase_if(leaders_, [](const auto& entry) {
    return entry.second->session.is_lost() && !entry.second->is_busy && entry.second->commits.empty();
  });
  auto by_leader = member_->partitions_by_leader();
  if (fetches_in_turns_ && !by_leader.empty()) {
    const auto is_asked = [](const auto& entry) { return entry.second->is_fetching || !entry.second->wanted.empty(); };
    if (std::ranges::any_of(leaders_, is_asked)) return;
    const auto next = by_leader.upper_bound(last_fetched_);
    const NodeId chosen = (next == by_leader.end() ? by_leader.begin() : next)->first;
    std::erase_if(by_leader, [chosen](const auto& entry) { return entry.first != chosen; });
    last_fetched_ = chosen;
  }
  for (auto& [node, partitions] : by_leader) {
    std::shared_ptr<Leader>& leader = leaders_[node];
    if (leader == nullptr) leader = std::make_shared<Leader>(Leader{{*cluster_, options_, member_->id(), node}});
    if (!leader->is_fetching && !leader->session.is_lost()) leader->wanted = std::move(partitions);
  }
}

void ShareConsumer::start_requests() {
  for (const auto& [node, leader] : leaders_)
    if (!leader->is_busy && (is_closing_ || !leader->commits.empty() || !leader->wanted.empty()))
      tasks_.spawn(serve(leader));
}

io::Task<void> ShareConsumer::serve(std::shared_ptr<Leader> leader) {
  leader->is_busy = true;
  while (!leader->commits.empty() || !leader->wanted.empty()) {
    const bool succeeded = co_await send_next(leader);
    changed_.notify();
    if (!succeeded) co_await cluster_->reactor().sleep_until(now() + options_.backoff);
    leader->is_fetching = false;
  }
  if (is_closing_) co_await leader->session.close();
  leader->is_busy = false;
  changed_.notify();
}

ShareConsumer::Commits ShareConsumer::take_commits(Leader& leader, SessionAcknowledgements& acknowledgements) {
  Commits commits;
  for (; !leader.commits.empty(); leader.commits.pop_front()) {
    const Commit& commit = *leader.commits.front();
    Acknowledgements& merged = acknowledgements[commit.fetch.partition];
    if (merged.overlaps(commit.acknowledgements)) break;
    merged.add(commit.acknowledgements);
    commits.push_back(leader.commits.front());
  }
  return commits;
}

io::Task<bool> ShareConsumer::send_next(std::shared_ptr<Leader> leader) {
  SessionAcknowledgements acknowledgements;
  const Commits commits = take_commits(*leader, acknowledgements);
  const bool is_fetch = leader->commits.empty() && fits_into_fetch(acknowledgements, leader->wanted);
  const SharePartitions wanted = is_fetch ? std::exchange(leader->wanted, {}) : SharePartitions();
  leader->is_fetching = is_fetch;
  auto request = is_fetch ? leader->session.fetch(wanted, std::move(acknowledgements))
                          : leader->session.acknowledge(std::move(acknowledgements));
  ClientResult<SessionResponse> response = co_await std::move(request);
  for (const std::shared_ptr<Commit>& commit : commits)
    finish_commit(leader, *commit, acknowledgement_result(response, commit->fetch.partition));
  if (!response) {
    leader->wanted.clear();
    if (is_fetch) report_fetch_error(response.error(), fmt::format("Fetching for share group '{}'", options_.group));
    co_return !is_fetch;
  }
  if (response->lock_timeout_ms > 0) lock_timeout_ = Duration::from_ms(response->lock_timeout_ms);
  if (is_fetch) transient_error_.reset();
  for (const auto& [partition, code] : response->fetch_errors)
    report_fetch_error(ClientError::of(code),
                       fmt::format("Fetching from {}-{}", wanted.at(partition), partition.index));
  for (Acquisition& acquisition : response->acquisitions) buffer(leader, std::move(acquisition));
  co_return response->fetch_errors.empty();
}

void ShareConsumer::finish_commit(const std::shared_ptr<Leader>& leader, Commit& commit, ClientResult<void> result) {
  if (!commit.renewals.empty()) {
    --renewing_;
    if (result) buffer(leader, {commit.fetch, std::move(commit.renewals)});
  }
  if (on_acknowledged_)
    on_acknowledged_({{commit.fetch.source->topic, commit.fetch.source->partition},
                      commit.acknowledgements,
                      result,
                      commit.fetch.leader.node});
  commit.result = std::move(result);
}

void ShareConsumer::report_fetch_error(const ClientError& error, std::string attempted) {
  if (member_ == nullptr) return;
  member_->refresh_metadata();
  const bool passes = is_retriable(classify(api::ApiKey::share_fetch, error));
  (passes ? transient_error_ : error_) = ConsumerError::of(error, std::move(attempted));
}

}  // namespace highwater::client
