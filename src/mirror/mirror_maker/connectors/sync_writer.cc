#include "mirror/mirror_maker/connectors/sync_writer.h"

#include <fmt/core.h>

#include <set>
#include <utility>

#include "mirror/clusters/topics.h"

namespace highwater::connect::mirror_maker {
namespace {

constexpr std::int64_t send_interval_ms = 100;
constexpr std::int64_t report_interval_ms = 60'000;
constexpr std::size_t max_queued = 50'000;

}  // namespace

TaskResult<std::unique_ptr<SyncWriter>> SyncWriter::open(const Config& config, KafkaSourceContext& context,
                                                         mirroring::Clusters& clusters) {
  const Side side = SyncTopic::of(config).side;
  kafka::Config settings = mirroring::client_settings(config, context, side, ClientKind::producer, "offset-syncs");
  settings.emplace("max.block.ms", "10000");
  auto producer = kafka::Producer::open(settings, context.runtime());
  if (!producer) return mirroring::cluster_error(side, producer.error());
  return std::make_unique<SyncWriter>(config, context, side == Side::source ? clusters.source : clusters.target,
                                      std::move(*producer));
}

SyncWriter::SyncWriter(const Config& config, KafkaSourceContext& context, kafka::Admin& admin, kafka::Producer producer)
    : context_(context),
      admin_(admin),
      producer_(std::move(producer)),
      topic_(SyncTopic::of(config).name),
      replicas_(config.integer("offset-syncs.topic.replication.factor")) {}

SyncWriter::~SyncWriter() {
  const auto deadline = std::chrono::steady_clock::now() + Milliseconds(step_ms);
  while (has_topic_ && !queue_.empty()) {
    if (!sending_) send();
    std::unique_lock lock(sending_->mutex);
    if (!sending_->ended.wait_until(lock, deadline, [this] { return sending_->result.has_value(); })) break;
    lock.unlock();
    take_result();
  }
  producer_.close(Milliseconds(0));
}

void SyncWriter::add(const kafka::Partition& partition, OffsetPair offsets) {
  queue_.push_back({partition, offsets});
  if (queue_.size() > std::max(max_queued, queue_limit_)) keep_only_latest();
}

// Of each partition, except for those that are being sent.
void SyncWriter::keep_only_latest() {
  const std::size_t first = sending_ ? sending_->records.size() : 0;
  std::set<kafka::Partition> seen;
  std::vector<OffsetSync> latest;
  for (; queue_.size() > first; queue_.pop_back())
    if (seen.insert(queue_.back().partition).second) latest.push_back(std::move(queue_.back()));
  queue_.insert(queue_.end(), latest.rbegin(), latest.rend());
  queue_limit_ = 2 * queue_.size();
}

Milliseconds SyncWriter::advance() {
  if (has_topic_ && queue_.empty()) return kafka::Task::until_woken;
  if (const std::int64_t left = send_at_ms_ - now_ms(); left > 0) return Milliseconds(left);
  send_at_ms_ = now_ms() + send_interval_ms;
  if (sending_) take_result();
  if (!has_topic_ && send_at_ms_ <= now_ms() + send_interval_ms) {
    const auto created = mirroring::ensure_compacted_topic(admin_, topic_, replicas_);
    has_topic_ = created.has_value();
    if (!created) on_failure(created.error());
  }
  if (has_topic_ && !sending_ && !queue_.empty()) send();
  return Milliseconds(send_interval_ms);
}

void SyncWriter::send() {
  sending_ = std::make_shared<Sending>();
  sending_->topic = topic_;
  for (const OffsetSync& sync : std::span(queue_).first(std::min(queue_.size(), max_queued / 2)))
    sending_->contents.push_back(encode_sync(sync));
  for (const auto& [key, value] : sending_->contents)
    sending_->records.push_back({.topic = sending_->topic, .key = key, .value = value, .partition = 0});
  producer_.send_all(sending_->records, kafka::BadRecord::fails_all, [sending = sending_](kafka::Deliveries results) {
    kafka::Result<void> result;
    if (!results) result = std::unexpected(results.error());
    if (results)
      for (const auto& delivery : *results)
        if (!delivery) result = std::unexpected(delivery.error());
    const std::lock_guard lock(sending->mutex);
    sending->result = std::move(result);
    sending->ended.notify_all();
  });
}

void SyncWriter::take_result() {
  const std::shared_ptr<Sending> sending = sending_;
  const std::lock_guard lock(sending->mutex);
  if (!sending->result) return;
  sending_.reset();
  if (*sending->result) {
    queue_.erase(queue_.begin(), queue_.begin() + std::ssize(sending->records));
  } else {
    on_failure(sending->result->error());
    keep_only_latest();
  }
}

void SyncWriter::on_failure(const kafka::Error& error) {
  has_topic_ = false;
  send_at_ms_ = now_ms() + retry_ms;
  if (now_ms() < report_at_ms_) return;
  report_at_ms_ = now_ms() + report_interval_ms;
  context_.report_error(
      fmt::format("Cannot write offset syncs to topic {}, so the offsets of groups are not translated: {}{}", topic_,
                  error.text, mirroring::is_denied(error) ? ". See offset-syncs.topic.location" : ""));
}

}  // namespace highwater::connect::mirror_maker
