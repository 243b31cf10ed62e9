#include "sql/runtime/capture_reports.h"

#include <fmt/core.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "serde/datetime/calendar.h"

namespace highwater::sql {
namespace {

using cdc::CaptureState;

std::string_view capture_state_text(CaptureState state) {
  switch (state) {
    case CaptureState::current:
    case CaptureState::behind:
      break;
    case CaptureState::snapshot:
      return "has been taking a snapshot";
    case CaptureState::retrying:
      return "cannot reach its database, Kafka or the registry, and has been retrying";
    case CaptureState::paused:
      return "has been paused";
    case CaptureState::stopped:
      return "has been stopped";
    case CaptureState::failed:
      return "has failed, and has captured nothing";
    case CaptureState::deleted:
      return "was deleted, and has captured nothing";
  }
  return "gets no answer from its database or is catching up, and has been behind";
}

std::optional<std::int64_t> listed_since(const cdc::CaptureStatus::Topics& topics, const std::string& topic) {
  auto found = topics.find(topic);
  if (found == topics.end()) found = topics.find(cdc::every_topic);
  return found == topics.end() ? std::nullopt : std::optional(found->second);
}

bool is_captured_into(const cdc::CaptureOutputs& outputs, const std::string& topic) {
  return outputs.captured && outputs.captured->contains(topic);
}

}  // namespace

std::string CaptureTrouble::predicate(std::string_view table) const {
  std::string text(capture_state_text(state));
  if (replica == cdc::ReplicaState::behind)
    text = "reads a replica that lags behind its own source, and has been behind";
  if (replica == cdc::ReplicaState::stopped) text = "reads a replica that has stopped replicating, and has been behind";
  if (cause == Cause::silent) text = "has lost its worker, which has been silent";
  if (cause == Cause::uncaptured) text = fmt::format("has not captured {}", table);
  text += fmt::format(" since {}Z", datetime::format_iso_timestamp(since_ms).substr(0, 19));
  if (cause == Cause::uncaptured) text += ". The table was dropped, renamed or excluded, or has another topic";
  return text;
}

bool CaptureReports::add(std::string_view key, std::optional<std::string_view> value, std::int64_t timestamp_ms,
                         Instant heard) {
  if (key.starts_with(cdc::writer_key_prefix)) return add_writer(key.substr(cdc::writer_key_prefix.size()), value);
  if (key.starts_with(cdc::table_key_prefix))
    return add_definition(std::string(key.substr(cdc::table_key_prefix.size())), value, timestamp_ms);
  const bool is_state = key.starts_with(cdc::state_key_prefix);
  const bool is_gaps = key.starts_with(cdc::gaps_key_prefix);
  if (!is_state && !is_gaps && !key.starts_with(cdc::outputs_key_prefix)) return false;
  const std::string id(key.substr(key.find(':') + 1));
  const auto known = connectors_.find(id);
  const bool is_known = known != connectors_.end();
  if (!value && is_known)
    bytes_ -= known->second.status_bytes + known->second.outputs_bytes + known->second.gaps_bytes +
              known->second.statement_bytes;
  if (!value) return connectors_.erase(id) > 0;
  auto counted = is_state ? &Connector::status_bytes : &Connector::outputs_bytes;
  if (is_gaps) counted = &Connector::gaps_bytes;
  const std::size_t size = key.size() + value->size();
  const std::size_t total = bytes_ + size - (is_known ? known->second.*counted : 0);
  if (total > max_bytes || (connectors_.size() >= max_connectors && !is_known)) return false;
  Connector& connector = connectors_[id];
  connector.id = id;
  // An unreadable record replaces nothing, but its key is kept.
  const auto count = [&] {
    connector.*counted = size;
    bytes_ = total;
  };
  if (!is_known) count();
  const auto gaps = is_gaps || is_state ? cdc::parse_gaps(*value) : std::nullopt;
  const bool has_other_gaps = gaps && std::exchange(connector.gaps, *gaps) != *gaps;
  if (is_gaps) {
    if (gaps) count();
    return has_other_gaps;
  }
  if (!is_state) {
    const auto outputs = cdc::CaptureOutputs::parse(*value);
    if (outputs) count();
    return outputs && std::exchange(connector.outputs, *outputs) != *outputs;
  }
  const auto status = cdc::CaptureStatus::parse(*value);
  if (!status) return false;
  count();
  connector.timestamp_ms = std::clamp<std::int64_t>(timestamp_ms, 0, 253'402'300'799'999);
  connector.heard = heard;
  return std::exchange(connector.status, status) != status || has_other_gaps;
}

bool CaptureReports::add_statement(const std::string& id, std::optional<cdc::CaptureStatement> statement,
                                   std::size_t bytes, std::int64_t written_ms) {
  const auto known = connectors_.find(id);
  const bool is_known = known != connectors_.end();
  const std::size_t total = bytes_ + bytes - (is_known ? known->second.statement_bytes : 0);
  if (total > max_bytes || (!is_known && (!statement || connectors_.size() >= max_connectors))) return false;
  Connector& connector = connectors_[id];
  connector.id = id;
  connector.statement_bytes = bytes;
  bytes_ = total;
  if (!statement) return std::exchange(connector.stated, std::nullopt).has_value();
  const bool is_first = !connector.stated;
  KeptStatement& kept = connector.stated ? *connector.stated : connector.stated.emplace();
  const bool is_news =
      is_first || kept.statement.held != statement->held ||
      !std::ranges::equal(std::views::keys(kept.statement.topics), std::views::keys(statement->topics));
  if (statement->age_ms) kept.as_of_ms = written_ms - *statement->age_ms;
  if (is_first || statement->held.empty()) kept.held_as_of_ms = kept.as_of_ms;
  kept.answered = std::max(kept.answered, statement->answered);
  kept.written_ms = written_ms;
  kept.statement = std::move(*statement);
  return is_news;
}

// It is never news, since the connector's outputs precede it.
bool CaptureReports::add_writer(std::string_view topic, std::optional<std::string_view> id) {
  constexpr std::size_t entry_bytes = 100;
  if (const auto known = writers_.find(topic); known != writers_.end()) {
    bytes_ -= entry_bytes + topic.size() + known->second.size();
    writers_.erase(known);
  }
  if (id && bytes_ + entry_bytes + topic.size() + id->size() <= max_bytes) {
    bytes_ += entry_bytes + topic.size() + id->size();
    writers_.emplace(topic, *id);
  }
  return false;
}

bool CaptureReports::add_definition(const std::string& topic, std::optional<std::string_view> value,
                                    std::int64_t timestamp_ms) {
  std::optional<cdc::TableDefinition> table = value ? cdc::TableDefinition::parse(*value) : std::nullopt;
  if (value && !table) return false;
  std::int64_t time_ms = std::clamp<std::int64_t>(timestamp_ms, 1, 253'402'300'799'999);
  if (const auto known = definitions_.find(topic); known != definitions_.end()) {
    // The clock of another worker may be behind.
    time_ms = std::max(time_ms, known->second.first->time_ms + 1);
    definition_bytes_ -= known->second.second;
    definitions_.erase(known);
  }
  if (const std::size_t size = topic.size() + value.value_or("").size();
      table && definition_bytes_ + size <= max_definition_bytes) {
    definition_bytes_ += size;
    definitions_[topic] = {std::make_shared<StatedDefinition>(std::move(*table), time_ms), size};
  }
  return true;
}

DefinitionPtr CaptureReports::definition_of(const std::string& topic, Instant now) const {
  const auto found = definitions_.find(topic);
  if (found == definitions_.end()) return nullptr;
  const DefinitionPtr& definition = found->second.first;
  const auto is_author = [&](const Connector* it) {
    return it->status->connector == definition->table.connector && (!it->is_deleted() || definition->table.is_dropped);
  };
  return std::ranges::any_of(speakers_for(topic, now).writers, is_author) ? definition : nullptr;
}

std::vector<std::string> CaptureReports::described_topics() const {
  std::vector<std::string> topics;
  topics.reserve(definitions_.size());
  for (const auto& entry : definitions_) topics.push_back(entry.first);
  return topics;
}

const CaptureReports::Connector* CaptureReports::last_writer(const std::string& topic) const {
  const auto id = writers_.find(topic);
  const auto found = id == writers_.end() ? connectors_.end() : connectors_.find(id->second);
  return found == connectors_.end() ? nullptr : &found->second;
}

std::vector<const CaptureReports::Connector*> CaptureReports::writers_of(const std::string& topic) const {
  const Connector* last = last_writer(topic);
  std::vector<const Connector*> writers;
  for (const auto& [id, connector] : connectors_)
    if (connector.status && (connector.outputs.topics.contains(topic) || is_captured_into(connector.outputs, topic) ||
                             &connector == last || topic.starts_with(connector.outputs.prefix + ".")))
      writers.push_back(&connector);
  return writers;
}

bool CaptureReports::is_attended(const std::string& topic, Instant now) const {
  return std::ranges::any_of(
      writers_of(topic), [&](const Connector* it) { return it->is_attended(now) && it->outputs.may_capture(topic); });
}

std::int64_t CaptureReports::Connector::left_ms(const std::string& topic) const {
  return listed_since(outputs.ended, topic).value_or(status->started_ms);
}

CaptureReports::Speakers CaptureReports::speakers_for(const std::string& topic, Instant now) const {
  std::vector<const Connector*> writers = writers_of(topic);
  const auto has_left = [&](const Connector* it) { return !it->outputs.may_capture(topic); };
  const auto has_written = [&](const Connector* it) {
    return it->outputs.topics.contains(topic) || it->outputs.ended.contains(topic) ||
           is_captured_into(it->outputs, topic) || it == last_writer(topic);
  };
  const auto left_ms = [&](const Connector* it) { return it->left_ms(topic); };
  // The last one to leave the topic speaks for it, unless another still has it. Those that ended earlier do not.
  const Connector* leaver = nullptr;
  for (const Connector* it : writers)
    if (has_left(it) && (leaver == nullptr ||
                         std::pair(has_written(it), left_ms(it)) > std::pair(has_written(leaver), left_ms(leaver))))
      leaver = it;
  std::erase_if(writers, [&](const Connector* it) {
    return has_left(it) ||
           (leaver != nullptr && has_written(leaver) && !it->is_attended(now) && it->timestamp_ms < left_ms(leaver));
  });
  if (writers.empty() && leaver != nullptr) writers.push_back(leaver);
  // A successor that has not written the topic yet must have begun after the other's end. An older one with the same
  // prefix has other tables.
  const auto is_succeeded = [&, all = writers](const Connector* it) {
    return !it->is_attended(now) && std::ranges::any_of(all, [&](const Connector* next) {
      return next != it && !next->is_deleted() &&
             (next->status->started_ms > it->timestamp_ms || (it->is_deleted() && has_written(next)));
    });
  };
  std::erase_if(writers, is_succeeded);
  if (std::ranges::any_of(writers, has_written))
    std::erase_if(writers, [&](const Connector* it) { return !has_written(it); });
  return {std::move(writers), leaver};
}

std::optional<CaptureTrouble> CaptureReports::trouble_of(const std::string& topic, Instant now) const {
  using Cause = CaptureTrouble::Cause;
  const auto [writers, leaver] = speakers_for(topic, now);
  for (const Connector* writer : writers) {
    const cdc::CaptureStatus& status = *writer->status;
    if (!writer->is_attended(now) && !writer->is_deleted())
      return CaptureTrouble{status.connector, Cause::silent, status.state, writer->timestamp_ms};
    if (status.state != CaptureState::current)
      return CaptureTrouble{status.connector, Cause::state, status.state, status.since_ms, false, status.replica};
    if (writer == leaver)
      return CaptureTrouble{status.connector, Cause::uncaptured, status.state, writer->left_ms(topic),
                            writers_.contains(topic)};
  }
  return std::nullopt;
}

// A connector that is not current may be about to state a table that was added to it.
bool CaptureReports::Connector::omits(const std::string& topic) const {
  if (!stated || stated->statement.topics.contains(topic) || stated->statement.held.contains(topic)) return false;
  return (status && status->state == CaptureState::current) || (outputs.captured && !is_captured_into(outputs, topic));
}

std::vector<std::string> CaptureReports::staters_of(const std::string& topic, Instant now) const {
  if (has_plain_writer(topic, now)) return {};
  const auto [writers, leaver] = speakers_for(topic, now);
  std::vector<std::string> ids;
  for (const Connector* writer : writers)
    if (writer != leaver && !writer->is_deleted() && !writer->omits(topic)) ids.push_back(writer->id);
  return ids;
}

std::string CaptureReports::stated_id_of(const std::string& topic, Instant now) const {
  for (const std::string& id : staters_of(topic, now))
    if (const KeptStatement* kept = statement_of(id); kept != nullptr && kept->statement.topics.contains(topic))
      return kept->statement.topics.at(topic).topic_id;
  return {};
}

bool CaptureReports::has_plain_writer(const std::string& topic, Instant now) const {
  return std::ranges::any_of(speakers_for(topic, now).writers, [](const Connector* it) {
    return !it->is_deleted() && it->status && !it->status->states_ends;
  });
}

bool CaptureReports::gets_statements(const std::string& id, Instant now) const {
  const auto found = connectors_.find(id);
  return found != connectors_.end() && found->second.stated && found->second.is_attended(now);
}

const KeptStatement* CaptureReports::statement_of(const std::string& id) const {
  const auto found = connectors_.find(id);
  if (found == connectors_.end()) return nullptr;
  const std::optional<KeptStatement>& stated = found->second.stated;
  return stated ? &*stated : nullptr;
}

std::map<std::string, cdc::CaptureStatement> CaptureReports::valid_statements(Instant now) const {
  std::map<std::string, cdc::CaptureStatement> statements;
  for (const auto& [id, connector] : connectors_) {
    if (!connector.stated) continue;
    cdc::CaptureStatement& statement = statements[id] = connector.stated->statement;
    std::erase_if(statement.topics,
                  [&](const auto& entry) { return std::ranges::count(staters_of(entry.first, now), id) == 0; });
  }
  return statements;
}

std::vector<ConnectorGap> CaptureReports::gaps_of(const std::string& topic, Instant now) const {
  std::vector<ConnectorGap> gaps;
  std::optional<Speakers> speakers;
  for (const auto& [id, connector] : connectors_) {
    for (const cdc::Gap& gap : connector.gaps) {
      if (!connector.status || !cdc::has_gap({topic}, gap)) continue;
      if (!speakers) speakers = speakers_for(topic, now);
      if (gap.ends || std::ranges::count(speakers->writers, &connector) > 0)
        gaps.push_back({connector.status->connector, gap});
    }
  }
  return gaps;
}

}  // namespace highwater::sql
