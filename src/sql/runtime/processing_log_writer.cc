#include "sql/runtime/processing_log_writer.h"

#include <utility>

#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_queued_bytes = 8 << 20;
constexpr std::size_t max_part_bytes = 256 << 10;  // of an entry's text and of its record
constexpr kafka::Milliseconds warning_interval{10'000};
constexpr kafka::Milliseconds batch_interval{100};
constexpr std::string_view hidden_cause =
    "The cause may quote the record. EXPLAIN shows the query's last one to users who may read its sources.";

}  // namespace

ProcessingLogWriter::ProcessingLogWriter(ProcessingLogSettings settings, ClientsPtr clients, Logger log)
    : settings_(std::move(settings)),
      clients_(std::move(clients)),
      log_(std::move(log)),
      task_(clients_->runtime().create_task([this] { return step(); })) {}

ProcessingLogWriter::~ProcessingLogWriter() {
  task_.stop();
  step();
}

ProcessingLog ProcessingLogWriter::for_query(std::string query_id) {
  return [this, id = std::move(query_id)](const ProcessingError& error) { add(id, error); };
}

void ProcessingLogWriter::add(const std::string& query_id, ProcessingError error) {
  error.text = error.text.substr(0, max_part_bytes);
  if (!settings_.includes_rows || error.record.value_or("").size() > max_part_bytes) error.record.reset();
  const std::lock_guard lock(mutex_);
  ++counts_.at(std::to_underlying(error.kind));
  if (io::has_passed(next_warning_)) {
    next_warning_ = io::deadline_after(warning_interval);
    log_.warn("Query {}: {:.1000} See topic {} for all such errors.", query_id, error.text, settings_.topic);
  }
  if (queued_bytes_ > max_queued_bytes) {
    ++*dropped_;
    return;
  }
  if (!settings_.includes_causes) error.text = hidden_cause;
  queued_bytes_ += queue_.emplace_back(error.to_json(query_id, io::read_wall().ms).dump()).size();
  if (std::exchange(is_idle_, false)) task_.wake();
}

SqlResult<void> ProcessingLogWriter::ensure_topic() {
  const auto found = clients_->admin().describe_topic(settings_.topic);
  if (found) return {};
  if (!settings_.creates_topic || !is_unknown_topic(found.error()))
    return cluster_error("Cannot use the processing log's topic " + settings_.topic, found.error());
  return ClusterEnvironment(*clients_, nullptr)
      .create_topic(settings_.topic, {settings_.partitions, settings_.replicas});
}

kafka::Milliseconds ProcessingLogWriter::step() {
  std::unique_lock lock(mutex_);
  is_idle_ = queue_.empty();
  if (is_idle_) return kafka::Task::until_woken;
  const std::vector<std::string> entries = std::exchange(queue_, {});
  queued_bytes_ = 0;
  lock.unlock();
  send(entries);
  return batch_interval;
}

void ProcessingLogWriter::send(const std::vector<std::string>& entries) {
  const auto count_loss = [dropped = dropped_](const kafka::Result<kafka::Delivered>& result) {
    *dropped += result ? 0 : 1;
  };
  const ProducerPtr producer = ensure_topic() ? clients_->producer_for(settings_.topic).value_or(nullptr) : nullptr;
  bool is_usable = producer != nullptr;
  for (const std::string& entry : entries) {
    is_usable = is_usable && producer->send({.topic = settings_.topic, .value = entry}, count_loss);
    if (!is_usable) ++*dropped_;
  }
}

void ProcessingLogWriter::write_metrics(metrics::TextWriter& out) {
  constexpr std::array<std::string_view, 4> kinds = {"deserialization", "processing", "production", "serialization"};
  const std::lock_guard lock(mutex_);
  for (std::size_t i = 0; i < kinds.size(); ++i)
    out.counter("highwater_sql_record_errors_total", "Records that a query could not process.")
        .add({{"kind", kinds.at(i)}}, counts_.at(i));
  out.counter("highwater_sql_processing_log_dropped_total", "Errors that did not reach the processing log's topic.")
      .add(dropped_->load());
}

}  // namespace highwater::sql
