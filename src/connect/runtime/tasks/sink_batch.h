// One poll's records, until a sink task has accepted them. The consumer's positions are behind them meanwhile.
#pragma once

#include "connect/api/change_headers.h"
#include "connect/runtime/tasks/pipeline.h"
#include "serde/cdc/capture_status.h"

namespace highwater::connect {

struct SinkBatch {
  std::shared_ptr<const kafka::Records> received;
  std::map<kafka::Partition, kafka::Position> ends;  // follow the records
  std::size_t decoded = 0;                           // of `received`
  TaskResult<> failure;                              // of the record after the decoded ones, which is bad
  std::optional<std::size_t> accepted;               // of `received`, by a put() that failed
  std::vector<Record> records;
  std::vector<Record> dropped_events;

  bool is_pending() const { return received != nullptr; }
  void clear() {
    records.clear();
    *this = {.records = std::move(records)};
  }

  // Converts and transforms up to the first bad record for which `skip` fails. After an error, the next call continues.
  TaskResult<> decode(Pipeline& pipeline, auto skip) {
    std::optional<kafka::BlockingScope> scope;
    if (pipeline.may_block()) scope.emplace();
    for (; failure && decoded < received->size(); decoded += failure ? 1 : 0) {
      const kafka::Received& origin = received->begin()[decoded];
      if (cdc::is_status_topic(origin.topic)) continue;  // a pattern for a prefix matches it
      Record& record = records.emplace_back();
      record.origin = {received, &origin};
      const auto converted = pipeline.decode(origin, record);
      // Such a tombstone only marks the end of a re-read in a compacted topic.
      const bool is_mark =
          !origin.value && std::ranges::count(origin.headers, reread_end_header, &kafka::Header::key) > 0;
      const auto verdict = !converted ? std::unexpected(converted.error())
                           : is_mark  ? Verdict::drop
                                      : pipeline.transform(record);
      if (verdict && *verdict == Verdict::keep) continue;
      const auto is_wanted = [](const Header& header) {
        return header.key == reread_end_header || header.key == operation_header;
      };
      if (verdict && std::ranges::any_of(record.headers, is_wanted)) dropped_events.push_back(std::move(record));
      records.pop_back();
      if (verdict) continue;
      if (verdict.error().error.is_retriable()) return repeatable(verdict.error().describe());
      failure = skip(origin, verdict.error());
    }
    return {};
  }
};

}  // namespace highwater::connect
