#include "mirror/mirror_maker/connectors/deletion_audit.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "client/internal/admin.h"
#include "common/foundation/base/try.h"
#include "mirror/copier/log_comparison.h"

namespace highwater::connect::mirror_maker {
namespace {

constexpr std::size_t keys_max = std::size_t{4} << 20;
constexpr std::size_t suspects_max = 250'000;

TaskResult<kafka::Consumer> open_reader(const Config& config, KafkaSourceContext& context, Side side) {
  kafka::Config settings = mirroring::client_settings(config, context, side, ClientKind::consumer, "deletions");
  settings["auto.offset.reset"] = "earliest";
  settings["max.poll.records"] = "10000";
  // The source is read as the task reads it.
  if (side == Side::target) settings["isolation.level"] = "read_committed";
  auto consumer = kafka::Consumer::open(settings, context.runtime());
  if (!consumer) return mirroring::cluster_error(side, consumer.error());
  consumer->on_ready(context.poll_waker());
  return std::move(*consumer);
}

}  // namespace

TaskResult<DeletionAudit> DeletionAudit::open(const Config& config, KafkaSourceContext& context,
                                              mirroring::Clusters& clusters, Subject subject) {
  HW_ASSIGN(kafka::Consumer source_reader, open_reader(config, context, Side::source));
  HW_ASSIGN(kafka::Consumer copy_reader, open_reader(config, context, Side::target));
  Log source{Side::source, &clusters.source, subject.original, std::move(source_reader)};
  Log copy{Side::target, &clusters.target, subject.copy, std::move(copy_reader)};
  return DeletionAudit(std::move(source), std::move(copy), std::move(subject));
}

DeletionAudit::DeletionAudit(Log source, Log copy, Subject subject)
    : source_(std::move(source)), copy_(std::move(copy)), subject_(std::move(subject)), awaited_(subject_.position) {}

TaskResult<std::int64_t> DeletionAudit::Log::offset_at(std::int64_t timestamp) const {
  const auto offset = admin->with({.waits_for_leaders = false}).list_offsets({partition}, timestamp).at(partition);
  if (!offset) return mirroring::cluster_error(side, offset.error());
  return *offset;
}

void DeletionAudit::on_stored(std::int64_t position) {
  if (awaited_ && position >= *awaited_) awaited_.reset();
}

TaskResult<DeletionAudit::Progress> DeletionAudit::advance() {
  if (awaited_) return Progress::waiting;
  Log& log = step_ == Step::source || step_ == Step::source_rest ? source_ : copy_;
  if (!std::exchange(has_begun_, true)) HW_TRY(begin_step(log));
  const auto records = log.consumer.poll(Milliseconds(0));
  if (!records) return mirroring::cluster_error(log.side, records.error());
  for (const kafka::Received& record : *records) take(record);
  if (log.consumer.position(log.partition).value_or(-1) < log.end)
    return records->empty() ? Progress::waiting : Progress::busy;
  has_begun_ = false;
  HW_ASSIGN(const bool is_done, end_step());
  return is_done ? Progress::done : Progress::busy;
}

TaskResult<> DeletionAudit::begin_step(Log& log) {
  if (step_ == Step::source || step_ == Step::copy) {
    HW_ASSIGN(log.start, log.offset_at(kafka::earliest));
    auto sought = log.consumer.assign({log.partition});
    if (sought) sought = log.consumer.seek(log.partition, std::max(log.start, step_ == Step::copy ? subject_.from : 0));
    if (!sought) return mirroring::cluster_error(log.side, sought.error());
  }
  HW_ASSIGN(log.end, log.offset_at(kafka::latest));
  return {};
}

void DeletionAudit::take(const kafka::Received& record) {
  const Compaction& compaction = subject_.compaction;
  // Unless compaction explains why no earlier record is left, they were deleted.
  if (step_ == Step::source && !std::exchange(has_records_, true) && source_.start > 0 && compaction.has_retention &&
      (record.offset == source_.start || compaction.has_size_limit))
    expired_ms_ = std::max(expired_ms_, record.timestamp);
  if (!record.key) return;
  const std::uint64_t key = std::hash<std::string_view>()(*record.key);
  if (key < lowest_ || key > highest_) return;
  if (step_ == Step::source) {
    keys_.push_back(key);
    if (keys_.size() < keys_max) return;
    sort_keys();
    while (keys_.size() > keys_max * 3 / 4) narrow();
  } else if (step_ == Step::copy) {
    take_from_copy(key, record);
  } else {
    suspects_.erase(key);
  }
}

void DeletionAudit::take_from_copy(std::uint64_t key, const kafka::Received& record) {
  if (!record.value || record.timestamp <= expired_ms_) {
    suspects_.erase(key);
  } else if (!std::ranges::binary_search(keys_, key)) {
    suspects_[key] = record.offset;
    while (suspects_.size() > suspects_max) narrow();
  }
}

void DeletionAudit::sort_keys() {
  std::ranges::sort(keys_);
  keys_.erase(std::ranges::unique(keys_).begin(), keys_.end());
}

// Leaves half of the keys to a later pass. keys_ is sorted.
void DeletionAudit::narrow() {
  highest_ = lowest_ + ((highest_ - lowest_) / 2);
  keys_.erase(std::ranges::upper_bound(keys_, highest_), keys_.end());
  std::erase_if(suspects_, [this](const auto& entry) { return entry.first > highest_; });
}

TaskResult<bool> DeletionAudit::end_step() {
  const Compaction& compaction = subject_.compaction;
  if (step_ == Step::source) {
    if (source_.start == source_.end) return true;
    sort_keys();
    if (source_.start > 0 && compaction.has_retention && compaction.retention_ms >= 0)
      expired_ms_ = std::max(expired_ms_, io::read_wall().ms - compaction.retention_ms);
    step_ = Step::copy;
    return false;
  }
  if (step_ != Step::copy_rest && !suspects_.empty()) {
    // The tombstone of a key that is deleted meanwhile may still be on its way to the copy.
    if (step_ == Step::source_rest) awaited_ = source_.end;
    step_ = step_ == Step::copy ? Step::source_rest : Step::copy_rest;
    return false;
  }
  if (!suspects_.empty()) {
    HW_ASSIGN(const std::int64_t start, source_.offset_at(kafka::earliest));
    if (start == source_.start) {
      for (const auto& entry : suspects_) stale_offset_ = std::min(stale_offset_.value_or(entry.second), entry.second);
      return true;
    }
    // Retention may have removed them during the pass, which is therefore repeated.
  } else if (highest_ == UINT64_MAX) {
    return true;
  } else {
    const std::uint64_t width = highest_ - lowest_;
    lowest_ = highest_ + 1;
    highest_ = lowest_ + std::min(width, UINT64_MAX - lowest_);
  }
  keys_.clear();
  suspects_.clear();
  has_records_ = false;
  step_ = Step::source;
  return false;
}

TaskResult<bool> was_compacted(kafka::Admin& source, const kafka::Partition& partition, std::int64_t from,
                               std::int64_t to) {
  const kafka::AdminBody& body = kafka::AdminBody::of(source);
  const Result<bool> lacks_records =
      body.wait(mirror::has_removed_records(*body.handle().cluster, kafka::from_program(partition), from, to));
  if (!lacks_records) return retriable(lacks_records.error().text);
  return *lacks_records;
}

}  // namespace highwater::connect::mirror_maker
