// The leader's append path: validate the batch, assign offsets, write it to the log, and acknowledge it as `acks`
// requires.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/replication/partition/leader_lease.h"
#include "broker/engine/replication/partition/partition.h"
#include "broker/engine/replication/partition/schema_validator.h"
#include "broker/engine/replication/partition/validation_thread.h"
#include "broker/machines/log/producer_snapshot.h"
#include "common/protocol/records/batch_patch.h"

namespace highwater::engine {

namespace {

constexpr std::size_t queue_max = 10'000;
// Unwritten bytes per log above which acks=0 appends also wait for the disk.
constexpr std::uint64_t unwritten_max = std::uint64_t{4} << 20;
// Queued records up to this size are copied, so that they do not pin a large shared buffer.
constexpr std::size_t shared_records_max = std::size_t{16} << 10;

// Longer than the batches that a producer has sent at once take to arrive.
constexpr Duration in_flight_time = Duration::from_seconds(30);
constexpr std::string_view new_producer_refusal =
    "The broker has no memory for further producers. Reuse producers, lower producer.id.expiration.ms, or raise the "
    "broker's memory limit.";

// Producers get up to half of the limit. Where they are few, other state must not keep out an application that
// restarts. The snapshot of a tiered partition is uploaded and downloaded whole.
bool has_memory_for_producers(const MemoryGauge& memory, std::size_t tiered_producers) {
  if (memory.limit() == 0) return true;
  if (std::cmp_greater(tiered_producers * log::snapshot_entry_bytes, memory.limit() / 8)) return false;
  const std::int64_t used = counted_bytes(StateKind::producers);
  if (used >= memory.limit() / 2) return false;
  return !memory.has_reached(used >= memory.limit() / 8 ? MemoryPressure::refuse_new : MemoryPressure::exhausted);
}

Slice lasting(const Slice& records) {
  return records.size() <= shared_records_max ? Slice::copy_of(records.view()) : records;
}

records::Codec codec_of(configs::CompressionChoice choice) {
  switch (choice) {
    case configs::CompressionChoice::producer:
    case configs::CompressionChoice::uncompressed:
      return records::Codec::none;
    case configs::CompressionChoice::gzip:
      return records::Codec::gzip;
    case configs::CompressionChoice::snappy:
      return records::Codec::snappy;
    case configs::CompressionChoice::lz4:
      return records::Codec::lz4;
    case configs::CompressionChoice::zstd:
      return records::Codec::zstd;
  }
  return records::Codec::none;
}

// `mirror` is the topic's.
bool may_write(const AppendJob& job, const std::string& mirror) {
  if (job.options.mirror != nullptr) return !mirror.empty() && *job.options.mirror == mirror;
  return mirror.empty() || job.right.origin != records::AppendOrigin::client;
}

bool lacks_space(const Partition& partition, const AppendJob& job) {
  if (job.options.mirror != nullptr && job.records.empty()) return false;
  using Write = DiskBudget::Write;
  const DiskBudget* const budget = partition.store().disk().budget;
  const Write write = job.right.origin == records::AppendOrigin::client ? Write::produced : Write::marker;
  return budget != nullptr && budget->refuses(write, partition.identity().topic);
}

std::string full_disk_text(NodeId broker) {
  return fmt::format(
      "The disk of broker {} is full. Writes resume when topics or records are deleted, or space is added.", broker);
}

}  // namespace

records::TopicRules rules_of(const configs::TopicSettings& settings, std::uint64_t inflated_max) {
  records::TopicRules rules;
  rules.batch_bytes_max = settings.max_message_bytes;
  rules.output_bytes_max = inflated_max;
  rules.record_bytes_max = settings.max_decompressed_message_bytes;
  rules.compacted = settings.cleanup_compact;
  rules.timestamp_type = settings.message_timestamp_type == configs::TimestampType::log_append_time
                             ? records::TimestampType::log_append_time
                             : records::TimestampType::create_time;
  rules.timestamp_before_max_ms = settings.message_timestamp_before_max_ms;
  rules.timestamp_after_max_ms = settings.message_timestamp_after_max_ms;
  if (settings.compression_type != configs::CompressionChoice::producer)
    rules.compression = codec_of(settings.compression_type);
  rules.levels.gzip = settings.compression_gzip_level;
  rules.levels.lz4 = settings.compression_lz4_level;
  rules.levels.zstd = settings.compression_zstd_level;
  return rules;
}

ErrorCode Partition::check_append(const AppendJob& job) const {
  if (resigned_ || end_check_ == EndCheck::resuming) return ErrorCode::not_leader_or_follower;
  if (!online_ || (is_suspect && following_.leader == no_node)) return ErrorCode::kafka_storage_error;
  // Before the state of the log: a former leader is not ready while it truncates, and its disk is sound.
  if (!leader_.has_value()) return ErrorCode::not_leader_or_follower;
  if (is_suspect || !store_.ready()) return ErrorCode::kafka_storage_error;
  if (!may_write(job, store_.settings().mirror)) return ErrorCode::policy_violation;
  if (lacks_space(*this, job) || end_check_ == EndCheck::blocked) return ErrorCode::kafka_storage_error;
  if (job.options.acks == Acks::all && !leader_->enough_in_sync()) return ErrorCode::not_enough_replicas;
  return ErrorCode::none;
}

void Partition::append(AppendJob job) {
  const ErrorCode error = check_append(job);
  if (error != ErrorCode::none) {
    refuse(job, error);
    return;
  }
  if (queue_.size() >= queue_max) {
    refuse(job, ErrorCode::request_timed_out, "Too many appends are pending for this partition.");
    return;
  }
  ++counters_.appends;
  if (end_check_ == EndCheck::due) begin_end_check();
  const bool waits = validating_ || end_check_ == EndCheck::running;
  const bool is_offloaded = job.options.mirror == nullptr && validated_topic_ == nullptr &&
                            validation_thread_.should_offload(job.records.view(), rules_);
  if (waits || is_offloaded) job.records = lasting(job.records);
  if (is_offloaded) offload(job);
  if (waits) {
    queue_.push_back(std::move(job));
  } else {
    begin(job);
  }
}

void Partition::pump() {
  while (!validating_ && end_check_ != EndCheck::running && !queue_.empty()) {
    AppendJob job = std::move(queue_.front());
    queue_.pop_front();
    begin(job);
  }
}

// Small appends are validated synchronously.
void Partition::begin(AppendJob& job) {
  if (job.options.mirror != nullptr) return append_mirrored(job);
  if (job.offloaded != nullptr && continue_offloaded(job)) return;
  const records::ProduceTerms terms = terms_of(job);
  // This needs no allocation, and starting over costs little without decompression.
  if (job.records.size() < records::batch_header_size ||
      records::BatchView(job.records.view()).codec() == records::Codec::none) {
    records::BatchValidation quick(job.records.view(), rules_, terms);
    if (try_finish(job, quick, terms)) return;
    job.records = lasting(job.records);
  }
  start_slowly(std::move(job), rules_, terms);
}

// Does one step of the validation. False if the append needs more than that.
bool Partition::try_finish(AppendJob& job, records::BatchValidation& validation, const records::ProduceTerms& terms) {
  if (validation.step() == records::Progress::more) return false;
  const records::Verdict& verdict = validation.verdict();
  const bool is_final = verdict.reject || (verdict.keeping == records::Keeping::as_is &&
                                           (!terms.schemas.checks_any() || has_known_schemas(validation)));
  if (is_final) finish(job, verdict.reject ? ByteView{} : validation.batch().bytes(), verdict);
  return is_final;
}

bool Partition::has_known_schemas(const records::BatchValidation& validation) {
  return schemas_.accepts(validated_topic_, schema_batch(*validated_topic_, identity_.id.index, validation.batch(),
                                                         validation.verdict().schemas, reactor_.now()));
}

void Partition::finish(AppendJob& job, ByteView batch, const records::Verdict& verdict) {
  if (verdict.reject.has_value()) {
    AppendOutcome outcome;
    outcome.error = records::kafka_error(*verdict.reject);
    outcome.message = verdict.message.empty() ? std::string(records::explain(*verdict.reject)) : verdict.message;
    for (const records::RecordIssue& issue : verdict.record_issues)
      outcome.record_errors.push_back({issue.batch_index, issue.message});
    outcome.log_start_offset = records::is_refused_before_log(*verdict.reject) ? no_offset : store_.start();
    ++counters_.appends_refused;
    schemas_.count_rejected(verdict.schema_issues);
    appends_.on_admitted(job.ticket, std::move(outcome));
    return;
  }
  // These bytes belong to this request alone: the frame was received for it and goes nowhere else.
  const auto at = static_cast<std::size_t>(batch.data() - job.records.data());
  const MutableBytes own = job.records.writable().subspan(at, batch.size());
  admit(job, own, verdict);
}

// An unknown producer may begin at any sequence, so its next batch could overtake one that has to be sent again.
void Partition::note_deferred_batch(ProducerId producer) {
  if (producer >= 0 && !store_.admission().producers().find(producer))
    only_first_batches_until_ = reactor_.now() + in_flight_time;
}

bool Partition::lacks_memory_for_producer(const log::BatchFacts& batch) {
  if (!batch.has_producer_id()) return false;
  const log::ProducerTable& producers = store_.admission().producers();
  const bool has_memory =
      has_memory_for_producers(validation_thread_.memory(), store_.is_tiered() ? producers.size() : 0);
  const bool may_overtake = batch.base_sequence != 0 && reactor_.now() < only_first_batches_until_;
  if ((has_memory && !may_overtake) || producers.find(batch.producer_id)) return false;
  if (!has_memory) note_deferred_batch(batch.producer_id);
  return true;
}

void Partition::admit(const AppendJob& job, MutableBytes batch, const records::Verdict& verdict) {
  // The state may have changed during a sliced validation.
  const ErrorCode error = check_append(job);
  if (error != ErrorCode::none) {
    refuse(job, error);
    return;
  }
  const log::BatchFacts facts = log::facts_of({.bytes = batch, .position = 0, .magic = records::current_magic});
  if (skips_marker(facts)) {
    const replica::TicketId skipped = job.ticket;
    appends_.on_admitted(skipped, {});
    appends_.on_completed(skipped, ErrorCode::none);
    return;
  }
  if (job.right.origin == records::AppendOrigin::client && lacks_memory_for_producer(facts))
    return refuse(job, ErrorCode::not_enough_replicas, std::string(new_producer_refusal));
  log::LeaderWrite write;
  write.leader_epoch = leader_epoch_;
  write.segment_bytes_max = store_.settings().segment_bytes;
  write.terms = {.origin = job.right.origin,
                 .transaction_version = job.right.marker_version,
                 .connection = job.right.marker_connection,
                 .guard = job.right.guard,
                 .verification = job.right.verification == Verification::required ? log::Verification::required
                                                                                  : log::Verification::disabled};
  const log::LeaderDecision decision = store_.admission().admit(facts, write);
  AppendOutcome outcome;
  outcome.log_start_offset = store_.start();
  switch (decision.answer) {
    case log::LeaderAnswer::reject:
      if (decision.reject == log::AppendReject::too_many_producers) note_deferred_batch(facts.producer_id);
      outcome.error = log::kafka_error(decision.reject);
      outcome.message = log::explain(decision.reject);
      ++counters_.appends_refused;
      appends_.on_admitted(job.ticket, std::move(outcome));
      return;
    case log::LeaderAnswer::duplicate:
      ++counters_.duplicates;
      outcome.log_append_time_ms = decision.timestamp;
      break;
    case log::LeaderAnswer::append: {
      records::Stamp stamp;
      stamp.base_offset = decision.base_offset;
      stamp.leader_epoch = leader_epoch_;
      stamp.timestamp_type = rules_.timestamp_type;
      stamp.max_timestamp = verdict.max_timestamp;
      records::stamp(batch, stamp);
      if (stamp.timestamp_type == records::TimestampType::log_append_time)
        outcome.log_append_time_ms = verdict.max_timestamp;
      log::BatchFacts placed = facts.placed_at(decision.base_offset, leader_epoch_);
      placed.max_timestamp = verdict.max_timestamp;
      store_.append(batch, placed, followers());
      if (DiskBudget* const budget = store_.disk().budget) budget->charge(batch.size());
      if (job.right.marker_connection != Instant{}) store_.note_marker(facts.producer_id, job.right.marker_connection);
      appended_bytes_ += batch.size();
      above_watermark_.push_back({decision.last_offset + 1, appended_bytes_});
      break;
    }
  }
  outcome.base_offset = decision.base_offset;
  const replica::TicketId ticket = job.ticket;
  appends_.on_admitted(ticket, std::move(outcome));
  switch (job.options.acks) {
    case Acks::none:
      if (store_.segments().unwritten_bytes() <= unwritten_max) {
        note_acks_one(decision.last_offset + 1);
        settle();
        appends_.on_completed(ticket, ErrorCode::none);
        break;
      }
      [[fallthrough]];  // backpressure: the disk is behind
    case Acks::leader:
      note_acks_one(decision.last_offset + 1);
      leader_->wait(ticket, decision.last_offset + 1, replica::Need::local);
      settle();
      break;
    case Acks::all:
      leader_->wait(ticket, decision.last_offset + 1, replica::Need::in_sync);
      settle();
      break;
  }
}

void Partition::note_acks_one(Offset end) {
  if (acks_one_ == nullptr || acks_one_->is_expired) {
    if (leader_->followers().empty()) return;
    acks_one_ = lease_.declare(identity_.id.topic_id);
    if (acks_one_ == nullptr) return;
  }
  acks_one_->last_write = reactor_.now();
  acks_one_end_ = std::max(acks_one_end_, end);
  check_lease();
}

void Partition::check_lease() {
  if (acks_one_ == nullptr) return;
  const bool is_allowed = reactor_.precise_now() < acks_one_->local_acks_until;
  leader_->set_local_acks(is_allowed ? replica::LocalAcks::allowed : replica::LocalAcks::withheld);
}

void Partition::on_lease_renewed() {
  check_lease();
  settle();
}

TransactionResult Partition::begin_transaction(const TransactionQuery& query) {
  if (const ErrorCode error = check_leader(no_epoch); error != ErrorCode::none) return {.error = error};
  if (!store_.settings().mirror.empty()) return {.error = ErrorCode::policy_violation};
  const log::ProducerTable& producers = store_.admission().producers();
  const std::optional<log::ProducerEntry> known = producers.find(query.producer_id);
  if (known && query.epoch < known->epoch) return {.error = ErrorCode::invalid_producer_epoch};
  if (producers.has_open_transaction(query.producer_id, query.epoch)) return {};
  log::BatchFacts facts;
  facts.producer_id = query.producer_id;
  facts.producer_epoch = query.epoch;
  facts.base_sequence = query.base_sequence;
  const log::VerificationGuard guard = store_.start_verification(
      facts, query.bumps_epochs ? log::EpochBump::supported : log::EpochBump::unsupported, reactor_.wall_now());
  // Too many verifications are pending. Clients retry on this error.
  if (guard == log::no_guard) return {.error = ErrorCode::not_enough_replicas};
  return {.guard = guard};
}

bool Partition::has_open_transaction(ProducerId producer, std::int16_t epoch) const {
  return leads() && store_.admission().producers().has_open_transaction(producer, epoch);
}

void Partition::refuse(const AppendJob& job, ErrorCode error, std::string message) {
  AppendOutcome outcome;
  outcome.error = error;
  outcome.message = std::move(message);
  if (error == ErrorCode::kafka_storage_error && lacks_space(*this, job))
    outcome.message = full_disk_text(identity_.self);
  if (error == ErrorCode::kafka_storage_error && end_check_ == EndCheck::blocked)
    outcome.message =
        "Writes are refused because the local log may have lost its latest records, so new records could reuse offsets "
        "that are already in remote storage. See the broker's log for the remedy.";
  if (job.options.mirror != nullptr && leads()) outcome.base_offset = store_.end();
  outcome.log_start_offset = store_.start();
  ++counters_.appends_refused;
  appends_.on_admitted(job.ticket, std::move(outcome));
}

}  // namespace highwater::engine
