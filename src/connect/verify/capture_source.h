// What the sources of change events share: the probe's records, and repairs through signals.
#pragma once

#include <optional>

#include "connect/connectors/capture/options.h"
#include "connect/verify/source.h"

namespace highwater::connect::verify {

class CaptureSource : public Source {
 public:
  std::vector<std::string> other_topics() const final;
  TaskResult<Sample> sample(const SourceTable& table) final;
  TaskResult<std::string> obstacle(const SourceTable& table) final;
  TaskResult<> request_rows(const SourceTable& table, std::span<const comparison::Column> columns,
                            std::span<const Key> keys) final;

 protected:
  explicit CaptureSource(Connector& connector) : connector_(connector) {}

  virtual const capture::Options& options() const = 0;
  virtual Database& database() = 0;
  // Nothing during the first snapshot. Otherwise where the offset is, or empty if it has passed the mark.
  virtual std::optional<std::string> position_behind_mark(const Json& offset) const = 0;
  // Whether queries see what was streamed. A commit that waits for a standby is in the log before they do.
  virtual TaskResult<bool> is_visible(const Json& offset) = 0;

  Connector& connector_;

 private:
  Sample::Column column_of(const SourceTable& table, const comparison::Column& column);
  TaskResult<Probe> probe_of(const SourceTable& table, const Sample& sample);
  TaskResult<> send_signal(const Json& data);
  bool has_read_signals(const Json& offset) const;

  std::optional<kafka::Producer> producer_;
  std::int64_t last_signal_ = -1;  // in the first partition of the signal topic
};

}  // namespace highwater::connect::verify
