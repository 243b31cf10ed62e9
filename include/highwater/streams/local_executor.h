// Runs a graph on the calling thread, without a broker, disk or clock. Every topic has one partition, and there is no
// cache: each update is emitted, as by Kafka's TopologyTestDriver.
#pragma once

#include <highwater/streams/graph.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace highwater::streams {

struct OutputRecord {
  std::optional<std::string> key = {};
  std::optional<std::string> value = {};
  std::int64_t timestamp = 0;
  std::vector<std::pair<std::string, std::optional<std::string>>> headers = {};
};

class LocalExecutorBody;

class LocalExecutor {
 public:
  // Copies the graph.
  static Result<LocalExecutor> open(const Graph& graph, const ErrorHandler& on_error = {});
  LocalExecutor(LocalExecutor&&) noexcept;
  LocalExecutor& operator=(LocalExecutor&&) noexcept;
  ~LocalExecutor();

  // Processes a record and everything that it causes. The default timestamp is the driver's wall clock, which starts
  // at 0. Offsets count from 0 in each topic.
  Result<void> pipe(const kafka::Record& record);
  // The same for a record from a consumer, whose partition and offset are kept.
  Result<void> pipe_received(const kafka::Received& record);
  Result<void> advance_wall_clock(Milliseconds time);
  // Removes and returns what was written to a topic.
  std::vector<OutputRecord> read(std::string_view topic);
  Result<void> query(std::string_view store, const Query& query, const Visitor& visit) const;
  // For long runs: frees expired windows and deleted rows once enough have accumulated. Returns the stores' bytes.
  std::size_t trim_state();

 private:
  explicit LocalExecutor(std::unique_ptr<LocalExecutorBody> body);
  std::unique_ptr<LocalExecutorBody> body_;
};

}  // namespace highwater::streams
