// Runs a plan. Each request waits for a commit of the metadata log, so neighbouring topics or ACLs share one.
#include <fmt/core.h>

#include "apply/cluster/plan.h"
#include "client/internal/admin.h"

namespace highwater::declared {
namespace {

// A controller takes 10,000 records or partitions in one request.
constexpr std::size_t max_batch_records = 1000;
constexpr std::int32_t assumed_partitions = 100;
// A service trusts a denial for 10 seconds by default.
constexpr int propagation_attempts = 60;
constexpr kafka::Milliseconds propagation_interval{250};

struct Progress {
  std::size_t made = 0;
  const Change* failed = nullptr;  // the first
  std::string error = {};

  void add(const Change& change, const Result<void>& result) {
    if (result) ++made;
    if (result || failed != nullptr) return;
    failed = &change;
    error = result.error().text;
  }
};

std::size_t records_of(const Change& change) {
  if (!change.topic) return 1;
  const auto partitions = static_cast<std::size_t>(change.topic->partitions.value_or(assumed_partitions));
  return 1 + partitions + change.topic->settings.size();
}

// Rules that deny and rules that allow keep their order, even if a request is only partly carried out.
bool shares_request(const Change& first, const Change& next) {
  if (first.kind != next.kind) return false;
  return (first.topic && next.topic) || (first.acl && next.acl && first.acl->permission == next.acl->permission);
}

std::span<const Change> first_batch(std::span<const Change> changes) {
  std::size_t count = 1;
  for (std::size_t records = records_of(changes[0]); count < changes.size(); ++count) {
    records += records_of(changes[count]);
    if (records > max_batch_records || !shares_request(changes[0], changes[count])) break;
  }
  return changes.first(count);
}

Result<void> send_acls(const kafka::Admin& admin, std::span<const Change> batch) {
  std::vector<kafka::Acl> acls;
  for (const Change& change : batch) acls.push_back(*change.acl);
  return checked(batch[0].kind == Change::Kind::create ? kafka::create_acl_batch(admin, acls)
                                                       : kafka::delete_acl_batch(admin, acls));
}

void change_acls(const kafka::Admin& admin, std::span<const Change> batch, Progress& progress) {
  if (batch.size() > 1 && send_acls(admin, batch)) {
    progress.made += batch.size();
    return;
  }
  // To name the one that fails. A repetition is harmless.
  for (std::size_t index = 0; index < batch.size() && progress.failed == nullptr; ++index)
    progress.add(batch[index], send_acls(admin, batch.subspan(index, 1)));
}

void change_topics(const kafka::Admin& admin, std::span<const Change> batch, Progress& progress) {
  std::vector<std::string> names;
  std::vector<kafka::NewTopic> topics;
  for (const Change& change : batch) names.push_back(topics.emplace_back(*change.topic).name);
  const auto results = batch[0].kind == Change::Kind::create ? kafka::create_topic_batch(admin, topics)
                                                             : kafka::delete_topic_batch(admin, names);
  for (const Change& change : batch) progress.add(change, checked(results.at(change.topic->name)));
}

// A service may not yet know a topic or right that this run has created.
Result<void> run_change(const kafka::Admin& admin, const Change& change, bool follows_creation) {
  for (int attempt = 1;; ++attempt) {
    Result<void> done = change.run();
    if (done || !follows_creation || attempt == propagation_attempts ||
        (done.error().code != 400 && !is_denial(done.error())))
      return done;
    pause(admin, propagation_interval);
  }
}

}  // namespace

Result<void> execute(kafka::Admin& admin, std::span<const Change> changes) {
  Progress progress;
  bool has_created = false;
  while (progress.made < changes.size() && progress.failed == nullptr) {
    const std::span<const Change> batch = first_batch(changes.subspan(progress.made));
    has_created = has_created || (batch[0].kind == Change::Kind::create && (batch[0].acl || batch[0].topic));
    if (batch[0].acl) {
      change_acls(admin, batch, progress);
    } else if (batch[0].topic) {
      change_topics(admin, batch, progress);
    } else {
      progress.add(batch[0], run_change(admin, batch[0], has_created));
    }
  }
  if (progress.failed == nullptr) return {};
  return failure(fmt::format("{}: {}\n{} of {} changes are confirmed. Apply the file again to continue.",
                             Findings::placed(progress.failed->place, progress.failed->object), progress.error,
                             progress.made, changes.size()));
}

}  // namespace highwater::declared
