#include "services/sql/runtime/command_log.h"

#include <fmt/core.h>

#include "foundation/crypto/base64.h"
#include "foundation/crypto/secrets.h"
#include "services/sql/runtime/cluster.h"
#include "services/sql/runtime/threads.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_outcomes = 1000;
constexpr std::size_t max_command_bytes = 8 << 20;
constexpr kafka::Milliseconds submit_limit{30'000};

std::string encode(const Submission& submission, const std::string& request) {
  Json json = submission.command.to_json();
  json.add("request", request);
  Json& offsets = json.add("startOffsets", Json::array());
  for (const auto& [partition, position] : submission.start_offsets)
    offsets.push(Json::array({partition.topic, partition.index, position.offset, position.topic_id}));
  return json.dump();
}

std::shared_ptr<const StartPositions> decode_offsets(const Json& list) {
  auto offsets = std::make_shared<StartPositions>();
  for (const Json& entry : list.items()) {
    const auto index = static_cast<std::int32_t>(entry.at(1).as_int().value_or(0));
    (*offsets)[{entry.at(0).text(), index}] = {entry.at(3).text(), entry.at(2).as_int().value_or(0)};
  }
  return offsets;
}

}  // namespace

CommandLog::CommandLog(const ServerSettings& settings, Logger log) : settings_(settings), logger_(std::move(log)) {}

Result<void> CommandLog::open(std::function<void()> on_change, std::function<void(const std::string&)> on_failure) {
  on_change_ = std::move(on_change);
  services::TopicLogOptions options{.topic = settings_.command_topic(),
                                    .retention = services::TopicLogOptions::Retention::keep_all,
                                    .topic_config = {{"max.message.bytes", std::to_string(2 * max_command_bytes)}},
                                    .client = settings_.client,
                                    .timeout = kafka::Milliseconds(15'000),
                                    .on_record = [this](const kafka::Received& record) { apply(record); },
                                    .on_failure = std::move(on_failure)};
  options.client["max.request.size"] = std::to_string(2 * max_command_bytes);
  if (settings_.command_replicas > 0) options.replicas = static_cast<std::int16_t>(settings_.command_replicas);
  auto opened = services::TopicLog::open(std::move(options), logger_);
  if (!opened) return failure(opened.error().text);
  log_ = std::move(*opened);
  return {};
}

void CommandLog::apply(const kafka::Received& record) {
  const Json json = Json::parse(record.value.value_or("")).value_or(Json());
  const SqlResult<Command> command = Command::from_json(json);
  std::unique_lock lock(mutex_);
  if (!unreadable_.empty()) return;
  if (!command) {
    unreadable_ = fmt::format("Cannot read offset {} of {}: {} Upgrade this server, or choose another ksql.service.id.",
                              record.offset, record.topic, command.error().text);
    return logger_.error("{}", unreadable_);
  }
  const bool is_new_query = !command->query_id.empty() && !state_.engine.queries().contains(command->query_id);
  const CommandOutcome outcome{std::string(record.key.value_or("")), state_.engine.apply(*command), command->query_id,
                               record.offset};
  if (!outcome.applied)
    logger_.error("Skipping the command at offset {}: {}", record.offset, outcome.applied.error().message());
  if (is_new_query) state_.start_offsets[command->query_id] = decode_offsets(json["startOffsets"]);
  std::erase_if(state_.start_offsets,
                [&](const auto& entry) { return !state_.engine.queries().contains(entry.first); });
  state_.sequence = record.offset;
  snapshot_.reset();
  if (json["request"].text() == own_request_) own_outcome_ = outcome;
  outcomes_.push_back(outcome);
  if (outcomes_.size() > max_outcomes) outcomes_.pop_front();
  lock.unlock();
  on_change_();
}

SqlResult<void> CommandLog::replayed() const {
  if (const auto ready = log_->ready(); !ready) return unavailable(ready.error().text);
  return {};
}

SqlResult<void> CommandLog::healthy() const {
  const std::lock_guard lock(mutex_);
  if (!unreadable_.empty()) return unavailable(unreadable_);
  return {};
}

LogStatePtr CommandLog::state() const {
  const std::lock_guard lock(mutex_);
  if (!snapshot_) snapshot_ = std::make_shared<LogState>(state_);
  return snapshot_;
}

SqlResult<LogStatePtr> CommandLog::latest_state() {
  if (const auto read = log_->read_to_end(); !read)
    return unavailable("Cannot read the command topic: " + read.error().text);
  return state();
}

std::optional<CommandOutcome> CommandLog::own_outcome() const {
  const std::lock_guard lock(mutex_);
  return own_outcome_;
}

SqlResult<CommandOutcome> CommandLog::submit(const std::function<SqlResult<Submission>(const Engine&)>& prepare) {
  const Deadline deadline(submit_limit);
  const std::string request = crypto::encode_base64url(crypto::secure_random(16));
  const std::lock_guard writing(writing_);
  {
    const std::lock_guard lock(mutex_);
    own_request_ = request;
    own_outcome_.reset();
  }
  bool is_in_doubt = false;
  kafka::Error last{.kind = kafka::Error::Kind::timed_out, .text = "other statements took too long"};
  for (StopSignal timer; !deadline.has_passed();) {
    if (!writer_) {
      auto fenced = log_->fence(settings_.prefix());
      if (const auto outcome = own_outcome()) return *outcome;
      if (!fenced) {
        last = fenced.error();
        if (last.kind != kafka::Error::Kind::fenced) break;
        continue;
      }
      writer_ = std::move(*fenced);
      is_in_doubt = false;
    }
    HW_TRY(healthy());
    HW_ASSIGN(const Submission submission, prepare(state()->engine));
    const services::LogRecord record{submission.id, encode(submission, request)};
    if (record.value->size() > max_command_bytes) return invalid("The statement and its columns exceed 8 MiB.");
    const auto written = writer_->write({&record, 1});
    if (!written) writer_.reset();
    if (const auto outcome = own_outcome()) return *outcome;
    if (written) continue;  // an unreadable command came first
    last = written.error();
    is_in_doubt = true;
    // A random delay keeps two servers from fencing each other forever.
    timer.wait(kafka::Milliseconds(static_cast<unsigned char>(crypto::secure_random(1)[0]) / 2));
  }
  return unavailable(fmt::format("Cannot write to {}: {}{}", settings_.command_topic(), last.text,
                                 is_in_doubt ? ". The statement may still take effect." : ""));
}

std::deque<CommandOutcome> CommandLog::recent_outcomes() const {
  const std::lock_guard lock(mutex_);
  return outcomes_;
}

}  // namespace highwater::sql
