#include "sql/runtime/command_log.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>

#include "common/foundation/base/cache_capacity.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/io/linux/wait.h"
#include "sql/migration/commands.h"
#include "sql/runtime/cluster.h"
#include "sql/runtime/query_supervisor.h"

namespace highwater::sql {
namespace {

using kafka::Milliseconds;

constexpr std::size_t max_outcomes = 1000;
constexpr std::size_t max_command_bytes = 8 << 20;
constexpr Milliseconds submit_limit{30'000};
constexpr Milliseconds key_delay_limit{3000};  // until every broker knows a new key topic
constexpr Milliseconds retry_interval{500};
// A signed command has the next number as its format.
constexpr int signed_format_step = 1;
constexpr std::string_view seal_id = "seal";
constexpr std::string_view upgrade_hint = " Upgrade this server, or choose another ksql.service.id.";

Json to_json(const Submission& submission, const std::string& request) {
  Json json = submission.command.to_json();
  json.add("request", request);
  if (!submission.result_topic_id.empty()) json.add("resultTopicId", submission.result_topic_id);
  if (!submission.note.is_null()) json.add("table", submission.note);
  return json;
}

}  // namespace

std::size_t LogState::count_writers(const std::string& topic) const {
  return static_cast<std::size_t>(std::ranges::count_if(engine.queries(), [&](const auto& entry) {
    return entry.second.kind != PersistentQuery::Kind::source_table && entry.second.target->topic == topic;
  }));
}

CommandLog::CommandLog(const ServerSettings& settings, Logger log) : settings_(settings), logger_(std::move(log)) {}

Result<void> CommandLog::open(std::function<void()> on_change, std::function<void(const std::string&)> on_failure) {
  on_change_ = std::move(on_change);
  services::TopicLogOptions options{.topic = settings_.command_topic(),
                                    .retention = services::TopicLogOptions::Retention::keep_all,
                                    .topic_config = {{"max.message.bytes", std::to_string(2 * max_command_bytes)}},
                                    .client = settings_.client,
                                    .runtime = settings_.runtime,
                                    .timeout = Milliseconds(15'000),
                                    .on_record = [this](const kafka::Received& record) { read(record); },
                                    .on_failure = std::move(on_failure)};
  options.client["max.request.size"] = std::to_string(2 * max_command_bytes);
  if (settings_.command_replicas > 0) options.replicas = static_cast<std::int16_t>(settings_.command_replicas);
  auto opened = services::TopicLog::open(std::move(options), logger_);
  if (!opened) return failure(opened.error().text);
  log_ = std::move(*opened);
  return {};
}

void CommandLog::start() {
  log_->start();
  if (!settings_.signs_commands) return;
  sealer_ = settings_.runtime.create_task([this] { return seal(); });
  sealer_.wake();
}

void CommandLog::stop() {
  stop_.request_stop();
  log_->stop();
  sealer_.stop();
}

CommandLog::Trust CommandLog::trust() const {
  const std::lock_guard lock(mutex_);
  return trust_;
}

void CommandLog::adopt_key(const CommandKey& key) {
  const std::lock_guard lock(mutex_);
  if (trust_.key) return;
  trust_.key = key;
  if (!key.adopts && state_.sequence >= 0 && unreadable_.empty())
    unreadable_ =
        "This server applied an unsigned command before it learned that another server had enabled command signing, so "
        "their states may differ. Restart this server.";
}

// Blocks the log while the cluster is down: without the key, no record can be judged.
SqlResult<void> CommandLog::load_key(std::string_view signature) {
  const bool is_needed = !signature.empty();
  const kafka::BlockingScope blocking;
  const Instant deadline = io::deadline_after(key_delay_limit);
  const std::string context = "Cannot read the command signing key in " + settings_.command_key_topic();
  const Duration delay = Duration::from_ms(retry_interval.count());
  Retry retry({delay, delay}, Instant::never(), stop_.get_token());
  do {
    const auto key = read_command_key(settings_, logger_);
    if (key && *key) adopt_key(**key);
    if (key && (*key || !is_needed)) return {};
    if (key && io::has_passed(deadline)) return invalid(context + ": no key was found. Restore that topic.");
    if (key || key.error().is_transient()) continue;
    // A server that never signs may have no right on that topic.
    if (!is_needed && !settings_.signs_commands) return {};
    return cluster_error(context, key.error());
  } while (io::wait_to_retry(retry));
  return unavailable("The server is stopping.");
}

void CommandLog::halt(const kafka::Received& record, std::string_view reason) {
  const std::lock_guard lock(mutex_);
  unreadable_ = fmt::format("Cannot read offset {} of {}: {}", record.offset, record.topic, reason);
  logger_.error("{}", unreadable_);
}

void CommandLog::doubt_key() {
  const std::lock_guard lock(mutex_);
  has_unverified_commands_ = true;
}

void CommandLog::read(const kafka::Received& record) {
  if (const std::lock_guard lock(mutex_); !unreadable_.empty()) return;
  const std::string_view value = record.value.value_or("");
  const std::string_view signature = signature_of(value);
  // A key is written before any record that depends on it.
  if (!trust().key && (!std::exchange(has_looked_for_key_, true) || !signature.empty()))
    if (const auto loaded = load_key(signature); !loaded) return halt(record, loaded.error().text);
  const auto [key, previous] = trust();
  const auto skip = [&](std::string_view reason) {
    strays_.report(logger_, record.topic, record.partition, record.offset, reason);
  };
  const bool is_signed = key && key->verify(record.key.value_or(""), value);
  if (!is_signed && !previous.empty()) return skip("no server signed it with the command signing key");
  Json json = Json::parse(value).value_or(Json());
  if (!is_signed && key && !key->adopts) {
    if (json.contains("format") && json.contains("statement")) doubt_key();
    return skip("it is not signed with the SQL servers' current command signing key");
  }
  if (!is_signed && !json.contains("format") && !json.contains("statement")) return skip("it is not a command");
  if (!is_signed && !signature.empty())
    return halt(record, "It was signed with another key. Restore " + settings_.command_key_topic() + ".");
  if (const std::string& before = json["previous"].text(); is_signed && before != previous) {
    if (std::ranges::count(earlier_signatures_, std::hash<std::string>()(before)) > 0)
      return skip("it duplicates an earlier command");
    return halt(record,
                "Commands before it are missing from the command topic. Restore the command topic from a backup.");
  }
  if (is_signed) earlier_signatures_.push_back(std::hash<std::string>()(previous));
  if (is_signed)
    json.set("format", std::max<std::int64_t>(json["format"].as_int().value_or(0), 0) - signed_format_step);
  const SqlResult<Command> command = Command::from_json(migrated_command(json));
  if (!command) return halt(record, command.error().text + std::string(upgrade_hint));
  apply(record, *command, json, is_signed ? signature : "");
}

void CommandLog::apply(const kafka::Received& record, const Command& command, const Json& json,
                       std::string_view signature) {
  std::unique_lock lock(mutex_);
  trust_.signature = signature;
  const bool is_own = json["request"].text() == own_request_;
  is_writer_fenced_ = !is_own;
  if (record.key == seal_id) {
    apply_note(json["table"]);
    if (add_noted_errors(json, state_.noted_errors)) snapshot_.reset();
    if (is_own) own_outcome_.emplace();
    return;
  }
  const bool is_new_query = !command.query_id.empty() && !state_.engine.queries().contains(command.query_id);
  const CommandOutcome outcome{std::string(record.key.value_or("")), state_.engine.apply(command), command.query_id,
                               record.offset};
  if (!outcome.applied)
    logger_.error("Skipping the command at offset {}: {}", record.offset, outcome.applied.error().message());
  if (outcome.applied && outcome.applied->topic_to_delete)
    state_.result_topics.erase(outcome.applied->topic_to_delete->topic);
  if (const auto query = state_.engine.queries().find(command.query_id);
      query != state_.engine.queries().end() && query->second.kind != PersistentQuery::Kind::source_table)
    state_.result_topics.insert(query->second.target->topic);
  if (outcome.applied && outcome.applied->topic_to_delete)
    state_.table_writers.erase(outcome.applied->topic_to_delete->topic);
  if (is_new_query && state_.engine.queries().contains(command.query_id))
    note_new_writer(state_.engine.queries().at(command.query_id), json["resultTopicId"].text());
  // A view that moves to a new topic.
  if (outcome.applied && command.follows_tables && json.contains("resultTopicId")) {
    const PersistentQuery& successor = state_.engine.queries().at(command.query_id).latest();
    state_.table_writers[successor.target->topic] = {application_id(settings_, successor),
                                                     json["resultTopicId"].text()};
  }
  if (outcome.applied && command.stage) {
    const PersistentQuery& query = state_.engine.queries().at(command.query_id);
    if (query.target->derived && state_.table_writers.contains(query.target->topic))
      state_.table_writers.at(query.target->topic).group = application_id(settings_, query);
  }
  state_.sequence = record.offset;
  snapshot_.reset();
  if (is_own) own_outcome_ = outcome;
  outcomes_.push_back(outcome);
  while (outcomes_.size() > cache_capacity(max_outcomes)) outcomes_.pop_front();
  lock.unlock();
  on_change_();
}

void CommandLog::forget_old_outcomes() {
  const std::lock_guard lock(mutex_);
  while (outcomes_.size() > cache_capacity(max_outcomes)) outcomes_.pop_front();
}

void CommandLog::note_new_writer(const PersistentQuery& query, const std::string& topic_id) {
  if (query.kind == PersistentQuery::Kind::source_table) return;
  const std::string& topic = query.target->topic;
  state_.table_writers.erase(topic);
  if (!topic_id.empty() && state_.count_writers(topic) == 1)
    state_.table_writers[topic] = {application_id(settings_, query), topic_id};
}

void CommandLog::apply_note(const Json& note) {
  const auto writer = state_.table_writers.find(note["topic"].text());
  if (writer == state_.table_writers.end() || writer->second.group != note["group"].text()) return;
  snapshot_.reset();
  if (note["ends"].size() == 0) {
    state_.table_writers.erase(writer);
  } else if (writer->second.ends.empty()) {
    for (const Json& end : note["ends"].items()) writer->second.ends.push_back(end.as_int().value_or(0));
  }
}

// A note is no command, so it has the key of a seal.
SqlResult<void> CommandLog::note_table(const std::string& topic, const std::string& group,
                                       const std::vector<std::int64_t>& ends) {
  Submission submission{.id = std::string(seal_id), .note = Json::object({{"topic", topic}, {"group", group}})};
  Json& offsets = submission.note.add("ends", Json::array());
  for (const std::int64_t end : ends) offsets.push(end);
  HW_TRY(submit([&](const Engine&) -> SqlResult<Submission> { return submission; }));
  return {};
}

SqlResult<void> CommandLog::replayed() const {
  if (const auto ready = log_->ready(); !ready) return unavailable(ready.error().text);
  return {};
}

SqlResult<void> CommandLog::healthy() const {
  const std::lock_guard lock(mutex_);
  if (!unreadable_.empty()) return unavailable(unreadable_);
  if (has_unverified_commands_ && trust_.signature.empty())
    return unavailable(
        fmt::format("The signing key in {} verifies none of the commands in {}. Restore both from one backup.",
                    settings_.command_key_topic(), settings_.command_topic()));
  return {};
}

SqlResult<void> CommandLog::ready() const {
  if (const auto health = log_->health(); !health) return unavailable(health.error().text);
  return healthy();
}

LogStatePtr CommandLog::state() const {
  const std::lock_guard lock(mutex_);
  if (!snapshot_) snapshot_ = std::make_shared<LogState>(state_);
  return snapshot_;
}

SqlResult<LogStatePtr> CommandLog::latest_state() {
  if (const auto read = log_->read_to_end(); !read)
    return unavailable("Cannot read the command topic: " + read.error().text);
  LogStatePtr latest = state();
  if (latest->sequence < 0) HW_TRY(healthy());  // the catalog is not empty but unknown
  return latest;
}

std::optional<CommandOutcome> CommandLog::own_outcome() const {
  const std::lock_guard lock(mutex_);
  return own_outcome_;
}

// The key comes before the command topic, so that a new topic never accepts an unsigned record.
SqlResult<void> CommandLog::ensure_key() {
  if (!settings_.signs_commands || trust().key) return {};
  HW_TRY(latest_state());
  HW_TRY(healthy());
  const auto key = create_command_key(settings_, logger_, log_->position());
  if (!key) return unavailable(fmt::format("Cannot write to {}: {}", settings_.command_key_topic(), key.error().text));
  adopt_key(*key);
  return {};
}

// Ends the time in which an existing topic accepts unsigned records, without waiting for the next statement.
Milliseconds CommandLog::seal() {
  if (!trust().signature.empty() || !healthy()) return kafka::Task::until_woken;
  if (!replayed() || !log_->exists()) return retry_interval;
  const kafka::BlockingScope blocking;
  const auto sealed = submit([this](const Engine&) -> SqlResult<Submission> {
    if (!trust().signature.empty())
      return invalid("Command signing is already enabled: the command topic has a signed command.");
    return Submission{std::string(seal_id)};
  });
  if (!trust().signature.empty() || stop_.stop_requested()) return kafka::Task::until_woken;
  if (!sealed)
    logger_.warn(
        "Cannot enable command signing, so the command topic still accepts unsigned records until a later attempt "
        "succeeds. {}",
        sealed.error().text);
  return 10 * retry_interval;
}

SqlResult<CommandOutcome> CommandLog::submit(const std::function<SqlResult<Submission>(const Engine&)>& prepare) {
  const Instant deadline = io::deadline_after(submit_limit);
  const std::string request = crypto::encode_base64url(crypto::secure_random(16));
  const std::lock_guard writing(writing_);
  HW_TRY(ensure_key());
  bool is_fenced = false;
  {
    const std::lock_guard lock(mutex_);
    own_request_ = request;
    own_outcome_.reset();
    is_fenced = is_writer_fenced_;
  }
  // The broker would refuse its write and log a warning, and the statement would be prepared twice.
  if (is_fenced) writer_.reset();
  bool is_in_doubt = false;
  kafka::Error last{.kind = kafka::Error::Kind::timed_out, .text = "timed out waiting for other statements to finish"};
  while (!io::has_passed(deadline)) {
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
    const auto [key, previous] = trust();
    HW_ASSIGN(const Submission submission, prepare(state()->engine));
    Json json = to_json(submission, request);
    if (key) {
      json.set("format", Command::format + signed_format_step);
      json.add("previous", previous);
    }
    const services::LogRecord record{submission.id, key ? key->sign(submission.id, json.dump()) : json.dump()};
    if (record.value->size() > max_command_bytes) return invalid("The statement and its columns exceed 8 MiB.");
    const auto written = writer_->write({&record, 1});
    if (!written) writer_.reset();
    if (const auto outcome = own_outcome()) return *outcome;
    if (written) continue;  // an unreadable command came first, or the signature is outdated
    last = written.error();
    is_in_doubt = true;
    // A random delay keeps two servers from fencing each other forever.
    const Milliseconds delay(static_cast<unsigned char>(crypto::secure_random(1)[0]) / 2);
    const kafka::BlockingScope blocking;
    io::wait_until(io::deadline_after(delay), stop_.get_token());
  }
  return unavailable(fmt::format("Cannot write to {}: {}{}", settings_.command_topic(), last.text,
                                 is_in_doubt ? ". The statement may still take effect." : ""));
}

std::deque<CommandOutcome> CommandLog::recent_outcomes() const {
  const std::lock_guard lock(mutex_);
  return outcomes_;
}

}  // namespace highwater::sql
