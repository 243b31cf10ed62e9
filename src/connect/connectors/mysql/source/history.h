// The schema history topic. It is written outside the task's transactions, and a record is durable before any offset
// names it.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <string>

#include "connect/connectors/mysql/schema/cascades.h"
#include "connect/connectors/mysql/source/history_record.h"
#include "connect/connectors/mysql/source/options.h"

namespace highwater::connect::mysql_source {

class History {
 public:
  History(const Options& options, SourceContext& context) : options_(options), context_(context) {}
  History(const History&) = delete;
  History& operator=(const History&) = delete;
  ~History();

  // Applies the statements that precede the offset, and continues after them.
  TaskResult<> recover(const Offset& offset, mysql_schema::Catalog& catalog, mysql_schema::StatedCascades& cascades);
  // The next record has no predecessor.
  void start_anew() { head_ = no_history; }
  // Sets the record's prefix and predecessor.
  TaskResult<> append(HistoryRecord record, std::span<const mysql_schema::TableChange> changes);
  // Waits until Kafka has acknowledged the records.
  TaskResult<> flush();
  // For Offset::history.
  std::string head() const { return history_id_text(head_); }

 private:
  using OnRecord = std::function<TaskResult<>(const kafka::Received&, const HistoryRecord&)>;

  TaskResult<> create_topic();
  TaskResult<> read(kafka::Consumer& consumer, const OnRecord& on_record);
  void on_delivery(const kafka::Result<kafka::Delivered>& result);
  std::unexpected<TaskError> error_of(std::string_view action, const kafka::Error& error) const;
  std::unexpected<TaskError> unusable(std::string_view problem) const;

  const Options& options_;
  SourceContext& context_;
  HistoryId head_ = no_history;
  std::int64_t topic_check_due_ms_ = 0;
  std::mutex mutex_;
  std::optional<kafka::Error> failure_;  // of a delivery; this and the next two are guarded by mutex_
  std::int64_t end_ = 0;                 // of the topic, when it was last read or written
  bool was_recreated_ = false;
  std::optional<kafka::Producer> producer_;
};

}  // namespace highwater::connect::mysql_source
