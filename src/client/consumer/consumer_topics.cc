// Keeps the metadata of a consumer's topics current, and applies it to the subscription and the assigned partitions.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/consumer/consumer.h"
#include "common/foundation/base/backoff.h"

namespace highwater::client {
namespace {

constexpr Duration missing_topic_pause_max = Duration::from_seconds(1);
// Topics that a pattern no longer matches are remembered up to this number, to recognize them when they are recreated.
constexpr std::size_t watched_topics_max = 10'000;

}  // namespace

void Consumer::watch(const std::string& topic) { topics_.try_emplace(topic, now()); }

void Consumer::request_topic_check() {
  if (!std::exchange(is_check_wanted_, true)) check_wanted_.notify();
}

std::vector<std::string> Consumer::topics_in_use() const {
  std::vector<std::string> names;
  for (const auto& [name, topic] : topics_) {
    const auto assigned = assigned_.lower_bound({name, INT32_MIN});
    if (selected_.contains(name) || (assigned != assigned_.end() && assigned->first.topic == name))
      names.push_back(name);
  }
  return names;
}

io::Task<void> Consumer::topic_loop(TopicSelection selection) {
  const Duration age_max = cluster_->options().metadata_age_max;
  const Duration interval = std::min(age_max, options_.topic_check_interval.value_or(age_max));
  Instant next_listing = selection.pattern ? now() : Instant::never();
  for (std::int32_t failures = 0;;) {
    const bool lists_all = now() >= next_listing;
    auto refresh = lists_all ? cluster_->refresh_all() : cluster_->refresh(topics_in_use());
    const ClientResult<void> refreshed = co_await std::move(refresh);
    transient_errors_.erase(Activity::subscription);
    is_check_wanted_ = !refreshed;
    if (refreshed) {
      if (lists_all) select(matching_topics(*selection.pattern));
      if (lists_all && !selected_.empty()) next_listing = now() + age_max;
      check_topics();
      report_missing_topics(selection);
      fetcher_.wake();  // a leader may have changed
    } else {
      report(Activity::subscription, classify(api::ApiKey::metadata, refreshed.error()),
             ConsumerError::of(refreshed.error(), "Looking up the consumer's topics"));
    }
    publish();
    failures = is_check_wanted_ || now() >= next_listing ? std::min(failures + 1, 64) : 0;
    const Instant due = std::min(now() + interval, next_listing);
    const Duration backoff = options_.fetch.backoff;
    const Instant earliest = now() + exponential_backoff(backoff, std::max(backoff, missing_topic_pause_max), failures);
    while (!is_check_wanted_ && now() < due) co_await check_wanted_.wait(due);
    if (now() < earliest) co_await reactor_->sleep_until(earliest);
  }
}

std::vector<std::string> Consumer::matching_topics(const Regex& pattern) {
  std::vector<std::string> topics;
  for (const auto& [name, topic] : cluster_->topics()) {
    if (topic.partitions.empty() || (topic.is_internal && options_.exclude_internal_topics)) continue;
    const Result<bool> matches = pattern.matches(name);
    if (!matches)
      report(Activity::subscription, ErrorAction::fail,
             ConsumerError::usage(
                 fmt::format("Matching topic '{}' against the pattern failed: {}", name, matches.error().text)));
    if (!matches || !*matches) continue;
    topics.push_back(name);
    topics_.try_emplace(name, topic.updated);
  }
  return topics;
}

void Consumer::select(const std::vector<std::string>& topics) {
  selected_ = {topics.begin(), topics.end()};
  for (const std::string& name : topics) watch(name);
  if (topics_.size() > watched_topics_max) {
    const std::vector<std::string> used = topics_in_use();
    const auto is_unused = [&](const std::string& name) { return !std::ranges::binary_search(used, name); };
    std::erase_if(topics_, [&](const auto& each) { return is_unused(each.first); });
    std::erase_if(released_, [&](const auto& each) { return is_unused(each.first.topic); });
    std::erase_if(old_ends_, [&](const auto& each) { return is_unused(each.first.topic); });
  }
  if (member_ == nullptr || topics == member_->options().topics) return;
  member_->subscribe(topics);
  changed_.notify();
}

void Consumer::check_topics() {
  for (auto& [name, topic] : topics_) {
    const Uuid id = topic.id();
    const std::int32_t count = topic.partition_count();
    if (const TopicFacts* const facts = cluster_->topic(name)) topic.observe(*facts);
    if (count > 0 && topic.id() == id && topic.partition_count() > count)
      queue_notice({.kind = TopicEvent::Kind::partitions_added,
                    .partition = {name, count},
                    .partition_count = topic.partition_count()});
    announce_released(name, topic);
    if (member_ != nullptr || !selected_.contains(name)) continue;
    // Partitions are never removed: without committed offsets, their positions would be lost.
    GroupPartitions partitions;
    for (std::int32_t index = 0; index < partition_count_of(name); ++index) partitions.insert({name, index});
    add_partitions(partitions);
  }
  for (auto& [partition, state] : assigned_) advance(partition, state);
}

void Consumer::report_missing_topics(const TopicSelection& selection) {
  for (const std::string& name : selected_) {
    const api::ErrorCode code = missing_leader_error(*cluster_, {name, 0});
    const TopicFacts* const facts = cluster_->topic(name);
    if (facts != nullptr && facts->error == api::ErrorCode::none && topics_.at(name).is_settled()) continue;
    request_topic_check();
    if (facts == nullptr || facts->error == api::ErrorCode::none) continue;
    if (selection.pattern && code == api::ErrorCode::unknown_topic_or_partition) continue;
    report(Activity::subscription, classify(api::ApiKey::metadata, code),
           ConsumerError::of(ClientError::of(code), fmt::format("Subscribing to topic '{}'", name)));
  }
  // The fetcher reports on the others.
  for (const auto& [partition, state] : assigned_) {
    if (state.stage != Stage::unpositioned && state.stage != Stage::unverified) continue;
    const api::ErrorCode code = missing_leader_error(*cluster_, partition);
    if (code == api::ErrorCode::leader_not_available) continue;
    const ConsumerError error = ConsumerError::of(ClientError::of(code), "Fetching from " + to_text(partition));
    transient_errors_.try_emplace(Activity::subscription, error);
    if (!is_retriable(classify(api::ApiKey::metadata, code))) buffer_.push_error(partition, error);
  }
}

}  // namespace highwater::client
