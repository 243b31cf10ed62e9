// What the sources of change events share: the probe's records, and repairs through the worker's signals.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/capture/options.h"
#include "connect/verify/source.h"

namespace highwater::connect::verify {

class CaptureSource : public Source {
 public:
  // Withdraws the signals that the source has not taken.
  ~CaptureSource() override;

  std::vector<std::string> other_topics() const final;
  TaskResult<Sample> sample(const SourceTable& table) final;
  TaskResult<std::string> obstacle(const SourceTable& table) final;
  TaskResult<> close_gaps(const SourceTable& table) final;
  TaskResult<> check_requests() const final;
  TaskResult<std::string> request_rows(const SourceTable& table, std::span<const comparison::Column> columns,
                                       std::span<const Key> keys, const std::string& sink) final;

 protected:
  explicit CaptureSource(Connector& connector) : connector_(connector) {}

  virtual const capture::Options& options() const = 0;
  virtual Database& database() = 0;
  virtual std::string loss_of(const ColumnType& /*type*/) const { return {}; }
  // Nothing during the first snapshot. Otherwise where the offset is, or empty if it has passed the mark.
  virtual std::optional<std::string> position_behind_mark(const Json& offset) const = 0;
  // Whether queries see what was streamed. A commit that waits for a standby is in the log before they do.
  virtual TaskResult<bool> is_visible(const Json& offset) = 0;
  // Whether the source has noticed the table's changes that its log lacks. `offset` is one of `offsets`.
  virtual TaskResult<bool> knows_definition(const SourceTable& /*table*/, const Json& /*offset*/,
                                            std::span<const SourceOffset> /*offsets*/) {
    return true;
  }

  Connector& connector_;

 private:
  Sample::Column column_of(const SourceTable& table, const comparison::Column& column);
  TaskResult<Probe> probe_of(const SourceTable& table, const Sample& sample, const Definition& definition);
  TaskResult<> send_signal(std::string_view type, Json data);
  // Empty if at most `limit` of them wait.
  std::string waiting_signals(std::size_t limit);

  std::vector<std::string> signals_;  // the ids of those that may still wait
};

}  // namespace highwater::connect::verify
