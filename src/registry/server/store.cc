#include "registry/server/store.h"

#include <algorithm>
#include <chrono>
#include <random>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/secrets.h"
#include "common/io/linux/wait.h"
#include "common/protocol/api/error_code.h"

namespace highwater::registry {
namespace {

using Kind = kafka::Error::Kind;
using Clock = std::chrono::steady_clock;
using namespace std::chrono_literals;

constexpr auto refresh_limit = 2s;
constexpr auto catch_up_limit = 10s;
constexpr std::uint64_t max_logged_records = 100;

bool has_code(const kafka::Error& error, api::ErrorCode code) { return error.code == api::wire_code(code); }

bool is_too_large(const kafka::Error& error) {
  return has_code(error, api::ErrorCode::message_too_large) || has_code(error, api::ErrorCode::record_list_too_large);
}

bool is_permanent(const kafka::Error& error) {
  using enum api::ErrorCode;
  return error.kind == Kind::closed || error.kind == Kind::damaged || error.kind == Kind::unsupported ||
         is_too_large(error) || has_code(error, topic_authorization_failed) ||
         has_code(error, transactional_id_authorization_failed) || has_code(error, cluster_authorization_failed);
}

std::unexpected<Error> store_error(const kafka::Error& error) {
  if (is_too_large(error))
    return refuse(Code::too_large, "The schema exceeds max.message.bytes of the registry's topic: " + error.text);
  return refuse(is_permanent(error) ? Code::store : Code::timeout, "Error in the backend data store: " + error.text);
}

// Brokers create that topic on demand, unless they are fewer than its replicas.
bool lacks_transaction_log(const services::TopicLogOptions& options) {
  auto admin = kafka::Admin::open(options.client, *options.runtime);
  if (!admin) return false;
  const auto topic = admin->with({.timeout = 2s}).describe_topic("__transaction_state");
  return !topic && has_code(topic.error(), api::ErrorCode::unknown_topic_or_partition);
}

// The time is random, so that instances that fenced each other do not meet again.
void back_off(int attempts) {
  std::random_device random;
  const int limit = 20 << std::min(attempts, 6);
  io::wait_until(io::deadline_after(kafka::Milliseconds(std::uniform_int_distribution(5, limit)(random))));
}

Outcome<Json> response_of(Outcome<Change> change) {
  if (!change) return std::unexpected(std::move(change.error()));
  return std::move(change->response);
}

}  // namespace

struct Store::Write {
  const Decide& decide;
  Freshness freshness;
  Outcome<Change> change = {};
  std::uint64_t decided_at = 0;
  std::optional<Json> maybe_committed = {};  // the response of an attempt whose outcome is unknown

  bool has_records() const { return change && !change->records.empty(); }
  // A refusal counts only if it is based on the latest state.
  bool needs_writer() const { return has_records() || (!change && freshness == Freshness::unknown); }
};

Store::Store(StoreOptions options, const Logger& log)
    : options_(std::move(options)), log_(log), state_(options_.defaults) {}

Store::~Store() { stop(); }

void Store::stop() {
  if (topic_) topic_->stop();  // first, because its records start the other
  if (keyset_topic_) keyset_topic_->stop();
}

Result<std::unique_ptr<Store>> Store::open(StoreOptions options, const kafka::Runtime& runtime, const Logger& log) {
  options.log.runtime = runtime;
  std::unique_ptr<Store> store(new Store(std::move(options), log));
  services::TopicLogOptions topic_options = store->options_.log;
  topic_options.timeout = store->options_.write_timeout / 3;
  topic_options.on_record = std::bind_front(&Store::apply, store.get());
  auto topic = services::TopicLog::open(topic_options, log);
  if (!topic) return failure(topic.error().text);
  store->topic_ = std::move(*topic);
  if (!store->options_.secrets.empty()) {
    store->keys_.emplace(store->options_.secrets);
    store->use_keys();
    topic_options.topic = store->options_.keyset_topic;
    topic_options.needs_total_order = false;
    topic_options.on_record = std::bind_front(&Store::apply_keyset, store.get());
    auto keyset_topic = services::TopicLog::open(std::move(topic_options), log);
    if (!keyset_topic) return failure(keyset_topic.error().text);
    store->keyset_topic_ = std::move(*keyset_topic);
  }
  store->catch_up_.emplace(runtime, std::bind_front(&Store::read_to_end, store.get()));
  return store;
}

Result<void> Store::health() const {
  if (const auto healthy = topic_->health(); !healthy) return failure(healthy.error().text);
  return ready();
}

Result<void> Store::ready() const {
  if (const auto loaded = topic_->ready(); !loaded) return failure(loaded.error().text);
  if (!reads_keyset_) return {};
  if (const auto loaded = keyset_topic_->ready(); !loaded) return failure(loaded.error().text);
  return {};
}

kafka::Result<void> Store::read_to_end() {
  HW_TRY(topic_->read_to_end());
  return reads_keyset_ && !keyset_topic_->ready() ? keyset_topic_->read_to_end() : kafka::Result<void>();
}

void Store::apply(const kafka::Received& record) {
  const std::lock_guard lock(state_mutex_);
  ++applied_;
  const auto applied = state_.apply(record.key.value_or(""), record.value, record.timestamp);
  if (!applied && ++malformed_ <= max_logged_records)
    log_.warn("Skipped the record at offset {} of topic {}: {}", record.offset, record.topic,
              printable(applied.error().text));
  if (keyset_topic_ && state_.encrypted_count() > 0 && !reads_keyset_.exchange(true)) keyset_topic_->start();
}

void Store::apply_keyset(const kafka::Received& record) {
  const std::lock_guard lock(state_mutex_);
  if (!keys_ || !record.value || record.key != "default") return;  // the key is the tenant
  ++applied_;
  if (const auto added = keys_->add_keyset(*record.value); !added)
    log_.warn("Skipped the record at offset {} of topic {}: {}", record.offset, record.topic, added.error().text);
  use_keys();
}

void Store::use_keys() {
  state_.set_decrypt([this](std::string_view text) { return keys_ ? keys_->decrypt(text) : std::nullopt; });
}

std::vector<services::LogRecord> Store::records_of(const Change& change) const {
  const std::shared_lock lock(state_mutex_);
  std::vector<services::LogRecord> records;
  for (Record record : change.records) {
    if (keys_) record = keys_->encrypted(std::move(record), crypto::secure_random);
    records.push_back({std::move(record.key), std::move(record.value)});
  }
  return records;
}

Outcome<Freshness> Store::refresh() {
  if (ready()) return catch_up_->wait_unless_stalled(refresh_limit) ? Freshness::current : Freshness::unknown;
  if (catch_up_->wait(catch_up_limit)) return Freshness::current;
  if (const auto loaded = ready(); !loaded) return refuse(Code::unavailable, loaded.error().text);
  return Freshness::unknown;
}

Outcome<void> Store::catch_up() {
  if (const auto read = catch_up_->wait(catch_up_limit); !read) return store_error(read.error());
  return {};
}

void Store::decide(Write& write) const {
  const View state = view();
  if (std::exchange(write.decided_at, applied_ + 1) != applied_ + 1) write.change = write.decide(*state);
}

kafka::Result<void> Store::attempt(Write& write) {
  decide(write);
  if (!write.needs_writer()) return {};
  if (!write.has_records()) writer_.reset();  // it may have been fenced unnoticed
  if (!writer_) {
    auto fenced = topic_->fence(options_.transactional_id);
    if (!fenced) return std::unexpected(fenced.error());
    writer_.emplace(std::move(*fenced));
    ++takeovers_;
    write.freshness = Freshness::current;
    decide(write);
    if (!write.has_records()) return {};
  }
  const auto written = writer_->write(records_of(*write.change));
  if (written) {
    ++writes_;
    return {};
  }
  writer_.reset();
  write.freshness = Freshness::unknown;
  if (written.error().maybe_done) write.maybe_committed = write.change->response;
  return std::unexpected(written.error());
}

Outcome<Json> Store::write(Freshness freshness, const Decide& decide_change) {
  const auto deadline = Clock::now() + options_.write_timeout;
  Write write{decide_change, freshness};
  decide(write);
  if (!write.needs_writer()) return response_of(std::move(write.change));
  if (options_.is_read_only) {
    if (!write.has_records()) return response_of(std::move(write.change));
    return refuse(Code::no_leader,
                  "This instance has leader.eligibility=false: send changes to another registry instance");
  }
  const std::unique_lock lock(writer_mutex_, deadline);
  kafka::Error error{.kind = Kind::timed_out, .text = "Timed out waiting for earlier writes"};
  for (int attempts = 0; lock && Clock::now() < deadline && !is_permanent(error); ++attempts) {
    if (attempts > 0) back_off(attempts);
    if (const auto done = attempt(write); !done) {
      error = done.error();
      if (takeovers_ > 0 || !has_code(error, api::ErrorCode::coordinator_not_available)) continue;
      error.text +=
          ". The registry needs transactions: with fewer than three brokers, lower the brokers' "
          "transaction.state.log.replication.factor and transaction.state.log.min.isr";
      // Serializers give up before the last attempt, and would report only their timeout.
      if (lacks_transaction_log(options_.log)) break;
      continue;
    }
    // A repeated delete finds nothing if the earlier attempt was committed after all.
    if (!write.change && write.change.error().status() == 404 && write.maybe_committed) return *write.maybe_committed;
    return response_of(std::move(write.change));
  }
  ++failed_writes_;
  log_.warn("A write to topic {} failed: {}", options_.log.topic, error.text);
  return store_error(error);
}

void Store::write_metrics(metrics::TextWriter& out) const {
  out.counter("highwater_registry_writes_total", "Changes that this instance committed.").add(writes_.load());
  out.counter("highwater_registry_failed_writes_total", "Changes that could not be committed.")
      .add(failed_writes_.load());
  out.counter("highwater_registry_takeovers_total", "Times that this instance took over writing to the schemas topic.")
      .add(takeovers_.load());
  out.gauge("highwater_registry_offset", "The offset up to which this instance has read the schemas topic.")
      .add(topic_->position());
  const View state = view();
  out.counter("highwater_registry_malformed_records_total",
              "Records in the schemas topic that are malformed or reuse a schema id.")
      .add(malformed_);
  out.gauge("highwater_registry_subjects", "Subjects, including soft-deleted ones.").add(state->subjects().size());
  out.gauge("highwater_registry_versions", "Schema versions, including soft-deleted ones.").add(state->version_count());
  out.gauge("highwater_registry_schemas", "Schema ids in use.").add(state->schema_count());
  out.gauge("highwater_registry_encrypted_versions", "Versions whose sensitive metadata cannot be decrypted.")
      .add(state->encrypted_count());
  out.gauge("highwater_registry_state_bytes", "Estimated memory of schemas and versions.").add(state->bytes());
  out.gauge("highwater_registry_state_limit_bytes", "The memory limit above which new schemas are rejected.")
      .add(state->defaults().max_bytes);
}

}  // namespace highwater::registry
