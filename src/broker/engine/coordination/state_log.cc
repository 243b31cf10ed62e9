#include "broker/engine/coordination/state_log.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/engine/replication/partition/partition.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

using api::ErrorCode;

struct StateLog::Append final : AppendWaiter, Deadline {
  explicit Append(StateLog& owner) : log(owner) {}

  void on_appended() override {
    is_done = true;
    log.on_appended(call.parts.front().outcome.error);
  }
  void on_given_up() override {
    is_done = true;
    log.on_appended(ErrorCode::not_leader_or_follower);
  }

  void on_deadline() override {
    // For the requests that join this append later.
    log.deps_.deadlines.set(log.deps_.reactor.now() + log.options_.commit_timeout, *this);
    for (Release& release : std::exchange(releases, {})) release(ErrorCode::request_timed_out);
  }

  StateLog& log;
  AppendCall call{*this};
  std::vector<Release> releases;
  bool is_done = false;
};

StateLog::StateLog(Deps deps, Partition& partition, Options options)
    : deps_(deps), id_(partition.identity().id), partition_(partition), options_(options) {}

StateLog::~StateLog() { fail(ErrorCode::not_coordinator); }

void StateLog::add(std::vector<coordination::StateRecord> records, std::vector<Release> releases) {
  if (failure_ != ErrorCode::none) {
    for (Release& release : releases) release(failure_);
    return;
  }
  if (HW_PLANTED("commit_answered_before_append")) {
    for (Release& release : std::exchange(releases, {})) release(ErrorCode::none);
  }
  if (records.empty() && steps_.empty()) {
    // Nothing was written in this turn: the answers wait for the last append under way.
    if (appends_.empty() || HW_PLANTED("offsets_read_before_append")) {
      for (Release& release : releases) release(ErrorCode::none);
    } else {
      for (Release& release : releases) appends_.back()->releases.push_back(std::move(release));
    }
    return;
  }
  if (!records.empty()) steps_.push_back(std::move(records));
  for (Release& release : releases) waiting_.push_back(std::move(release));
  deps_.reactor.request_turn_end(*this);
}

namespace {

std::size_t size_of(const std::vector<coordination::StateRecord>& step) {
  constexpr std::size_t around = 16;  // lengths and deltas of one record
  std::size_t bytes = 0;
  for (const coordination::StateRecord& record : step)
    bytes += around + record.key.size() + (record.value.has_value() ? record.value->size() : 0);
  return bytes;
}

void append_to(records::BatchBuilder& batch, const coordination::StateRecord& record, std::int64_t now) {
  records::NewRecord added{.timestamp = now, .key = records::Nullable::of(record.key)};
  if (record.value.has_value()) added.value = records::Nullable::of(*record.value);
  batch.append(added);
}

}  // namespace

std::size_t StateLog::batch_bytes_max() const {
  const auto& settings = partition_.store().settings();
  return static_cast<std::size_t>(std::min(settings.max_message_bytes, settings.segment_bytes));
}

bool StateLog::can_store(const coordination::StateRecord& record) const {
  if (records::batch_header_size + size_of({record}) <= batch_bytes_max()) return true;
  // Compressed it may still be small enough.
  records::BatchOptions options;
  options.codec = options_.codec;
  records::BatchBuilder batch(options);
  append_to(batch, record, deps_.reactor.wall_now().ms);
  return batch.finish().size() <= batch_bytes_max();
}

void StateLog::at_turn_end() {
  if (failure_ != ErrorCode::none) return deps_.owner.on_append_failed(failure_);
  write_now();
  release_committed();
}

namespace {

constexpr WriteRight coordinators_right{.origin = records::AppendOrigin::coordinator};

WriteRight right_of(const std::optional<coordination::InTransaction>& transaction) {
  WriteRight right = coordinators_right;
  if (!transaction) return right;
  right.verification = transaction->guard ? Verification::required : Verification::waived;
  right.guard = transaction->guard.value_or(0);
  return right;
}

records::BatchOptions options_of(const std::optional<coordination::InTransaction>& transaction, records::Codec codec) {
  records::BatchOptions options;
  options.codec = codec;
  if (!transaction) return options;
  options.producer_id = transaction->producer_id;
  options.producer_epoch = transaction->epoch;
  options.transactional = true;
  return options;
}

}  // namespace

void StateLog::write_now() {
  const std::vector<std::vector<coordination::StateRecord>> steps = std::exchange(steps_, {});
  if (steps.empty() || failure_ != ErrorCode::none) return;
  const std::int64_t now = deps_.reactor.wall_now().ms;
  const std::size_t bytes_max = batch_bytes_max();
  std::optional<records::BatchBuilder> batch;
  std::optional<coordination::InTransaction> transaction;  // of the batch
  std::size_t bytes = records::batch_header_size;
  const auto finish = [&] {
    if (!batch.has_value()) return;
    begin_append(batch->finish(), right_of(transaction));
    batch.reset();
    bytes = records::batch_header_size;
  };
  for (const std::vector<coordination::StateRecord>& step : steps) {
    if (bytes + size_of(step) > bytes_max) finish();
    for (const coordination::StateRecord& record : step) {
      const std::size_t size = size_of({record});
      if (bytes + size > bytes_max || record.transaction != transaction) finish();
      if (!batch.has_value()) {
        transaction = record.transaction;
        batch.emplace(options_of(transaction, options_.codec));
      }
      bytes += size;
      append_to(*batch, record, now);
    }
  }
  // The answers of the turn belong to its last batch. An append may end, or fail, before begin_append() returns.
  std::vector<Release> releases = std::exchange(waiting_, {});
  finish();
  release_with_newest(std::move(releases));
}

void StateLog::release_with_newest(std::vector<Release> releases) {
  if (appends_.empty() || failure_ != ErrorCode::none) {
    for (Release& release : releases) release(failure_);
  } else {
    for (Release& release : releases) appends_.back()->releases.push_back(std::move(release));
  }
}

void StateLog::add_marker(std::vector<std::uint8_t> batch, std::int16_t transaction_version, Release release) {
  write_now();
  WriteRight right = coordinators_right;
  right.marker_version = transaction_version;
  begin_append(std::move(batch), right);
  std::vector<Release> releases;
  releases.push_back(std::move(release));
  release_with_newest(std::move(releases));
  deps_.reactor.request_turn_end(*this);
}

void StateLog::begin_append(std::vector<std::uint8_t> batch, WriteRight right) {
  if (failure_ != ErrorCode::none) return;
  Append& append = *appends_.emplace_back(std::make_unique<Append>(*this));
  append.call.options.acks = Acks::all;
  append.call.parts.push_back({.id = id_, .records = Slice::copy_of(batch), .right = right});
  if (!deps_.host.append_here(append.call)) {
    append.is_done = true;
    on_appended(ErrorCode::not_leader_or_follower);
  }
  if (!append.is_done) deps_.deadlines.set(deps_.reactor.now() + options_.commit_timeout, append);
}

// The partition calls this in the middle of its own work, so nothing is appended or destroyed here: at_turn_end() does
// that.
void StateLog::on_appended(ErrorCode error) {
  if (error != ErrorCode::none && failure_ == ErrorCode::none) failure_ = error;
  deps_.reactor.request_turn_end(*this);
}

void StateLog::release_committed() {
  if (failure_ != ErrorCode::none) return;
  while (!appends_.empty() && appends_.front()->is_done) {
    const std::unique_ptr<Append> append = std::move(appends_.front());
    appends_.pop_front();
    for (Release& release : append->releases) release(ErrorCode::none);
  }
}

void StateLog::fail(ErrorCode error) {
  if (failure_ == ErrorCode::none) failure_ = error;
  for (const std::unique_ptr<Append>& append : std::exchange(appends_, {}))
    for (Release& release : append->releases) release(error);
  for (Release& release : std::exchange(waiting_, {})) release(error);
}

}  // namespace highwater::engine
