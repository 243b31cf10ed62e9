#include "mirror/mirror_maker/connectors/deletion_audit.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "client/internal/admin.h"
#include "common/foundation/base/try.h"
#include "mirror/copier/log_comparison.h"

namespace highwater::connect::mirror_maker {
namespace {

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
    if (step_ == Step::source) audit_.begin_pass(log.start);
    auto sought = log.consumer.assign({log.partition});
    if (sought) sought = log.consumer.seek(log.partition, std::max(log.start, step_ == Step::copy ? subject_.from : 0));
    if (!sought) return mirroring::cluster_error(log.side, sought.error());
  }
  HW_ASSIGN(log.end, log.offset_at(kafka::latest));
  return {};
}

void DeletionAudit::take(const kafka::Received& record) {
  const mirror::RecordDigest digest{.offset = record.offset,
                                    .key = record.key ? std::hash<std::string_view>()(*record.key) : 0,
                                    .is_tombstone = !record.value,
                                    .timestamp = record.timestamp};
  if (step_ == Step::source) {
    audit_.on_source_record(digest, subject_.compaction);
  } else if (step_ == Step::copy) {
    audit_.on_copied_record(digest);
  } else {
    audit_.on_later_record(digest);
  }
}

TaskResult<bool> DeletionAudit::end_step() {
  if (step_ == Step::source) {
    if (source_.start == source_.end) return true;
    audit_.end_source(subject_.compaction, io::read_wall().ms);
    step_ = Step::copy;
    return false;
  }
  if (step_ != Step::copy_rest && audit_.has_suspects()) {
    // The tombstone of a key that is deleted meanwhile may still be on its way to the copy.
    if (step_ == Step::source_rest) awaited_ = source_.end;
    step_ = step_ == Step::copy ? Step::source_rest : Step::copy_rest;
    return false;
  }
  step_ = Step::source;
  HW_ASSIGN(const std::int64_t start, source_.offset_at(kafka::earliest));
  return audit_.end_pass(start);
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
