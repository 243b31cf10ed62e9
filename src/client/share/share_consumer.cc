#include "client/share/share_consumer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace highwater::client {
namespace {

std::unexpected<ConsumerError> share_misuse(std::string text) {
  return std::unexpected(ConsumerError::usage(std::move(text)));
}

}  // namespace

ShareConsumer::ShareConsumer(Cluster& cluster, ShareOptions options)
    : cluster_(&cluster), options_(std::move(options)), changed_(cluster.reactor()), tasks_(cluster.reactor().ready()) {
  if (!options_.allow_auto_create) cluster.set_auto_create(ClusterOptions::Creation::forbidden);
}

void ShareConsumer::subscribe(std::vector<std::string> topics) {
  std::ranges::sort(topics);
  topics.erase(std::ranges::unique(topics).begin(), topics.end());
  if (member_ != nullptr) return member_->subscribe(std::move(topics));
  member_ = std::make_unique<ShareMember>(*cluster_, options_, changed_, std::move(topics));
}

void ShareConsumer::limit_acquisition(std::int32_t records) {
  constexpr std::int32_t turn_ms = 100;  // a broker without records delays the others by this
  options_.acquire = AcquireMode::record_limit;
  options_.poll_records_max = std::clamp(records, 1, options_.poll_records_max);
  options_.wait_ms_max = std::min(options_.wait_ms_max, turn_ms);
  fetches_in_turns_ = true;
}

void ShareConsumer::wakeup() {
  is_woken_ = true;
  changed_.notify();
}

std::optional<ConsumerError> ShareConsumer::transient_error() const {
  return member_ != nullptr && member_->transient_error() ? member_->transient_error() : transient_error_;
}

std::optional<AcknowledgeType> ShareConsumer::implied_type() const {
  if (options_.acknowledgement == AcknowledgementMode::implicit) return AcknowledgeType::accept;
  return std::nullopt;
}

io::Task<ConsumerResult<std::size_t>> ShareConsumer::poll(ShareSink& sink, Instant deadline) {
  if (member_ == nullptr) co_return share_misuse("The share consumer is not subscribed to any topic");
  if (!implied_type())
    for (const auto& [partition, deliveries] : delivered_)
      for (const auto& [offset, delivery] : deliveries)
        if (!delivery.type)
          co_return share_misuse(
              fmt::format("Acknowledge every record before the next poll; offset {} of {} is not acknowledged", offset,
                          partition.text()));
  member_->expect_poll_by(Instant::never());
  ConsumerResult<std::size_t> count = 0;
  for (;;) {
    queue_commits(implied_type());
    count = drain(sink);
    if (!count || *count > 0) break;
    if (!delivered_.empty()) continue;  // only gaps
    if (buffered_.empty() && renewing_ == 0) request_fetches();
    start_requests();
    if (std::exchange(is_woken_, false) || now() >= deadline) break;
    co_await changed_.wait(deadline);
  }
  if (count && *count > 0)
    for (const auto& [node, leader] : leaders_) leader->wanted.clear();
  start_requests();
  member_->expect_poll_by(now() + options_.poll_interval_max);
  co_return count;
}

ConsumerResult<std::size_t> ShareConsumer::drain(ShareSink& sink) {
  if (!error_) error_ = member_->take_error();
  std::size_t count = 0;
  while (!error_ && !buffered_.empty()) {
    const Buffered& buffered = buffered_.front();
    // The broker has released the records of a lost session.
    if (!buffered.origin->leader->session.is_lost()) {
      sink.begin(*buffered.origin->fetch.source);
      for (; !error_ && buffered.records->front() != nullptr; buffered.records->pop())
        if (!deliver(buffered, *buffered.records->front(), sink, count)) return count;
    }
    if (!error_) buffered_.pop_front();
  }
  // An error waits until the records before it are delivered.
  if (error_ && count == 0) return std::unexpected(*std::exchange(error_, std::nullopt));
  return count;
}

bool ShareConsumer::deliver(const Buffered& buffered, const AcquiredItem& item, ShareSink& sink, std::size_t& count) {
  const FetchedBatches& source = *buffered.origin->fetch.source;
  const GroupPartition partition{source.topic, source.partition};
  // A former and a new leader may both have handed out the offset.
  const auto known = delivered_.find(partition);
  if (known != delivered_.end() && known->second.contains(item.range.first)) return false;
  Delivery delivery{.origin = buffered.origin, .range = item.range};
  if (item.record) {
    if (std::cmp_equal(count, options_.poll_records_max)) return false;
    const SharedFetch& fetch = buffered.origin->fetch;
    if (!sink.accept(source, *item.record, {item.range.delivery_count, fetch.requested, fetch.leader})) return false;
    ++count;
  } else if (item.kind == AcquiredItem::Kind::gap) {
    delivery.type = AcknowledgeType::gap;
  } else {
    delivery.type = AcknowledgeType::release;
    error_ = {.kind = ConsumerError::Kind::corrupt,
              .text = fmt::format("Offsets {} to {} of {} are in a corrupt record batch, and were released",
                                  item.range.first, item.range.last, partition.text()),
              .cause = ClientError::of(api::ErrorCode::corrupt_message)};
  }
  delivered_[partition].emplace(item.range.first, std::move(delivery));
  return true;
}

void ShareConsumer::buffer(const std::shared_ptr<Leader>& leader, Acquisition acquisition) {
  using Checksums = AcquiredRecords::Checksums;
  buffered_.push_back({std::make_shared<const Origin>(Origin{leader, acquisition.fetch}),
                       std::make_unique<AcquiredRecords>(acquisition.fetch.source, std::move(acquisition.ranges),
                                                         options_.check_crcs ? Checksums::verify : Checksums::trust,
                                                         acquisition.tail, shelf_)});
}

ConsumerResult<void> ShareConsumer::acknowledge(const GroupPartition& partition, Offset offset, AcknowledgeType type) {
  if (implied_type()) return share_misuse("acknowledge() needs share.acknowledgement.mode=explicit");
  if (const auto deliveries = delivered_.find(partition); deliveries != delivered_.end()) {
    const auto found = deliveries->second.find(offset);
    if (found != deliveries->second.end() && found->second.type != AcknowledgeType::gap) {
      found->second.type = type;
      return {};
    }
  }
  return share_misuse(
      fmt::format("Offset {} of {} is not from the last poll, or its acknowledgement is already committed", offset,
                  partition.text()));
}

ShareConsumer::Commits ShareConsumer::queue_commits(std::optional<AcknowledgeType> otherwise) {
  Commits commits;
  std::vector<std::shared_ptr<const Origin>> origins;  // of the commits
  std::map<const Origin*, Commit*> by_origin;
  for (auto& [partition, deliveries] : delivered_) {
    std::erase_if(deliveries, [&](const auto& entry) {
      const Delivery& delivery = entry.second;
      const std::optional<AcknowledgeType> type = delivery.type ? delivery.type : otherwise;
      if (!type) return false;
      Commit*& commit = by_origin[delivery.origin.get()];
      if (commit == nullptr) {
        origins.push_back(delivery.origin);
        commits.push_back(std::make_shared<Commit>(Commit{delivery.origin->fetch}));
        commit = commits.back().get();
      }
      commit->acknowledgements.add(delivery.range.first, delivery.range.last, *type);
      if (type == AcknowledgeType::renew) commit->renewals.push_back(delivery.range);
      return true;
    });
  }
  std::erase_if(delivered_, [](const auto& entry) { return entry.second.empty(); });
  for (std::size_t i = 0; i < commits.size(); ++i) queue_commit(origins[i]->leader, commits[i]);
  return commits;
}

void ShareConsumer::queue_commit(const std::shared_ptr<Leader>& leader, const std::shared_ptr<Commit>& commit) {
  if (!commit->renewals.empty()) ++renewing_;
  if (leader->session.is_lost()) {
    finish_commit(leader, *commit, std::unexpected(ClientError::of(api::ErrorCode::share_session_not_found)));
  } else {
    leader->commits.push_back(commit);
  }
}

void ShareConsumer::commit_async() {
  queue_commits(implied_type());
  start_requests();
}

io::Task<ShareCommitResults> ShareConsumer::commit() {
  Commits commits = queue_commits(implied_type());
  start_requests();
  ShareCommitResults results = co_await wait_for(std::move(commits), now() + options_.call_timeout);
  co_return results;
}

io::Task<ShareCommitResults> ShareConsumer::wait_for(Commits commits, Instant deadline) {
  ShareCommitResults results;
  for (const std::shared_ptr<Commit>& commit : commits) {
    while (!commit->result && now() < deadline) co_await changed_.wait(deadline);
    ClientResult<void>& result = results[{commit->fetch.source->topic, commit->fetch.source->partition}];
    if (result) result = commit->result.value_or(std::unexpected(ClientError::of(link::LinkError::timed_out)));
  }
  co_return results;
}

io::Task<ConsumerResult<void>> ShareConsumer::close() {
  if (member_ == nullptr) co_return ConsumerResult<void>{};
  const Instant deadline = now() + options_.call_timeout;
  Commits commits = queue_commits(std::nullopt);
  delivered_.clear();
  is_closing_ = true;
  for (const auto& [node, leader] : leaders_) {
    leader->wanted.clear();
    commits.insert(commits.end(), leader->commits.begin(), leader->commits.end());
  }
  start_requests();
  const ShareCommitResults results = co_await wait_for(std::move(commits), deadline);
  const auto is_open = [](const auto& entry) { return entry.second->is_busy && !entry.second->session.is_lost(); };
  while (std::ranges::any_of(leaders_, is_open) && now() < deadline) co_await changed_.wait(deadline);
  for (const auto& [node, leader] : std::exchange(leaders_, {})) leader->session.abandon();
  buffered_.clear();
  co_await member_->leave();
  member_.reset();
  is_closing_ = false;
  error_.reset();
  transient_error_.reset();
  for (const auto& [partition, result] : results)
    if (!result)
      co_return std::unexpected(ConsumerError::of(result.error(), "Acknowledging records of " + partition.text()));
  co_return ConsumerResult<void>{};
}

}  // namespace highwater::client
