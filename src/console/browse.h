// What all ways to read records share: the filter, a consumer and the offsets to read, from the query of a request.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "console/api.h"
#include "console/records/record_columns.h"
#include "console/records/record_filter.h"
#include "console/registries.h"
#include "console/topic_reader.h"
#include "toolkit/records/record_text.h"

namespace highwater::console {

enum class BrowsePurpose : std::uint8_t {
  search,
  tail,
  download,  // fails if retention passes its position
  copy,      // the same, and refuses to read uncommitted records
};

struct Browse {
  bool newest_first = true;
  RecordFilter filter;
  TopicReader reader;
  decoding::RecordDecoder decoder;
  RecordColumns columns;
  OffsetRanges ranges;
  std::vector<std::int32_t> unavailable;  // partitions without a leader
  std::size_t partition_count = 0;        // of the topic
  bool ends_at_open_transaction = false;
  // Timestamps may be out of order, so the offsets of a range of time also hold other records.
  std::int64_t first_time = INT64_MIN;
  std::int64_t end_time = INT64_MAX;  // exclusive, unless it is the maximum

  bool matches(const kafka::Received& record);
  // With its columns.
  decoding::RecordText row(const kafka::Received& record);
  // Passes on the record at `offset` of the only partition.
  Outcome<void> read_one(std::int64_t offset, const std::function<void(const kafka::Received&)>& on_record);
  // For results that must be complete. The first fails if a partition has no leader, and the second if the filter has
  // met records whose schemas were not looked up: the registry was unavailable, or too many ids were unknown.
  Outcome<void> require_leaders() const;
  Outcome<void> require_registry() const;
};

// Releases the call's admin client.
Outcome<Browse> begin_browse(Registries& registries, Call& call, BrowsePurpose purpose);

// Of a query that names one record.
std::int64_t read_record_offset(Input& input);

// A cursor is a list of [partition, first, end]. It is sent in the body, because it grows with the partitions.
Json cursor_json(const OffsetRanges& ranges);
std::optional<OffsetRanges> read_cursor(Call& call);

}  // namespace highwater::console
