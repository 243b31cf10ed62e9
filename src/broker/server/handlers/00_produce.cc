// Produce: records to the leaders of their partitions.
// v7 zstd · v8 errors per record (KIP-467) · v9 flexible · v10 leader hint (KIP-951) · v13 topic ids (KIP-516)
// A mirror append is this request with `acks` of our own (docs/dev/formats/wire.md#mirror-appends).
#include <absl/container/flat_hash_map.h>
#include <absl/container/inlined_vector.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "broker/engine/coordination/txn_writes.h"
#include "broker/engine/replication/replica_manager/append_calls.h"
#include "broker/engine/replication/replica_manager/append_waits.h"
#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/server/handlers/handlers.h"
#include "broker/server/handlers/leader_hint.h"
#include "broker/server/network/core_activity.h"
#include "broker/server/network/dispatch.h"
#include "broker/server/network/pipeline.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/api/mirror.h"
#include "common/protocol/api/restore_lock.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/produce_request.h"
#include "common/protocol/messages/produce_response.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/batch_validation.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::ProduceRequest;
using messages::ProduceResponse;
using Partition = ProduceResponse::PartitionProduceResponse;

// The client id with which Apache's own tools may write to internal topics.
constexpr std::string_view internal_client = "__admin_client";

// Where in the response an outcome belongs.
struct AnswerIndex {
  std::size_t topic;
  std::size_t partition;
  // For metrics. The count is used only after the partition has validated it.
  std::uint32_t bytes = 0;
  std::uint32_t record_count = 0;
};

// What goes to the partitions, where in the response each outcome belongs, and the response as far as it is known
// before.
struct Plan {
  ProduceResponse& response;
  absl::InlinedVector<engine::AppendCall::Part, 1>& parts;
  absl::InlinedVector<AnswerIndex, 1>& indexes;
};

bool is_acks(std::int16_t acks) { return acks >= -1 && acks <= 1; }

bool is_mirror_append(const ProduceRequest& request, const RequestContext& context) {
  return request.acks == api::mirror_acks && request.transactional_id && api::produce_uses_topic_ids(context.version());
}

// Empty if the topic is no mirror.
std::string read_only_text(const metadata::MetadataImage& image, const Uuid& topic_id) {
  const metadata::TopicImage* topic = image.find_topic(topic_id);
  if (topic == nullptr) return {};
  const metadata::ConfigValues& values = image.configs(metadata::ResourceType::topic, topic->name);
  const auto mirror = values.find(api::mirror_topic_key);
  if (mirror == values.end()) return {};
  if (mirror->second.starts_with(api::restore_lock_prefix))
    return fmt::format("Topic {} is read-only until `highwater topic restore` has finished.", topic->name);
  return fmt::format(
      "Topic {} is a read-only mirror ({}={}). Write to its source, or end the mirror with `highwater mirror promote`.",
      topic->name, api::mirror_topic_key, mirror->second);
}

// A client's append has one batch, a mirror's any number.
std::uint32_t count_records(ByteView batches) {
  std::uint32_t count = 0;
  records::for_each_batch(batches, [&count](const records::RawBatch& batch) {
    if (batch.has_header()) count += static_cast<std::uint32_t>(batch.view().record_count());
  });
  return count;
}

bool names_partition(const RequestContext& context, std::string_view topic, std::int32_t partition) {
  const metadata::TopicImage* image = context.image->find_topic(topic);
  return image != nullptr && image->find_partition(partition) != nullptr &&
         context.allows(Operation::write, Resource::topic, topic, Audit::quiet);
}

// Before it looks at topics, Kafka takes the first batch of each partition until it finds a transactional one. One that
// cannot be a batch at all then fails the request for every partition (RequestUtils.hasTransactionalRecords).
struct RequestError {
  ErrorCode code = ErrorCode::none;
  std::string message;
  std::optional<txn::Producer> producer;  // who writes in a transaction, where nothing is wrong
};

bool may_write_in_transaction(const ProduceRequest& request, const RequestContext& context) {
  return request.transactional_id &&
         context.allows(Operation::write, Resource::transactional_id, request.transactional_id->view());
}

RequestError request_error(const ProduceRequest& request, const RequestContext& context) {
  const bool asks_codecs = !api::produce_allows_zstd(context.version());
  RequestError result;
  bool has_transactional_batch = false;
  for (const auto& topic : request.topic_data) {
    for (const auto& partition : topic.partition_data) {
      if (!partition.records) continue;
      records::BatchScanner scanner(partition.records->view());
      const auto first = scanner.next();
      const bool broken =
          scanner.end() == records::ScanEnd::length_too_small || scanner.end() == records::ScanEnd::unknown_magic;
      if (!first && broken && !has_transactional_batch)
        return {ErrorCode::corrupt_message, records::describe_break(partition.records->view()), {}};
      if (!first || !first->has_header()) continue;
      if (first->view().is_transactional()) {
        const txn::Producer producer{first->view().producer_id(), first->view().producer_epoch()};
        if (!may_write_in_transaction(request, context))
          return {ErrorCode::transactional_id_authorization_failed, {}, {}};
        has_transactional_batch = true;
        // Without an id there is nobody whose transaction it could be: Kafka takes the batch as any other.
        if (producer.id >= 0 && result.producer.value_or(producer) != producer)
          return {ErrorCode::invalid_producer_id_mapping, {}, {}};
        if (producer.id >= 0) result.producer = producer;
      }
      // Until it may carry zstd, Kafka asks every batch for its codec, and one that there is not fails the request.
      if (asks_codecs && !first->view().has_known_codec() &&
          names_partition(context, topic.name.view(), partition.index))
        result.code = ErrorCode::unknown_server_error;
    }
  }
  return result;
}

class Planner {
 public:
  Planner(const ProduceRequest& request, const RequestContext& context, Plan plan)
      : request_(request),
        context_(context),
        by_id_(api::produce_uses_topic_ids(context.version())),
        is_mirror_(is_mirror_append(request, context)),
        whole_request_(is_mirror_ ? RequestError{} : request_error(request, context)),
        plan_(plan) {
    const bool names_many = request.topic_data.size() > 1 ||
                            (request.topic_data.size() == 1 && request.topic_data.front().partition_data.size() > 1);
    if (names_many) repeats_.emplace();
  }

  void make() {
    plan_.response.responses.reserve(request_.topic_data.size());
    for (const auto& topic : request_.topic_data) add_topic(topic);
  }

  // Who writes, when that is done in a transaction.
  std::optional<engine::TxnWriter> transaction() const {
    if (!whole_request_.producer) return std::nullopt;
    const std::int16_t version = context_.version();
    const auto support = api::produce_joins_transaction(version) ? engine::ClientSupport::joins
                         : api::produce_knows_abortable(version) ? engine::ClientSupport::new_errors
                                                                 : engine::ClientSupport::old_errors;
    return engine::TxnWriter{request_.transactional_id->str(), *whole_request_.producer, support};
  }

 private:
  void add_topic(const ProduceRequest::TopicProduceData& asked) {
    const metadata::TopicImage* image =
        by_id_ ? context_.image->find_topic(asked.topic_id) : context_.image->find_topic(asked.name.view());
    if (asked.partition_data.empty()) return;
    const std::size_t number = number_of(asked, image);
    auto& answers = plan_.response.responses[number].partition_responses;
    const ErrorCode of_topic = topic_error(asked, image);
    answers.reserve(answers.size() + asked.partition_data.size());
    for (const auto& data : asked.partition_data) {
      if (of_topic == ErrorCode::none && replaces(image->id, data)) continue;
      const ErrorCode error = partition_error(of_topic, image, data);
      if (error != ErrorCode::none && repeats_ && !repeats_->failed.emplace(number, data.index).second) continue;
      if (error == ErrorCode::none) add_part({image->id, data.index}, data, {number, answers.size()});
      Partition& partition = answers.emplace_back();
      partition.index = data.index;
      partition.base_offset = no_offset;
      partition.error_code = api::wire_code(error);
      if (!whole_request_.message.empty()) partition.error_message = wire::Text(whole_request_.message);
    }
  }

  void add_part(const TopicPartition& id, const ProduceRequest::PartitionProduceData& data, AnswerIndex index) {
    if (repeats_) repeats_->planned.emplace(id, plan_.parts.size());
    engine::AppendCall::Part& part = plan_.parts.emplace_back();
    part.id = id;
    part.records = records_of(data);
    plan_.indexes.push_back(index);
  }

  // A topic that is named twice is answered once.
  std::size_t number_of(const ProduceRequest::TopicProduceData& asked, const metadata::TopicImage* image) {
    auto& topics = plan_.response.responses;
    if (repeats_) {
      const auto [known, is_new] =
          repeats_->topic_numbers.try_emplace({asked.name.view(), asked.topic_id}, topics.size());
      if (!is_new) return known->second;
    }
    auto& topic = topics.emplace_back();
    topic.name = image != nullptr ? wire::Text::borrow(image->name) : asked.name.owned();
    topic.topic_id = asked.topic_id;
    return topics.size() - 1;
  }

  Slice records_of(const ProduceRequest::PartitionProduceData& data) const {
    const ByteView bytes = data.records ? data.records->view() : ByteView();
    return bytes.empty() ? Slice() : context_.slice_of(bytes);
  }

  // Of a partition that is named twice, Kafka takes and answers the last records only.
  bool replaces(const Uuid& topic, const ProduceRequest::PartitionProduceData& data) {
    if (!repeats_) return false;
    const auto found = repeats_->planned.find(TopicPartition{topic, data.index});
    if (found == repeats_->planned.end()) return false;
    plan_.parts[found->second].records = records_of(data);
    return true;
  }

  ErrorCode topic_error(const ProduceRequest::TopicProduceData& asked, const metadata::TopicImage* image) const {
    if (whole_request_.code != ErrorCode::none) return whole_request_.code;
    if (image == nullptr && by_id_) return ErrorCode::unknown_topic_id;
    const std::string_view name = image != nullptr ? std::string_view(image->name) : asked.name.view();
    const Operation needed = is_mirror_ ? Operation::alter : Operation::write;
    if (!context_.allows(needed, Resource::topic, name)) return ErrorCode::topic_authorization_failed;
    return image == nullptr ? ErrorCode::unknown_topic_or_partition : ErrorCode::none;
  }

  ErrorCode partition_error(ErrorCode topic_error, const metadata::TopicImage* image,
                            const ProduceRequest::PartitionProduceData& data) const {
    if (topic_error != ErrorCode::none) return topic_error;
    if (image->find_partition(data.index) == nullptr) return ErrorCode::unknown_topic_or_partition;
    if (!is_acks(request_.acks) && !is_mirror_) return error_before_acks(data);
    const bool internal = api::is_internal_topic(image->name) && context_.client_id() != internal_client;
    return internal ? ErrorCode::invalid_topic_exception : ErrorCode::none;
  }

  // What may not even be sent is told before the acks are looked at (ProduceRequest.validateRecords).
  ErrorCode error_before_acks(const ProduceRequest::PartitionProduceData& data) const {
    records::ProduceTerms terms;
    terms.zstd_allowed = api::produce_allows_zstd(context_.version());
    const ByteView bytes = data.records ? data.records->view() : ByteView();
    records::BatchValidation validation(bytes, {}, terms);
    if (validation.step(0) == records::Progress::more) return ErrorCode::invalid_required_acks;
    const auto reject = validation.verdict().reject;
    return reject && records::is_refused_before_log(*reject) ? records::kafka_error(*reject)
                                                             : ErrorCode::invalid_required_acks;
  }

  const ProduceRequest& request_;
  const RequestContext& context_;
  const bool by_id_;
  const bool is_mirror_;
  const RequestError whole_request_;
  Plan plan_;
  // Only of a request that names several partitions: else nothing can be named twice.
  struct Repeats {
    absl::flat_hash_map<TopicPartition, std::size_t, TopicPartitionHash> planned;  // to the number of its part
    std::map<std::pair<std::string_view, Uuid>, std::size_t> topic_numbers;        // in the response
    std::set<std::pair<std::size_t, std::int32_t>> failed;                         // number of the topic, partition
  };
  std::optional<Repeats> repeats_;
};

// Kafka's timeout counts the wait for other replicas, and a write of its own is done before it looks at the time. Ours
// waits for the disk too, so that a shorter time would fail what Kafka acknowledges.
constexpr std::int32_t least_timeout_ms = 1000;

// A request with an invalid `acks` has been rejected before.
engine::AppendOptions append_options(const ProduceRequest& request, const RequestContext& context) {
  const bool is_mirror = is_mirror_append(request, context);
  return {.acks = is_mirror ? engine::Acks::all : static_cast<engine::Acks>(request.acks),
          .deadline = context.received + Duration::from_ms(std::max(request.timeout_ms, least_timeout_ms)),
          .zstd_allowed = api::produce_allows_zstd(context.version()),
          .mirror = is_mirror ? std::make_shared<const std::string>(request.transactional_id->view()) : nullptr};
}

// For these Kafka does not tell where the log starts; for whatever else is wrong with records it does.
bool hides_log_start(ErrorCode error) {
  return error == ErrorCode::unknown_topic_or_partition || error == ErrorCode::unknown_topic_id ||
         error == ErrorCode::not_leader_or_follower || error == ErrorCode::message_too_large ||
         error == ErrorCode::record_list_too_large || error == ErrorCode::corrupt_message ||
         error == ErrorCode::kafka_storage_error;
}

bool any_failed(const ProduceResponse& response) {
  for (const auto& topic : response.responses) {
    for (const Partition& partition : topic.partition_responses) {
      if (partition.error_code != 0) return true;
    }
  }
  return false;
}

// Clients retry the other errors routinely, and a write that has timed out may be in the log.
bool is_rejection(ErrorCode error) {
  return counts_as_failure(error) && error != ErrorCode::concurrent_transactions &&
         error != ErrorCode::request_timed_out && error != ErrorCode::not_enough_replicas_after_append &&
         error != ErrorCode::not_coordinator && error != ErrorCode::coordinator_not_available &&
         error != ErrorCode::coordinator_load_in_progress;
}

class DirectProduce final : public DirectRequest, private engine::AppendWaiter {
 public:
  DirectProduce(RequestContext&& context, DirectSlot slot) : context_(std::move(context)), slot_(slot) {}

  void begin() override;
  Answer answer(wire::Writer& out) override;
  void describe(RequestRecord& record) const override;

 private:
  void on_appended() override { slot_.owner.direct_done(slot_.number); }
  void refuse(Answer refusal);
  void charge();
  void note_sizes();
  void count(ServerMetrics& metrics) const;
  void count(ClientUsage& usage) const;
  void count_rejected(ClientUsage& usage) const;
  std::string_view rejection_reason(const Partition& partition) const;
  bool append_here();
  io::Task<void> append_elsewhere();
  void fill(const AnswerIndex& index, const engine::AppendCall::Part& part);

  engine::AppendCall call_{*this};
  RequestContext context_;
  DirectSlot slot_;
  ProduceRequest request_;
  ProduceResponse response_;
  absl::InlinedVector<AnswerIndex, 1> indexes_;
  std::optional<engine::TxnWriter> transaction_;
  bool follows_open_transaction_ = false;  // which may end on the way
  std::optional<Answer> refusal_;
  std::optional<io::TaskGroup> elsewhere_;
};

void DirectProduce::begin() {
  pipeline::look_up_quotas(context_);
  wire::Reader reader(context_.frame.view().subspan(context_.header.size));
  if (!decode(reader, context_.version(), request_)) return refuse(pipeline::refuse(context_, reader.error()));
  if (pipeline::authorize(context_, rule::per_resource) != pipeline::Admission::admitted)
    return refuse(pipeline::not_ready(context_));
  if (context_.peer.quotas) charge();
  if (context_.record != nullptr) record_names(request_, *context_.image, *context_.record);
  Planner planner(request_, context_, {response_, call_.parts, indexes_});
  planner.make();
  transaction_ = planner.transaction();
  call_.options = append_options(request_, context_);
  note_sizes();
  // The bytes of the frame belong to the records from here on.
  context_.frame = {};
  context_.header.client_id.reset();
  if (call_.parts.empty()) return on_appended();
  if (append_here()) return context_.peer.affinity.note(context_.doors.partitions->self());
  elsewhere_.emplace(context_.doors.reactor->ready());
  elsewhere_->spawn(append_elsewhere());
}

bool DirectProduce::append_here() {
  engine::PartitionRouter& partitions = *context_.doors.partitions;
  if (transaction_) {
    const txn::Producer& producer = transaction_->producer;
    if (context_.doors.txn_writes->is_waiting(producer.id)) return false;
    if (!partitions.is_open_here(call_, producer.id, producer.epoch)) return false;
    follows_open_transaction_ = true;
  }
  return partitions.append_here(call_);
}

// For partitions of other cores, such as cannot take anything, and those that a transaction has not written to yet.
io::Task<void> DirectProduce::append_elsewhere() {
  follows_open_transaction_ = false;
  std::vector<engine::AppendPart> asked;
  asked.reserve(call_.parts.size());
  for (engine::AppendCall::Part& part : call_.parts) asked.push_back({part.id, std::move(part.records)});
  engine::PartitionRouter& partitions = *context_.doors.partitions;
  context_.peer.affinity.note(partitions.owner_of_all(asked));
  std::vector<engine::AppendOutcome> outcomes;
  if (transaction_) {
    outcomes = co_await context_.doors.txn_writes->append(std::move(*transaction_), std::move(asked), call_.options);
  } else {
    outcomes = co_await partitions.append(std::move(asked), call_.options);
  }
  for (std::size_t i = 0; i < outcomes.size(); ++i) call_.parts[i].outcome = std::move(outcomes[i]);
  on_appended();
}

// Charged before the append, so that the requests pipelined behind this one already wait.
void DirectProduce::charge() {
  if (const QuotaShare* bytes = context_.quota(QuotaType::produce))
    context_.throttle_for(bytes->record(static_cast<double>(context_.frame.size()), context_.received));
  if (request_.acks == 0) return context_.exempt_from_request_quota();
  pipeline::charge(context_);
  context_.peer.quotas->start_timer(context_.received);  // validation counts toward the next request
}

void DirectProduce::note_sizes() {
  for (std::size_t i = 0; i < call_.parts.size(); ++i) {
    const ByteView batch = call_.parts[i].records.view();
    if (batch.size() < records::batch_header_size) continue;
    indexes_[i].bytes = static_cast<std::uint32_t>(batch.size());
    indexes_[i].record_count = call_.options.mirror != nullptr
                                   ? count_records(batch)
                                   : static_cast<std::uint32_t>(records::BatchView(batch).record_count());
  }
}

void DirectProduce::count(ServerMetrics& metrics) const {
  for (std::size_t i = 0; i < call_.parts.size(); ++i) {
    const engine::AppendCall::Part& part = call_.parts[i];
    if (part.outcome.error == ErrorCode::none) {
      metrics.add(part.id.topic_id,
                  {.records_in = indexes_[i].record_count, .bytes_in = indexes_[i].bytes, .produces = 1});
    } else {
      metrics.add(part.id.topic_id,
                  {.produces = 1, .failed_produces = counts_as_failure(part.outcome.error) ? 1U : 0U});
    }
  }
}

void DirectProduce::count(ClientUsage& usage) const {
  const AnswerIndex* index = indexes_.data();
  for (const engine::AppendCall::Part& part : call_.parts) {
    if (part.outcome.error == ErrorCode::none) {
      activity::Traffic& traffic = usage.traffic(part.id);
      traffic.records_in += index->record_count;
      traffic.bytes_in += index->bytes;
    }
    ++index;
  }
}

void DirectProduce::count_rejected(ClientUsage& usage) const {
  for (const auto& topic : response_.responses) {
    const metadata::TopicImage* image = context_.image->find_topic(topic.name.view());
    for (const Partition& partition : topic.partition_responses) {
      const ErrorCode error = api::error_from_wire(partition.error_code);
      if (!is_rejection(error)) continue;
      const bool exists = image != nullptr && image->find_partition(partition.index) != nullptr;
      ++(exists ? usage.traffic({image->id, partition.index}).rejected_writes : usage.counters.rejected_writes);
      context_.doors.activity->rejected_writes.warn(usage, context_.doors.reactor->now(), [&] {
        return fmt::format("a write to {}-{} was rejected with {}: {}", recorded_name(topic.name), partition.index,
                           api::error_name(error), rejection_reason(partition));
      });
    }
  }
}

// The response often has only the code, as Kafka's does.
std::string_view DirectProduce::rejection_reason(const Partition& partition) const {
  if (!partition.record_errors.empty() && partition.record_errors.front().batch_index_error_message)
    return partition.record_errors.front().batch_index_error_message->view();
  if (partition.error_message) return partition.error_message->view();
  for (std::size_t i = 0; i < indexes_.size(); ++i) {
    const Partition& answered = response_.responses[indexes_[i].topic].partition_responses[indexes_[i].partition];
    if (&answered == &partition && !call_.parts[i].outcome.message.empty()) return call_.parts[i].outcome.message;
  }
  return api::error_text(api::error_from_wire(partition.error_code));
}

// The request's own text has gone with its frame.
void DirectProduce::describe(RequestRecord& record) const {
  context_.describe(record);
  record_topics(response_.responses, *context_.image, record);
  if (context_.doors.reactor->now() - context_.received < engine::AppendWaits::sample_interval) return;
  const engine::AppendWait wait = context_.doors.partitions->longest_wait(call_);
  if (const metadata::TopicImage* topic = context_.image->find_topic(wait.partition.topic_id))
    record.partition = {topic->name, wait.partition.index};
  record.disk = wait.disk;
  record.replication = wait.replication;
  record.follower = wait.follower;
}

void DirectProduce::refuse(Answer refusal) {
  refusal_ = std::move(refusal);
  slot_.owner.direct_done(slot_.number);
}

Answer DirectProduce::answer(wire::Writer& out) {
  if (refusal_) return std::move(*refusal_);
  for (std::size_t i = 0; i < call_.parts.size(); ++i) fill(indexes_[i], call_.parts[i]);
  if (context_.doors.metrics != nullptr) count(*context_.doors.metrics);
  if (context_.usage != nullptr) count(*context_.usage);
  const bool has_failed = any_failed(response_);
  if (has_failed) count_errors(response_, context_);
  if (has_failed && context_.usage != nullptr) count_rejected(*context_.usage);
  // Without acks nobody waits for an answer; a failure is told by closing, so that the client looks for new metadata.
  if (request_.acks == 0) return {has_failed ? AnswerKind::hang_up : AnswerKind::silent, {}, {}};
  write_answer(out, response_, context_);
  return {};
}

void DirectProduce::fill(const AnswerIndex& index, const engine::AppendCall::Part& part) {
  const engine::AppendOutcome& outcome = part.outcome;
  const ErrorCode error = follows_open_transaction_ ? engine::told_of_append(outcome.error) : outcome.error;
  Partition& partition = response_.responses[index.topic].partition_responses[index.partition];
  partition.error_code = api::wire_code(error);
  partition.base_offset = outcome.base_offset;
  partition.log_append_time_ms = outcome.log_append_time_ms;
  partition.log_start_offset = hides_log_start(error) ? no_offset : outcome.log_start_offset;
  if (error == ErrorCode::none) return;
  if (error == ErrorCode::invalid_txn_state && transaction_)
    partition.error_message = wire::Text(std::string("Partition was not added to the transaction"));
  // Of anything else that is wrong Kafka tells the code alone. Schema validation and a full disk explain their errors.
  const bool is_deferred =
      (error == ErrorCode::not_enough_replicas || error == ErrorCode::kafka_storage_error) && !outcome.message.empty();
  const bool is_mirror = call_.options.mirror != nullptr;
  if (!outcome.record_errors.empty() || is_deferred || (is_mirror && !outcome.message.empty()))
    partition.error_message = wire::Text(outcome.message);
  if (error == ErrorCode::policy_violation && !is_mirror) {
    const std::string text = read_only_text(*context_.image, part.id.topic_id);
    if (!text.empty()) partition.error_message = wire::Text(text);
  }
  for (const engine::RecordError& record : outcome.record_errors) {
    ProduceResponse::BatchIndexAndErrorMessage entry;
    entry.batch_index = record.batch_index;
    if (!record.message.empty()) entry.batch_index_error_message = wire::Text(record.message);
    partition.record_errors.push_back(std::move(entry));
  }
  if (error == ErrorCode::not_leader_or_follower && api::produce_carries_leader_hint(context_.version())) {
    hint_leader(context_, part.id, partition.current_leader, response_.node_endpoints);
  }
}

}  // namespace

std::unique_ptr<DirectRequest> produce(RequestContext&& context, DirectSlot slot) {
  return std::make_unique<DirectProduce>(std::move(context), slot);
}

}  // namespace highwater::server
