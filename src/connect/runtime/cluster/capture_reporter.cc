#include "connect/runtime/cluster/capture_reporter.h"

#include <fmt/core.h>

#include <algorithm>

#include "serde/cdc/table_definition.h"

namespace highwater::connect {
namespace {

using cdc::CaptureState;

constexpr Milliseconds report_check{500};
constexpr std::size_t max_stored_tables = 100'000;  // of each status topic
constexpr std::int64_t behind_limit_ms = 8000;      // a quiet database answers every two seconds
constexpr std::int64_t outputs_interval_ms = 30'000;
constexpr std::int64_t longest_restart_ms = 3000;  // of a connector that stays on this worker
constexpr std::int64_t missing_topic_check_ms = 1500;
constexpr std::int64_t known_topic_check_ms = 10'000;
constexpr std::int64_t refused_topic_check_ms = 300'000;  // the brokers log each refusal

CaptureState capture_state_of(const CaptureJob& job, const StatementPublisher& statements) {
  if (job.status.state == JobState::failed) return CaptureState::failed;
  if (job.status.state == JobState::stopped) return CaptureState::stopped;
  if (job.status.state == JobState::paused) return CaptureState::paused;
  const bool is_current = job.facts.current_ms && monotonic_ms() - *job.facts.current_ms < behind_limit_ms;
  if (job.status.is_retrying && !is_current) return CaptureState::retrying;
  if (job.facts.is_in_snapshot) return CaptureState::snapshot;
  return is_current && !statements.is_blocked() ? CaptureState::current : CaptureState::behind;
}

// `outputs` has the written topics, and `before` is the last report.
void add_captured(cdc::CaptureOutputs& outputs, const cdc::CaptureOutputs& before, const CaptureJob& job) {
  outputs.captured = job.facts.captured ? std::optional(*job.facts.captured) : before.captured;
  if (outputs.captured == before.captured && outputs.topics == before.topics) {
    outputs.ended = before.ended;
    return;
  }
  const auto check = [&](const std::string& topic, std::int64_t since_ms) {
    if (outputs.ended.size() < cdc::max_status_items && !outputs.may_capture(topic))
      outputs.ended.emplace(topic, since_ms);
  };
  for (const auto& [topic, since_ms] : before.ended) check(topic, since_ms);
  for (const std::string& topic : before.captured.value_or(std::set<std::string>())) check(topic, wall_clock_ms());
  for (const std::string& topic : outputs.topics) check(topic, wall_clock_ms());
}

cdc::CaptureStatus next_status(const cdc::CaptureStatus& before, const CaptureJob& job,
                               const StatementPublisher& statements) {
  const std::int64_t now = wall_clock_ms();
  cdc::CaptureStatus status{job.connector, capture_state_of(job, statements), before.since_ms,
                            before.started_ms == 0 ? now : before.started_ms,
                            job.facts.states_ends && !statements.is_too_large()};
  if (status.state == CaptureState::behind) status.replica = job.facts.replica;
  const auto is_late = [](CaptureState state) {
    return state == CaptureState::behind || state == CaptureState::retrying;
  };
  if (before.started_ms != 0 && (status.state == before.state || (is_late(status.state) && is_late(before.state))))
    return status;
  status.since_ms = now;
  if (is_late(status.state) && job.facts.current_ms) status.since_ms -= monotonic_ms() - *job.facts.current_ms;
  if (status.state == CaptureState::failed && job.status.last_error_ms != 0) status.since_ms = job.status.last_error_ms;
  return status;
}

// Readers have not got the events that end the earlier gaps.
void keep_gaps(std::vector<cdc::Gap>& gaps, const std::vector<cdc::Gap>& earlier) {
  for (const cdc::Gap& gap : earlier) {
    const auto is_same = [&](const cdc::Gap& it) {
      return it.table == gap.table && it.column == gap.column && it.cause == gap.cause;
    };
    if (gaps.size() < cdc::max_status_items && std::ranges::none_of(gaps, is_same)) gaps.push_back(gap);
  }
}

}  // namespace

CaptureReporter::CaptureReporter(const TaskEnvironment& environment, const LocalJobs& jobs, Logger log)
    : environment_(environment),
      jobs_(jobs),
      log_(std::move(log)),
      task_(environment.runtime.create_task([this] { return step(); })) {}

void CaptureReporter::stop() {
  task_.stop();
  if (producer_) producer_->close(report_check);
}

Milliseconds CaptureReporter::step() {
  if (has_changes_.exchange(false) || monotonic_ms() >= report_due_ms_) {
    const std::vector<CaptureJob> jobs = jobs_.captures();
    for (const CaptureJob& job : jobs) report(job);
    report_deletions();
    report_due_ms_ = monotonic_ms() + report_check.count();
  }
  if (reported_.empty()) {
    destinations_.clear();
    return kafka::Task::until_woken;
  }
  Milliseconds delay(report_due_ms_ - monotonic_ms());
  for (auto& [connector, reported] : reported_) delay = std::min(delay, publish(reported));
  for (auto& [topic, destination] : destinations_) read_requests(topic, destination);
  return std::max(delay, kafka::Task::at_once);
}

Milliseconds CaptureReporter::publish(Reported& reported) {
  add_earlier_tables(reported);
  const auto send_statement = [&](const std::string& topic, const std::string& key, const std::string& value,
                                  const kafka::OnDelivery& done) {
    if (has_changes_) return false;  // a new gap comes first
    if (const auto sent = send({.topic = topic, .key = key, .value = value, .partition = 0}, done); !sent)
      done(std::unexpected(sent.error()));
    return true;
  };
  return reported.statements.publish({reported.status.connector, id_of(reported.status.connector)}, send_statement,
                                     task_.waker());
}

void CaptureReporter::add_earlier_tables(Reported& reported) {
  for (const auto& [topic, destination] : destinations_) {
    if (!destination.requests || destination.read_offset < destination.first_new_offset ||
        !reported.statements.lacks_earlier_tables(topic))
      continue;
    TableDefinitions::ByTopic tables;
    for (const auto& [of_table, stored] : destination.tables)
      if (stored.connector == reported.status.connector && !destination.foreign_topics.contains(of_table))
        tables.emplace(of_table, stored.table);
    reported.statements.add_earlier_tables(topic, tables);
  }
}

void CaptureReporter::open_requests(const std::string& topic, Destination& destination) {
  kafka::Config settings = environment_.worker.consumer;
  settings.erase("group.id");
  settings["client.id"] = "connect-capture-status";
  settings["enable.auto.commit"] = settings["allow.auto.create.topics"] = "false";
  settings["auto.offset.reset"] = "earliest";
  settings["isolation.level"] = "read_uncommitted";
  settings["fetch.min.bytes"] = "1";
  destination.read_due_ms = monotonic_ms() + known_topic_check_ms;
  if (!admin_) return;
  const auto ends = admin_->list_offsets({{topic, 0}}, kafka::latest);
  auto opened = kafka::Consumer::open(settings, environment_.runtime);
  if (ends.empty() || !ends.begin()->second) destination.read_due_ms = monotonic_ms() + report_check.count();
  if (ends.empty() || !ends.begin()->second || !opened || !opened->assign({{topic, 0}})) return;
  opened->on_ready(task_.waker());
  destination.requests.emplace(std::move(*opened));
  destination.read_due_ms = destination.read_offset = 0;
  destination.first_new_offset = *ends.begin()->second;
  destination.tables.clear();
  destination.foreign_topics.clear();
}

void CaptureReporter::note_writer(Destination& destination, const kafka::Received& record) const {
  std::string topic(record.key.value_or("").substr(cdc::writer_key_prefix.size()));
  destination.foreign_topics.erase(topic);
  if (record.value && !record.value->starts_with(id_of("")) && destination.foreign_topics.size() < max_stored_tables)
    destination.foreign_topics.insert(std::move(topic));
}

void CaptureReporter::note_table(Destination& destination, const kafka::Received& record) {
  std::string topic(record.key.value_or("").substr(cdc::table_key_prefix.size()));
  destination.tables.erase(topic);
  const auto table = cdc::TableDefinition::parse(record.value.value_or(""));
  if (!table || table->is_dropped || destination.tables.size() >= max_stored_tables) return;
  destination.tables[std::move(topic)] = {
      table->connector, std::make_shared<const DefinedTable>(DefinedTable{table->schema_name, table->table_name})};
}

// A reader repeats a request that this misses.
void CaptureReporter::read_requests(const std::string& topic, Destination& destination) {
  if (!destination.exists || monotonic_ms() < destination.read_due_ms) return;
  if (!destination.requests) open_requests(topic, destination);
  if (!destination.requests) return;
  const auto records = destination.requests->poll(Milliseconds(0));
  if (!records) {
    if (records.error().is_transient()) return;
    log_.debug("Cannot read the requests in topic {}: {}", topic, records.error().text);
    destination.requests.reset();
    destination.read_due_ms = monotonic_ms() + refused_topic_check_ms;
    return;
  }
  if (records->empty()) return;
  task_.wake();
  const std::string prefix = std::string(cdc::request_key_prefix) + id_of("");
  for (const kafka::Received& record : *records) {
    const std::string_view key = record.key.value_or("");
    destination.read_offset = record.offset + 1;
    if (key.starts_with(cdc::table_key_prefix)) note_table(destination, record);
    if (key.starts_with(cdc::writer_key_prefix)) note_writer(destination, record);
    if (!key.starts_with(prefix) || record.offset < destination.first_new_offset) continue;
    if (const auto asked = reported_.find(std::string(key.substr(prefix.size()))); asked != reported_.end())
      asked->second.statements.on_request(topic, record.offset);
  }
}

// A connector that has run on another worker meanwhile may have other gaps, and later statements.
void CaptureReporter::forget_outdated_gaps(Reported& reported) {
  if (monotonic_ms() <= reported.status_due_ms + longest_restart_ms) return;
  reported.gaps.reset();
  reported.statements.follow(nullptr);
}

// Also of a connector that has moved, since its new worker may be lost.
void CaptureReporter::report_deletions() {
  for (auto entry = reported_.begin(); entry != reported_.end();) {
    if (environment_.configs.find(entry->first)) {
      ++entry;
      continue;
    }
    forget_outdated_gaps(entry->second);
    if (std::optional<std::vector<cdc::Gap>>& gaps = entry->second.gaps) {
      for (cdc::Gap& gap : *gaps) add_ends(gap);
      send(entry->second, cdc::gaps_key_prefix, id_of(entry->first), cdc::gaps_to_text(*gaps));
    }
    const cdc::CaptureStatus deleted{entry->first, CaptureState::deleted, wall_clock_ms()};
    send(entry->second, cdc::state_key_prefix, id_of(entry->first), deleted.to_text());
    send(entry->second, cdc::statement_key_prefix, id_of(entry->first), std::nullopt);
    entry = reported_.erase(entry);
  }
}

// The gap of a deleted connector stops growing. With its offsets, it lasts for each reader until a later snapshot,
// whichever connector sends that.
void CaptureReporter::add_ends(cdc::Gap& gap) {
  if (!admin_ || gap.table.ends_with(cdc::every_topic)) return;
  const auto facts = admin_->describe_topic(gap.table);
  if (!facts) return;
  kafka::Partitions partitions;
  for (const kafka::PartitionFacts& partition : facts->partitions) partitions.insert({gap.table, partition.index});
  cdc::PartitionEnds ends{facts->id, {}};
  for (const auto& [partition, end] : admin_->list_offsets(partitions, kafka::latest)) {
    if (!end) return;
    ends.offsets.push_back(*end);
  }
  gap.ends = std::move(ends);
}

void CaptureReporter::report(const CaptureJob& job) {
  if (!environment_.configs.find(job.connector)) return;
  Reported& reported = reported_[job.connector];
  forget_outdated_gaps(reported);
  cdc::CaptureOutputs outputs{job.prefix, environment_.statuses.topics(job.connector)};
  // A deletion resets the topics first.
  outputs.topics.insert(reported.outputs.topics.begin(), reported.outputs.topics.end());
  add_captured(outputs, reported.outputs, job);
  std::set<std::string> destinations = find_destinations(outputs);
  if (job.facts.ends || !job.facts.states_ends) reported.statements.follow(job.facts.ends);
  reported.statements.set_destinations(destinations);
  cdc::CaptureStatus status = next_status(reported.status, job, reported.statements);
  std::optional<std::vector<cdc::Gap>> gaps = job.facts.gaps;
  if (gaps && reported.gaps && reported.statements.owes(job.facts.gaps_span)) keep_gaps(*gaps, *reported.gaps);
  if (destinations != reported.destinations) {
    reported.status_due_ms = reported.outputs_due_ms = 0;
    reported.claimed.clear();
  }
  if (status != reported.status) reported.status_due_ms = 0;
  if (outputs != reported.outputs || (gaps && gaps != reported.gaps)) reported.outputs_due_ms = 0;
  if (gaps) reported.gaps = std::move(gaps);
  reported.destinations = std::move(destinations);
  reported.status = std::move(status);
  reported.outputs = std::move(outputs);
  const std::int64_t now = monotonic_ms();
  if (now >= reported.outputs_due_ms) {
    if (reported.gaps) send(reported, cdc::gaps_key_prefix, id_of(job.connector), cdc::gaps_to_text(*reported.gaps));
    send(reported, cdc::outputs_key_prefix, id_of(job.connector), reported.outputs.to_text());
    claim_topics(reported);
    reported.outputs_due_ms = now + outputs_interval_ms;
  }
  if (now >= reported.status_due_ms) {
    publish(reported);
    send(reported, cdc::state_key_prefix, id_of(job.connector), reported.status.to_text());
    reported.status_due_ms = now + cdc::status_interval_ms;
  }
}

// These records outlast a change of the connector's topics, even if the next worker knows nothing of the old ones.
void CaptureReporter::claim_topics(Reported& reported) {
  if (!reported.outputs.captured) return;
  for (const std::string& topic : *reported.outputs.captured)
    if (!topic.ends_with(cdc::every_topic) && !reported.claimed.contains(topic))
      send(reported, cdc::writer_key_prefix, topic, id_of(reported.status.connector));
  reported.claimed = *reported.outputs.captured;
}

std::string CaptureReporter::id_of(const std::string& connector) const {
  return fmt::format("{}/{}", environment_.worker.group, connector);
}

std::set<std::string> CaptureReporter::find_destinations(const cdc::CaptureOutputs& outputs) {
  std::set<std::string> topics{std::string(cdc::capture_status_topic)};
  if (!outputs.prefix.empty()) topics.insert(cdc::scoped_status_topic(outputs.prefix));
  std::set<std::string> written = outputs.captured.value_or(std::set<std::string>());
  written.insert(outputs.topics.begin(), outputs.topics.end());
  for (const std::string& topic : written)
    if (topic.contains('.') && !topic.starts_with("__")) topics.insert(cdc::scoped_status_topic(topic));
  std::erase_if(topics, [this](const std::string& topic) { return !exists(topic); });
  return topics;
}

bool CaptureReporter::exists(const std::string& topic) {
  Destination& destination = destinations_[topic];
  if (monotonic_ms() < destination.check_due_ms) return destination.exists;
  destination.check_due_ms = monotonic_ms() + known_topic_check_ms;
  if (!admin_) {
    auto opened = open_task_admin(environment_.worker.producer, environment_.runtime, probe_timeout);
    if (!opened) return false;
    admin_.emplace(std::move(*opened));
  }
  const auto facts = admin_->describe_topic(topic);
  if (!facts && !is_unknown_topic(facts.error()) && facts.error().is_transient()) return destination.exists;
  // A topic that was created again counts as missing for a moment, so that it gets all records.
  const bool is_replaced = facts && destination.exists && facts->id != destination.id;
  destination.exists = facts && !is_replaced;
  if (facts) destination.id = facts->id;
  if (!destination.exists) destination.requests.reset();
  if (is_replaced) destination.check_due_ms = monotonic_ms() + report_check.count();
  if (!facts)
    destination.check_due_ms =
        monotonic_ms() + (is_unknown_topic(facts.error()) ? missing_topic_check_ms : refused_topic_check_ms);
  return destination.exists;
}

void CaptureReporter::send(const Reported& reported, std::string_view key_prefix, const std::string& name,
                           std::optional<std::string_view> value) {
  const std::string key = std::string(key_prefix) + name;
  for (const std::string& topic : reported.destinations)
    if (const auto sent = send({.topic = topic, .key = key, .value = value, .partition = 0}); !sent)
      log_.debug("Cannot report the state of change capture to topic {}: {}", topic, sent.error().text);
}

// A record that is lost is soon repeated, and one that comes late would be wrong.
kafka::Result<void> CaptureReporter::send(const kafka::Record& record, kafka::OnDelivery done) {
  if (!producer_) {
    kafka::Config settings = environment_.worker.producer;
    settings.erase("transactional.id");
    settings["client.id"] = "connect-capture-status";
    settings["allow.auto.create.topics"] = "false";
    settings["linger.ms"] = "0";
    settings["max.block.ms"] = "1000";
    settings["request.timeout.ms"] = "3000";
    settings["delivery.timeout.ms"] = "10000";
    auto opened = kafka::Producer::open(settings, environment_.runtime);
    if (!opened) return std::unexpected(opened.error());
    producer_.emplace(std::move(*opened));
  }
  return producer_->send(record, std::move(done));
}

}  // namespace highwater::connect
