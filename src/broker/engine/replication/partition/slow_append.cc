// Appends that are too slow for one loop iteration (rule L1). Large batches are validated in slices or on the
// validation thread, recompression runs on a worker, and unknown schema ids are looked up. Later appends to the
// partition queue up, so offsets follow arrival order.
#include <algorithm>
#include <bit>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/replication/partition/partition.h"
#include "broker/engine/replication/partition/schema_validator.h"
#include "broker/engine/replication/partition/validation_thread.h"
#include "common/foundation/base/counted_charge.h"
#include "common/io/on_worker.h"
#include "common/protocol/records/batch_rewrite.h"

namespace highwater::engine {
namespace {

// zstd's usual levels need no more. A batch within it is validated however short memory is.
constexpr std::size_t usual_window_bytes = std::size_t{8} << 20;
constexpr std::string_view window_refusal =
    "The broker has too little free memory to decompress this batch. Use a lower compression level or smaller batches.";

}  // namespace

// The state of validation and rewriting. Shared with the worker, which may outlive the partition.
struct Partition::Slow {
  Slow(AppendJob append, const records::TopicRules& with_rules, const records::ProduceTerms& with_terms,
       std::string partition, SchemaValidator::Topic validated)
      : job(std::move(append)),
        rules(with_rules),
        name(std::move(partition)),
        terms(with_terms),
        topic(std::move(validated)) {
    terms.partition = name;
    begin_validation();
  }

  void begin_validation() { validation.emplace(job.records.view(), rules, terms); }
  void validate() {
    while (validation->step() == records::Progress::more) {
    }
  }
  // Frees the codec's window.
  void end_validation() {
    verdict = validation->take_verdict();
    if (!verdict.reject) batch = validation->batch().bytes();
    validation.reset();
  }
  void rewrite() {
    records::BatchRewrite anew(records::BatchView(batch), rules, verdict);
    while (anew.step() == records::Progress::more) {
    }
    verdict.reject = anew.reject();
    if (!verdict.reject) rewritten = anew.take();
  }

  AppendJob job;
  records::TopicRules rules;
  std::string name;
  records::ProduceTerms terms;
  SchemaValidator::Topic topic;  // as of the start
  std::vector<records::RefusedSchema> refused;
  std::optional<records::BatchValidation> validation;
  records::Verdict verdict;
  ByteView batch;  // inside the job's records, unless they are rejected
  std::vector<std::uint8_t> rewritten;
};

records::ProduceTerms Partition::terms_of(const AppendJob& job) const {
  records::ProduceTerms terms{.origin = job.right.origin,
                              .zstd_allowed = job.options.zstd_allowed,
                              .now = reactor_.wall_now(),
                              .partition = name_,
                              .shelf = &shelf_};
  if (validated_topic_ != nullptr && job.right.origin == records::AppendOrigin::client)
    terms.schemas = {validated_topic_->policy.key.has_value(), validated_topic_->policy.value.has_value()};
  return terms;
}

// Also for a queued append, so that one partition can keep the thread busy.
void Partition::offload(AppendJob& job) {
  ++counters_.validations_offloaded;
  job.offloaded =
      std::make_shared<OffloadedValidation>(validation_thread_.start({job.records, rules_, name_, terms_of(job)}));
}

bool Partition::continue_offloaded(AppendJob& job) {
  if (job.offloaded->ended.is_ready()) return finish_offloaded(job);
  validating_ = true;
  validating_ticket_ = job.ticket;
  tasks_.spawn(await_offloaded(std::move(job)));
  return true;
}

io::Task<void> Partition::await_offloaded(AppendJob job) {
  co_await std::move(job.offloaded->ended);
  const bool is_finished = finish_offloaded(job);
  validating_ = false;
  if (!is_finished) begin(job);
  pump();
}

bool Partition::finish_offloaded(AppendJob& job) {
  const std::shared_ptr<OffloadedBatch> result = std::exchange(job.offloaded, nullptr)->result;
  if (!result->verdict.has_value() || result->rules.timestamp_type != rules_.timestamp_type) return false;
  records::Verdict& verdict = *result->verdict;
  if (!verdict.reject && verdict.keeping != records::Keeping::as_is) return false;
  // The batches before this one may have been validated later.
  if (rules_.timestamp_type == records::TimestampType::log_append_time) verdict.max_timestamp = reactor_.wall_now().ms;
  finish(job, result->batch, verdict);
  return true;
}

void Partition::start_slowly(AppendJob job, const records::TopicRules& topic_rules, records::ProduceTerms terms) {
  // Steps that are too large for the loop run on a worker, which must not use this core's codec contexts.
  const bool elsewhere = records::steps_are_large(job.records.view());
  if (elsewhere) terms.shelf = nullptr;
  auto slow = std::make_shared<Slow>(std::move(job), topic_rules, terms, name_, validated_topic_);
  if (!elsewhere && try_finish(slow->job, *slow->validation, slow->terms)) return;
  ++counters_.validations_sliced;
  validating_ = true;
  validating_ticket_ = slow->job.ticket;
  tasks_.spawn(append_slowly(std::move(slow), elsewhere ? Where::worker : Where::loop));
}

io::Task<bool> Partition::validate_slowly(std::shared_ptr<Slow> slow, Where where) {
  if (where == Where::worker) {
    co_await io::on_worker(reactor_, slow, &Slow::validate);
    slow->end_validation();
    co_return true;
  }
  io::MemoryPool& windows = validation_thread_.windows();
  io::MemoryPool::Lease lease;
  CountedCharge<StateKind::decompression> charge;
  for (std::size_t worked = 0;;) {
    const std::size_t window = slow->validation->window_bytes();
    if (window > lease.bytes()) {
      lease = {};
      const std::size_t wanted = std::bit_ceil(window);
      if (auto free = windows.try_reserve(wanted)) {
        lease = std::move(*free);
      } else {
        // It starts again, so that it holds no window while it waits.
        slow->validation.reset();
        charge.set(worked = 0);
        lease = co_await windows.reserve(wanted);
        slow->begin_validation();
      }
    }
    // A window takes memory only as far as it is filled.
    const std::size_t filled = std::min(lease.bytes(), worked += records::validation_slice_bytes);
    charge.set(filled);
    const MemoryGauge& memory = validation_thread_.memory();
    if (filled > usual_window_bytes && memory.has_reached(MemoryPressure::exhausted)) {
      slow->validation.reset();
      co_return false;
    }
    // Compaction, recompression and lookups by time will need this window again, and cannot be refused.
    if (filled > usual_window_bytes && memory.limit() != 0 && std::cmp_greater(filled, memory.limit() / 8)) {
      slow->validation.reset();
      slow->verdict = {.reject = records::RejectReason::inflates_too_large, .message = std::string(window_refusal)};
      co_return true;
    }
    co_await reactor_.sleep_until(reactor_.now());
    if (slow->validation->step() != records::Progress::more) break;
  }
  slow->end_validation();
  co_return true;
}

io::Task<bool> Partition::check_schemas(std::shared_ptr<Slow> slow, Where where) {
  const schema::Batch batch = schema_batch(*slow->topic, identity_.id.index, records::BatchView(slow->batch),
                                           slow->verdict.schemas, reactor_.now());
  const schema::Decision decision = co_await schemas_.decide(slow->topic, batch);
  if (decision.action != schema::Action::reject) co_return decision.action == schema::Action::accept;
  // A second pass finds the records with these ids.
  for (const records::SchemaUse& use : decision.unregistered)
    slow->refused.push_back({use, schema::refusal_of(slow->topic->policy, use)});
  slow->terms.schemas.refused = slow->refused;
  slow->begin_validation();
  const bool is_validated = co_await validate_slowly(slow, where);
  co_return is_validated;
}

io::Task<void> Partition::append_slowly(std::shared_ptr<Slow> slow, Where where) {
  // This always suspends, so a queue of batches that need just one more step is not handled recursively.
  const bool is_validated = co_await validate_slowly(slow, where);
  records::Verdict& verdict = slow->verdict;
  bool is_decided = is_validated;
  if (is_validated && !verdict.reject && slow->terms.schemas.checks_any())
    is_decided = co_await check_schemas(slow, where);
  if (is_decided && !verdict.reject && verdict.keeping == records::Keeping::rewrite) {
    ++counters_.batches_rewritten;
    co_await io::on_worker(reactor_, slow, &Slow::rewrite);
  }
  if (!is_decided) {
    if (!is_validated) note_deferred_batch(records::BatchView(slow->job.records.view()).producer_id());
    // Every client retries this error and knows that nothing was written.
    refuse(slow->job, ErrorCode::not_enough_replicas,
           std::string(is_validated ? schemas_.deferral_message() : window_refusal));
  } else if (verdict.reject) {
    finish(slow->job, {}, verdict);
  } else if (verdict.keeping == records::Keeping::as_is) {
    finish(slow->job, slow->batch, verdict);
  } else {
    admit(slow->job, MutableBytes(slow->rewritten), verdict);
  }
  validating_ = false;
  pump();
}

}  // namespace highwater::engine
