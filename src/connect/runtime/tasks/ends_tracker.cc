#include "connect/runtime/tasks/ends_tracker.h"

#include <utility>

#include "connect/runtime/tasks/task_runner.h"

namespace highwater::connect {
namespace {

constexpr std::int64_t listing_rest_ms = 50;
constexpr std::int64_t failed_listing_rest_ms = 500;
constexpr std::int64_t listing_interval_ms = 5000;

}  // namespace

EndsTracker::EndsTracker(kafka::Config client, const kafka::Runtime& runtime, Wakers wakers)
    : client_(std::move(client)),
      runtime_(runtime),
      wakers_(std::move(wakers)),
      check_due_ms_(monotonic_ms() + listing_interval_ms),
      task_(runtime.create_task([this] { return step(); })) {}

CaptureEnds::Ticket EndsTracker::on_sending(std::string_view topic) {
  CaptureEnds::Ticket ticket;
  update([&](CaptureEnds& ends) { ticket = ends.on_sending(topic); });
  return ticket;
}

std::int64_t EndsTracker::open_span() const {
  const MutexLock lock(mutex_);
  return ends_.open_span();
}

CaptureEnds::Version EndsTracker::version() const {
  const MutexLock lock(mutex_);
  return ends_.version();
}

void EndsTracker::on_reader() {
  if (is_read_.exchange(true)) return;
  task_.wake();
  wakers_.task();
}

SharedDefinitions EndsTracker::definitions() const {
  const MutexLock lock(mutex_);
  return ends_.definitions();
}

std::optional<CaptureEnds::Stated> EndsTracker::stated() const {
  const MutexLock lock(mutex_);
  return ends_.stated();
}

std::int64_t EndsTracker::request() {
  const std::int64_t number = ++requests_;
  wakers_.task();
  return number;
}

Milliseconds EndsTracker::step() {
  if (is_closed_) return kafka::Task::until_woken;
  const std::int64_t now = monotonic_ms();
  if (now < rest_ends_ms_) return Milliseconds(rest_ends_ms_ - now);
  const bool checks_all = is_read_ && now >= check_due_ms_;
  if (checks_all) check_due_ms_ = now + listing_interval_ms;
  const std::set<std::string> topics = [&] {
    const MutexLock lock(mutex_);
    return ends_.topics_to_list(checks_all ? CaptureEnds::Scope::all : CaptureEnds::Scope::unknown);
  }();
  if (topics.empty()) return is_read_ ? Milliseconds(check_due_ms_ - now) : kafka::Task::until_woken;
  const bool is_complete = list(topics);
  rest_ends_ms_ = monotonic_ms() + (is_complete ? listing_rest_ms : failed_listing_rest_ms);
  wakers_.task();
  return kafka::Task::at_once;
}

// False if the brokers have left out a topic or a partition.
bool EndsTracker::list(const std::set<std::string>& topics) {
  if (!admin_) {
    auto opened = open_task_admin(client_, runtime_, probe_timeout);
    if (!opened) return false;
    admin_.emplace(std::move(*opened));
  }
  const auto metadata = admin_->describe_topics(topics);
  if (!metadata) return false;
  std::map<std::string, CaptureEnds::Listing> listings;
  kafka::Partitions partitions;
  for (const auto& [name, facts] : metadata->topics) {
    if (facts && !facts->id.empty()) {
      listings[name] = cdc::PartitionEnds{facts->id, {}};
      partitions.merge(partitions_of_topic(name, std::ssize(facts->partitions)));
    } else if (!facts && is_unknown_topic(facts.error())) {
      listings[name] = cdc::PartitionEnds();
    } else if (facts || !facts.error().is_transient()) {
      listings[name] = std::nullopt;
    }
  }
  if (!partitions.empty())
    for (const auto& [partition, end] : admin_->list_offsets(partitions, kafka::latest)) {
      const auto found = listings.find(partition.topic);
      if (found == listings.end()) continue;
      if (CaptureEnds::Listing& listing = found->second; end && listing) {
        listing->offsets.push_back(*end);
      } else {
        listings.erase(found);
      }
    }
  update([&](CaptureEnds& ends) {
    for (auto& [name, listing] : listings) ends.on_listed(name, std::move(listing));
  });
  return listings.size() == topics.size();
}

}  // namespace highwater::connect
