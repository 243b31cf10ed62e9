#include "sql/runtime/capture_reports.h"

#include <fmt/core.h>

#include <algorithm>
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

}  // namespace

std::string CaptureTrouble::predicate(std::string_view table) const {
  std::string text(capture_state_text(state));
  if (cause == Cause::silent) text = "has lost its worker, which has been silent";
  if (cause == Cause::reread) text = fmt::format("has been reading {} again", table);
  if (cause == Cause::gap) text = fmt::format("has missed changes of {}, and has listed a gap", table);
  return fmt::format("{} since {}Z", text, datetime::format_iso_timestamp(since_ms).substr(0, 19));
}

bool CaptureReports::add(std::string_view key, std::optional<std::string_view> value, std::int64_t timestamp_ms,
                         Instant heard) {
  const bool is_state = key.starts_with(cdc::state_key_prefix);
  if (!is_state && !key.starts_with(cdc::outputs_key_prefix)) return false;
  const std::string id(key.substr(key.find(':') + 1));
  const auto known = connectors_.find(id);
  const bool is_known = known != connectors_.end();
  if (!value && is_known) bytes_ -= known->second.status_bytes + known->second.outputs_bytes;
  if (!value) return connectors_.erase(id) > 0;
  const auto counted = is_state ? &Connector::status_bytes : &Connector::outputs_bytes;
  const std::size_t size = key.size() + value->size();
  const std::size_t total = bytes_ + size - (is_known ? known->second.*counted : 0);
  if (total > max_bytes || (connectors_.size() >= max_connectors && !is_known)) return false;
  Connector& connector = connectors_[id];
  // An unreadable record replaces nothing, but its key is kept.
  const auto count = [&] {
    connector.*counted = size;
    bytes_ = total;
  };
  if (!is_known) count();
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
  return std::exchange(connector.status, status) != status;
}

std::vector<const CaptureReports::Connector*> CaptureReports::writers_of(const std::string& topic) const {
  std::vector<const Connector*> writers;
  for (const auto& [id, connector] : connectors_)
    if (connector.status &&
        (connector.outputs.topics.contains(topic) || topic.starts_with(connector.outputs.prefix + ".")))
      writers.push_back(&connector);
  return writers;
}

bool CaptureReports::is_attended(const std::string& topic, Instant now) const {
  return std::ranges::any_of(writers_of(topic), [&](const Connector* it) { return it->is_attended(now); });
}

std::optional<CaptureTrouble> CaptureReports::trouble_of(const std::string& topic, Instant now) const {
  using Cause = CaptureTrouble::Cause;
  std::vector<const Connector*> writers = writers_of(topic);
  const auto has_written = [&](const Connector* it) { return it->outputs.topics.contains(topic); };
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
  for (const Connector* writer : writers) {
    const cdc::CaptureStatus& status = *writer->status;
    if (!writer->is_attended(now) && !writer->is_deleted())
      return CaptureTrouble{status.connector, Cause::silent, status.state, writer->timestamp_ms};
    if (status.state != CaptureState::current)
      return CaptureTrouble{status.connector, Cause::state, status.state, status.since_ms};
    if (const auto since = listed_since(status.rereads, topic))
      return CaptureTrouble{status.connector, Cause::reread, status.state, *since};
    if (const auto since = listed_since(status.gaps, topic))
      return CaptureTrouble{status.connector, Cause::gap, status.state, *since};
  }
  return std::nullopt;
}

bool CaptureReports::is_linguistic(const std::string& topic, std::string_view column) const {
  const std::vector<const Connector*> writers = writers_of(topic);
  const auto latest = std::ranges::max_element(writers, {}, &Connector::timestamp_ms);
  return latest != writers.end() && (*latest)->outputs.collations.is_linguistic(topic, column);
}

}  // namespace highwater::sql
