// Takes the batches of one source task through its pipeline to its producer, and decides what follows from a record
// that is refused: it is skipped, its stream of copied records goes back to it, or the task ends.
#pragma once

#include "common/protocol/api/error_code.h"
#include "connect/api/capture_task.h"
#include "connect/api/change_headers.h"
#include "connect/api/value_text.h"
#include "connect/runtime/tasks/compacted_records.h"
#include "connect/runtime/tasks/delivery_reports.h"
#include "connect/runtime/tasks/source_context.h"
#include "connect/runtime/tasks/source_topics.h"
#include "connect/runtime/tasks/truncate_events.h"
#include "serde/cdc/column_types.h"

namespace highwater::connect {

class BatchWriter {
 public:
  static constexpr Milliseconds wait_step{1000};
  // False if Kafka has not taken the records in time, and the call must be repeated.
  using Done = TaskResult<bool>;
  struct AbortingRecord {
    Json partition;
    Undelivered record;
    std::int64_t retry_at_ms = 0;
  };
  using AbortingRecords = std::map<std::string, AbortingRecord>;  // by partition_id()

  // The task may be null, except in poll().
  BatchWriter(WorkerSourceContext& runner, const std::unique_ptr<SourceTask>& task, SourceCommits& commits,
              AbortingRecords& aborting, TopicHistories& histories, kafka::Producer producer)
      : runner_(runner),
        task_(task),
        commits_(commits),
        aborting_(aborting),
        histories_(histories),
        producer_(std::move(producer)) {}

  kafka::Producer& producer() { return producer_; }
  const SourceBatch& batch() const { return batch_; }
  DeliveryReports& reports() { return reports_; }
  // Why the last record was not taken.
  std::string& send_error() { return send_error_; }
  std::int64_t transaction_begun_ms() const { return transaction_begun_ms_; }
  std::int64_t skipped_refusals() const { return skipped_refusals_; }
  TaskResult<> check_topics() { return topics_.check(commits_); }
  CopyingSourceTask* copying_task() const { return dynamic_cast<CopyingSourceTask*>(task_.get()); }
  CaptureTask* capture_task() const { return dynamic_cast<CaptureTask*>(task_.get()); }

  // After all of its records were sent.
  void drop_batch() {
    batch_ = {};
    copied_ = {};
  }

  TaskResult<> poll() {
    batch_.records.clear();
    batch_ = {.records = std::move(batch_.records)};
    copied_ = {};
    rewound_.clear();
    if (!is_transactional_) pass_receipts();
    HW_TRY(blocking([this] { return task_->poll(batch_); }));
    if (const auto* copying = copying_task()) copied_ = copying->records();
    if (!runner_.passes_bytes())
      for (const CopiedRecord& copied : copied_) batch_.records.push_back(to_record(copied.record));
    runner_.counters().read += static_cast<std::int64_t>(batch_size());
    commits_.on_polled();
    is_transformed_ = false;
    sent_ = 0;
    return {};
  }

  void pass_receipts() {
    const std::vector<Receipt> receipts = reports_.take_receipts();
    if (auto* copying = copying_task(); copying && !receipts.empty()) copying->on_receipts(receipts);
  }

  Done send_batch(std::int64_t commit_at_ms) {
    std::optional<kafka::BlockingScope> scope;
    if (pipeline_.may_block()) scope.emplace();
    for (; sent_ < batch_size(); ++sent_, is_transformed_ = false) {
      if (!rewound_.empty() && rewound_.contains(copied_[sent_].stream)) continue;
      HW_ASSIGN(const bool is_sent,
                batch_.records.empty() ? write_record(copied_[sent_].record) : process(batch_.records[sent_]));
      if (!is_sent) return false;
    }
    if (is_transactional_ && capture_task() != nullptr)
      for (SourceOffset& offset : batch_.offsets) offset.offset.erase(running_member);
    commits_.on_sent({batch_.offsets, batch_.ends_transaction, monotonic_ms() >= commit_at_ms});
    HW_TRY(topics_.end_batch(commits_));
    return true;
  }

  TaskResult<> send_offsets(const OffsetStore& store) {
    HW_TRY(begin_transaction());
    for (const LogRecord& record : store.records(runner_.connector_name(), commits_.offsets())) {
      const auto sent = producer_.send({store.topic(), record.key, record.value}, reports_.callback());
      if (sent) continue;
      HW_TRY(check_deliveries());
      return kafka_error("Writing to topic " + store.topic(), sent.error());
    }
    return {};
  }

  // Closing fails all records that are not acknowledged, which takes their streams back.
  void keep_acknowledged_positions() {
    producer_.close(Milliseconds());
    static_cast<void>(take_failures());
    commits_.on_losses_rewound();
  }

  TaskResult<> check_deliveries() {
    HW_ASSIGN(const std::vector<kafka::Error> failures, take_failures());
    // The first errors of a failed transaction may only be consequences.
    const auto cause = std::ranges::find_if(
        failures, [](const kafka::Error& error) { return !error.is_transient() && !blames_record(error); });
    for (const kafka::Error& error : cause == failures.end() ? std::span(failures) : std::span(cause, 1)) {
      TaskResult<> result = kafka_error("Writing a record", with_remedy(error));
      // A failed record aborts its transaction, so it cannot be skipped there.
      if (blames_record(error) && !is_transactional_) result = runner_.tolerate(result.error().text);
      if (result) {
        ++skipped_refusals_;
        report_unsent(any_table, "A record that Kafka has refused was skipped: " + with_remedy(error).text);
        continue;
      }
      commits_.on_records_lost();
      return result;
    }
    return {};
  }

 private:
  using Code = api::ErrorCode;
  static constexpr std::int64_t aborting_record_delay_ms = 30'000;

  static bool has_code(const kafka::Error& error, auto... codes) {
    return ((error.code == api::wire_code(codes)) || ...);
  }
  // Other permanent errors, such as a missing permission, would hit every record.
  static bool blames_record(const kafka::Error& error) {
    return (error.kind == kafka::Error::Kind::config && error.code == 0) ||
           has_code(error, Code::message_too_large, Code::record_list_too_large, Code::invalid_record,
                    Code::invalid_timestamp, Code::invalid_topic_exception);
  }
  static bool blames_topic(const kafka::Error& error) {
    return has_code(error, Code::topic_authorization_failed, Code::policy_violation,
                    Code::unsupported_compression_type);
  }
  bool skips_record(const kafka::Error& error) const {
    return blames_record(error) && runner_.config().common.text("errors.tolerance") == "all";
  }
  bool stops_stream(const kafka::Error& error) const {
    return (blames_record(error) || blames_topic(error)) && !skips_record(error);
  }

  static kafka::Error with_remedy(kafka::Error error) {
    if (has_code(error, Code::message_too_large))
      error.text +=
          ". To allow larger records, raise producer.override.max.request.size and the topic's max.message.bytes";
    return error;
  }

  static Record to_record(const kafka::Record& copied) {
    const auto bytes_value = [](std::optional<std::string_view> bytes) -> TypedValue {
      return {Schema(Type::bytes).optional(), bytes ? Value::bytes(*bytes) : Value()};
    };
    Record record{std::string(copied.topic), bytes_value(copied.key), bytes_value(copied.value), copied.partition,
                  copied.timestamp};
    for (const kafka::Header& header : copied.headers)
      record.headers.push_back({std::string(header.key), bytes_value(header.value)});
    return record;
  }

  std::size_t batch_size() const { return std::max(batch_.records.size(), copied_.size()); }

  // A failure is only logged, because the table's first row registers its schemas and creates the topic anyway.
  void describe_empty_table(Record& record) {
    --runner_.counters().read;
    record.headers.clear();
    const RowKey key{!record.key.value.is_null()};
    if (pipeline_.transform(record) != Verdict::keep) return;
    const std::string topic = std::exchange(record.topic, record.topic + cdc::empty_table_suffix);
    if (const auto encoded = pipeline_.encode(record); !encoded)
      runner_.log().warn(
          "Cannot register the schemas of the empty topic {}, so SQL statements cannot infer its columns before its "
          "first row: {}",
          topic, encoded.error().describe());
    if (const auto created = topics_.create(topic, key); !created)
      runner_.log().warn("Cannot create topic {} yet; it will be created when the table's first row is written: {}",
                         topic, created.error().text);
  }

  Done process(Record& record) {
    if (!record.headers.empty() && record.headers.front().key == schemas_only_header && capture_task() != nullptr) {
      describe_empty_table(record);
      return true;
    }
    if (!std::exchange(is_transformed_, true)) {
      event_kind_ = TruncateEvents::kind_of(record);
      if (event_kind_ != TruncateEvents::Kind::none) event_table_ = table_of_event(record);
      compacted_.reset(pipeline_);
      is_captured_ = capture_task() != nullptr;
      row_key_ = RowKey{static_cast<bool>(record.key.schema)};
      is_truncate_ = is_captured_ && event_kind_ == TruncateEvents::Kind::truncate;
      if (is_truncate_) truncated_key_ = std::exchange(record.key.schema, {});
      const auto verdict = pipeline_.transform(record);
      if (!verdict) return skip(record.topic, verdict.error().describe());
      if (*verdict == Verdict::drop && event_kind_ != TruncateEvents::Kind::none)
        report_unsent(
            event_table_,
            fmt::format(
                "A transform has dropped {} of {}, so target tables keep rows that no longer exist in the source",
                event_kind_ == TruncateEvents::Kind::truncate ? "a truncate event"
                                                              : "the event that marks the end of a new snapshot",
                event_table_));
      if (*verdict == Verdict::drop) return true;
    }
    if (is_captured_) HW_TRY(topics_.prepare(record.topic, row_key_));
    if (event_kind_ != TruncateEvents::Kind::none) {
      HW_ASSIGN(const bool is_ready, prepare_event(record));
      if (!is_ready) return false;
    }
    const auto encoded = pipeline_.encode(record);
    if (!encoded && encoded.error().error.is_retriable()) return repeatable(encoded.error().describe());
    if (!encoded && encoded.error().error.cause == TaskError::Cause::schema_refused)
      return fatal(encoded.error().describe());
    if (!encoded) return skip(record.topic, encoded.error().describe());
    return is_captured_ ? write_event(record, *encoded) : write_record(*encoded);
  }

  // For a truncate event, or the end of a re-read.
  Done prepare_event(Record& record) {
    HW_TRY(topics_.prepare(record.topic));
    bool is_compacted = false;
    if (is_captured_) {
      HW_ASSIGN(is_compacted, histories_.is_compacted(record.topic, TopicHistories::Age::current));
    }
    HW_ASSIGN(const std::optional<std::int32_t> partitions,
              blocking([&] { return truncate_events_.prepare(record, event_kind_, producer_, wait_step); }));
    if (!partitions) return false;
    if (is_compacted && is_truncate_) CompactedRecords::add_key(record, truncated_key_, pipeline_);
    if (is_compacted && !is_truncate_ && !record.key.value.is_null()) compacted_.begin_end_mark(*partitions);
    event_kind_ = TruncateEvents::Kind::none;
    HW_TRY(check_deliveries());
    return true;
  }

  Done write_event(const Record& event, kafka::Record record) {
    bool needs_key = is_truncate_ && record.key;
    if (!record.key) {
      HW_ASSIGN(needs_key, histories_.is_compacted(event.topic, TopicHistories::Age::recent));
    }
    if (needs_key) record = compacted_.with_unique_key(record);
    do {
      HW_ASSIGN(const bool is_sent, write_record(compacted_.part_of(record)));
      if (!is_sent) return false;
    } while (compacted_.next_part());
    if (is_truncate_) histories_.on_truncate(event, wall_clock_ms());
    return true;
  }

  void report_unsent(const std::string& table, const std::string& problem) {
    if (CaptureTask* const task = capture_task())
      task->on_unsent(table, problem, commits_.has_batch() ? batch_.offsets : std::span<SourceOffset>());
  }

  kafka::Result<void> send(const kafka::Record& record) {
    EndsTracker* const tracker = reports_.ends();
    if (tracker == nullptr)
      return producer_.send(record, copied_.empty() ? reports_.callback() : reports_.callback(copied_[sent_]));
    const CaptureEnds::Ticket ticket = tracker->on_sending(record.topic);
    kafka::Result<void> sent = producer_.send(record, reports_.callback(ticket));
    if (!sent) tracker->update([&](CaptureEnds& ends) { ends.on_unsent(ticket); });
    return sent;
  }

  Done write_record(const kafka::Record& record) {
    HW_TRY(topics_.prepare(record.topic));
    HW_TRY(begin_transaction());
    const auto sent = send(record);
    if (sent) {
      ++runner_.counters().written;
      return true;
    }
    HW_TRY(check_deliveries());
    const auto error = kafka_error(fmt::format("Writing to topic {}", record.topic), with_remedy(sent.error()));
    if (has_code(sent.error(), Code::invalid_topic_exception)) topics_.forget(record.topic);
    if (!copied_.empty() && stops_stream(sent.error())) {
      rewind({copied_[sent_].stream, copied_[sent_].source_offset, error.error().text});
      return true;
    }
    if (blames_record(sent.error())) return skip(record.topic, error.error().text);
    if (!sent.error().is_transient() || sent.error().kind == kafka::Error::Kind::fenced) return error;
    if (is_transactional_ && sent.error().kind != kafka::Error::Kind::timed_out) return error;
    send_error_ = error.error().text;
    return false;
  }

  Done skip(std::string_view topic, const std::string& reason) {
    std::string place = batch_.offsets.empty()
                            ? ""
                            : fmt::format(" that ends at offset {} of {}", batch_.offsets.back().offset.dump(),
                                          batch_.offsets.back().partition.dump());
    std::string content = "value: ";
    if (copied_.empty()) {
      append_java_text(content, batch_.records[sent_].value.value, batch_.records[sent_].value.schema);
    } else {
      const CopiedRecord& copied = copied_[sent_];
      place =
          fmt::format(", from offset {} of partition {}", copied.source_offset, copied.record.partition.value_or(0));
      content += copied.record.value.value_or("null").substr(0, 4000);
    }
    HW_TRY(runner_.tolerate(fmt::format("Bad record for topic {}, number {} of {} in the batch{}: {}", topic, sent_ + 1,
                                        batch_size(), place, reason),
                            std::string_view(content).substr(0, 4000)));
    if (copied_.empty())
      report_unsent(table_of_event(batch_.records[sent_]),
                    fmt::format("A record for topic {} was skipped: {}", topic, reason));
    return true;
  }

  TaskResult<> begin_transaction() {
    if (!is_transactional_ || commits_.is_in_transaction()) return {};
    if (const auto begun = producer_.begin_transaction(); !begun)
      return retriable("Beginning a transaction failed: " + begun.error().text);
    commits_.on_transaction_begun();
    transaction_begun_ms_ = monotonic_ms();
    return {};
  }

  void rewind(const Undelivered& record) {
    const std::optional<SourceOffset> position = copying_task()->rewind(record);
    if (!position) return;
    rewound_.insert(record.stream);
    std::erase_if(batch_.offsets, [&](const SourceOffset& later) { return later.partition == position->partition; });
    commits_.set_offset(*position);
  }

  // Returns the errors that concern the whole task.
  TaskResult<std::vector<kafka::Error>> take_failures() {
    std::vector<kafka::Error> errors;
    std::map<std::uint32_t, Undelivered> aborting;
    for (auto& [error, copied] : reports_.take_refusals()) {
      if (copied) copied->reason = with_remedy(error).text;
      const bool has_task = copied && task_;
      if (has_task && is_transactional_ && (blames_record(error) || blames_topic(error)))
        aborting.try_emplace(copied->stream, *copied);
      if (has_task && !is_transactional_ && !skips_record(error)) rewind(*copied);
      if (!has_task || is_transactional_ || !stops_stream(error)) errors.push_back(std::move(error));
    }
    if (aborting.empty()) return errors;
    for (const auto& [stream, record] : aborting) {
      const Json partition = copying_task()->partition_of(stream);
      aborting_[partition_id(partition)] = {partition, record, monotonic_ms() + aborting_record_delay_ms};
    }
    commits_.on_records_lost();
    return retriable("The transaction was aborted because a record could not be written. " +
                     aborting.begin()->second.reason);
  }

  WorkerSourceContext& runner_;
  Pipeline& pipeline_ = runner_.pipeline();
  const std::unique_ptr<SourceTask>& task_;
  SourceCommits& commits_;
  AbortingRecords& aborting_;
  TopicHistories& histories_;
  const bool is_transactional_ = commits_.is_transactional();
  SourceBatch batch_;
  std::span<const CopiedRecord> copied_;  // of a CopyingSourceTask; batch_ has them too unless bytes pass
  std::size_t sent_ = 0;                  // of its records
  bool is_transformed_ = false;           // the next of them
  TruncateEvents::Kind event_kind_ = {};  // of that record, until it is prepared
  std::string event_table_;               // of that record, if it has a kind
  bool is_captured_ = false;              // that record is a CaptureTask's
  bool is_truncate_ = false;              // and its truncate event
  RowKey row_key_ = RowKey::no;           // of its table
  Schema truncated_key_;
  CompactedRecords compacted_;
  TruncateEvents truncate_events_{runner_.config().producer, runner_.runtime()};
  SourceTopics topics_{runner_, runner_.runtime(), histories_};
  std::set<std::uint32_t> rewound_;  // streams, since the last poll
  std::int64_t transaction_begun_ms_ = 0;
  std::int64_t skipped_refusals_ = 0;
  std::string send_error_;
  DeliveryReports reports_;
  kafka::Producer producer_;  // last: its callbacks use reports_
};

}  // namespace highwater::connect
