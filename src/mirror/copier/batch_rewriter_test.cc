// Random source logs, fetched in random pieces, against a model of what a read_committed consumer sees.
#include "mirror/copier/batch_rewriter.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/random.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/control_records.h"
#include "common/protocol/records/legacy.h"
#include "mirror/copier/progress.h"
#include "mirror/copier/record_digest.h"

namespace highwater::mirror {
namespace {

using records::BatchView;
using records::Nullable;
using Bytes = std::vector<std::uint8_t>;
using Content = std::map<Offset, std::string>;

std::string text_of(const records::Record& record) {
  const auto field = [](const Nullable& one) { return one.present ? std::string(as_text(one.bytes)) : "(null)"; };
  return std::to_string(record.timestamp) + "|" + field(record.key) + "|" + field(record.value) + "|" +
         std::string(as_text(record.headers));
}

void read_into(Content& content, auto reader) {
  for (auto next = reader.next(); !next || *next; next = reader.next()) {
    REQUIRE(next.has_value());
    REQUIRE(content.emplace((*next)->offset, text_of(**next)).second);
  }
}

// Checks what every copy must be, and returns its records.
Content read_copy(ByteView copy, Offset start) {
  Content content;
  bool was_empty = false;
  const auto end = records::for_each_batch(copy, [&](const records::RawBatch& raw) {
    const BatchView batch = raw.view();
    REQUIRE((raw.is_current() && batch.crc_ok() && batch.base_offset() == start));
    REQUIRE((batch.producer_id() == -1 && batch.producer_epoch() == -1 && batch.base_sequence() == -1));
    REQUIRE(!(batch.is_transactional() || batch.is_control()));
    REQUIRE(!(was_empty && batch.record_count() == 0));
    was_empty = batch.record_count() == 0;
    start = batch.last_offset() + 1;
    read_into(content, records::RecordReader(batch));
  });
  REQUIRE((end == records::ScanEnd::clean && !was_empty));
  return content;
}

struct SourceLog {
  struct Abort {
    client::AbortedTransaction transaction;
    Offset marker;
  };
  struct Open {
    Offset first;
    Content content;
  };

  SourceLog(Random& random, bool is_compacted) {
    for (int i = 0; i < 40; ++i) {
      if (is_compacted && random.below(4) == 0) end += random.between(1, 1000);
      const ProducerId producer = random.between(-1, 3);
      if (open.contains(producer) && random.below(2) == 0) {
        end_transaction(producer, random.below(2) == 0);
      } else {
        add_batch(random, producer, is_compacted);
      }
    }
    while (!open.empty()) end_transaction(open.begin()->first, random.below(2) == 0);
  }

  void add_batch(Random& random, ProducerId producer, bool is_compacted) {
    const bool is_stamped = random.below(5) == 0;
    records::BatchBuilder builder({.base_offset = end,
                                   .leader_epoch = static_cast<Epoch>(batches.size() / 10),
                                   .codec = static_cast<records::Codec>(random.below(records::codec_count)),
                                   .timestamp_type = static_cast<records::TimestampType>(is_stamped),
                                   .log_append_time = 77,
                                   .producer_id = producer,
                                   .producer_epoch = static_cast<std::int16_t>(producer < 0 ? -1 : 2),
                                   .base_sequence = producer < 0 ? -1 : 9,
                                   .transactional = producer > 0});
    const records::Header header{as_bytes("name"), Nullable::of(as_bytes("value"))};
    for (std::int32_t left = static_cast<std::int32_t>(random.between(1, 5)), delta = 0; left > 0; --left, ++delta) {
      if (is_compacted) delta += static_cast<std::int32_t>(random.below(3));
      const std::string key = std::to_string(random.next());
      builder.append_at(delta, {random.between(0, 1000), Nullable::of(as_bytes(key)),
                                random.below(4) == 0 ? Nullable::none() : Nullable::of(as_bytes(key)),
                                std::span(&header, random.below(2))});
    }
    const BatchView batch(batches.emplace_back(builder.finish()));
    read_into(producer > 0 ? open.try_emplace(producer, Open{end, {}}).first->second.content : committed,
              records::RecordReader(batch));
    end = batch.last_offset() + 1;
  }

  void end_transaction(ProducerId producer, bool commits) {
    Open transaction = std::move(open.extract(producer).mapped());
    if (commits) committed.merge(transaction.content);
    if (!commits) aborts.push_back({{producer, transaction.first}, end});
    const auto type = commits ? records::ControlType::commit : records::ControlType::abort;
    batches.push_back(
        records::end_txn_batch({.base_offset = end++, .producer_id = producer, .producer_epoch = 2}, type, 0, 5));
  }

  client::FetchedBatches fetch(Offset position, std::size_t count) const {
    client::FetchedBatches fetched{.position = position};
    for (const Bytes& batch : batches)
      if (BatchView(batch).last_offset() >= position && fetched.batches.size() < count)
        fetched.batches.emplace_back(batch);
    for (const Abort& abort : aborts)
      if (abort.marker >= position) fetched.aborted.push_back(abort.transaction);
    std::ranges::sort(fetched.aborted, {}, &client::AbortedTransaction::first_offset);
    return fetched;
  }

  std::vector<Bytes> batches;
  std::vector<Abort> aborts;
  std::map<ProducerId, Open> open;
  Content committed;
  Offset end = 0;
};

Bytes one_record(Offset offset, std::string_view value = "v") {
  return records::single_record_batch({.base_offset = offset},
                                      {1, Nullable::of(as_bytes("k")), Nullable::of(as_bytes(value))});
}

// Built by Apache's classes, from offset 50 on.
std::vector<Bytes> legacy_sets() {
  std::vector<Bytes> sets;
  std::ifstream file(HIGHWATER_FIXTURES "/../../golden/log/record_batches.txt");
  for (std::string line, kind, name, hex; std::getline(file, line);) {
    if (!(std::istringstream(line) >> kind >> name >> hex) || kind != "legacy") continue;
    Bytes& set = sets.emplace_back();
    for (std::size_t i = 0; i < hex.size(); i += 2)
      set.push_back(static_cast<std::uint8_t>(std::stoi(hex.substr(i, 2), nullptr, 16)));
  }
  return sets;
}

TEST_CASE("the copy has exactly the committed records at their offsets, however it is fetched, limited and restarted") {
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const bool is_compacted = seed % 2 == 0;
    const SourceLog source(random, is_compacted);
    const Offset start = seed % 3 == 0 ? random.between(0, source.end) : 0;  // may lie inside a batch
    Bytes copy;
    std::int64_t count = 0;
    bool saw_removal = false;
    for (CopyPoint point{start, start}; point.position < source.end;) {
      if (random.below(4) == 0) point = {point.end, point.end};  // a restart knows only the copy's end
      const Offset limit = random.below(4) == 0 ? random.between(0, source.end) : INT64_MAX;
      const auto rewritten = rewrite(source.fetch(point.position, 1 + random.below(8)), point, limit);
      REQUIRE(rewritten.has_value());
      REQUIRE(rewritten->next.position <= std::max(limit, point.position));
      copy.insert(copy.end(), rewritten->batches.view().begin(), rewritten->batches.view().end());
      count += rewritten->records;
      saw_removal |= rewritten->has_removed_records;
      point = rewritten->next;
    }
    const Content expected(source.committed.lower_bound(start), source.committed.end());
    CHECK(read_copy(copy, start) == expected);
    CHECK(std::cmp_equal(count, expected.size()));
    if (start == 0) CHECK(saw_removal == is_compacted);
  }
}

TEST_CASE("the records of a batch are copied as they are, and the epoch is the last batch's") {
  Random random(1);
  const SourceLog source(random, false);
  const auto rewritten = rewrite(source.fetch(0, SIZE_MAX), {});
  std::map<Offset, BatchView> originals;
  for (const Bytes& batch : source.batches) originals.emplace(BatchView(batch).base_offset(), batch);
  records::for_each_batch(rewritten->batches.view(), [&](const records::RawBatch& raw) {
    const BatchView batch = raw.view(), original = originals.at(batch.base_offset());
    if (batch.record_count() == 0) return;
    CHECK(std::ranges::equal(batch.records(), original.records()));
    CHECK((batch.codec() == original.codec() && batch.max_timestamp() == original.max_timestamp()));
  });
  CHECK(rewrite(source.fetch(0, 25), {})->next.epoch == BatchView(source.batches[24]).leader_epoch());
}

TEST_CASE("message sets of magic 0 and 1 become batches with the same records, from any offset") {
  const auto sets = legacy_sets();
  REQUIRE(!sets.empty());
  for (const Bytes& set : sets) {
    for (const Offset position : {40, 53}) {
      client::FetchedBatches fetched{.position = position};
      Content expected;
      records::for_each_batch(set, [&](const records::RawBatch& entry) {
        read_into(expected, records::LegacyReader(entry.bytes));
        if (entry.first_field() >= position) fetched.batches.push_back(entry.bytes);
      });
      expected.erase(expected.begin(), expected.lower_bound(position));
      const auto rewritten = rewrite(fetched, {position, position});
      REQUIRE((rewritten.has_value() && !expected.empty()));
      CHECK(read_copy(rewritten->batches.view(), position) == expected);
      CHECK(rewritten->has_removed_records == (position == 40));
    }
  }
}

TEST_CASE("a gap that is too wide for one batch gets several") {
  const Offset offset = Offset{5} << 30;
  const Bytes batch = one_record(offset);
  const auto rewritten = rewrite({.batches = {batch}}, {});
  std::vector<Offset> ends;
  records::for_each_batch(rewritten->batches.view(),
                          [&](const auto& raw) { ends.push_back(raw.view().last_offset() + 1); });
  CHECK(ends == std::vector<Offset>{INT32_MAX - 1, Offset{2} * (INT32_MAX - 1), offset, offset + 1});
}

TEST_CASE("batches that go back, or have impossible offsets or counts, are refused with their offset") {
  const Bytes first = one_record(5);
  Bytes counted = one_record(6);
  records::store_be(counted.data() + records::header::record_count, std::int32_t{2});
  for (const Bytes& bad : {one_record(5), one_record(offset_max), one_record(gap_max + 7), counted})
    CHECK(rewrite({.position = 5, .batches = {first, bad}}, {5, 5}).error() == 6);
}

TEST_CASE("digests differ with the content") {
  const auto digest = [](const Bytes& batch) { return digest_records(batch)->at(0); };
  CHECK(digest(one_record(1)).content == digest(one_record(2)).content);
  CHECK(digest(one_record(1)).content != digest(one_record(1, "w")).content);
}

TEST_CASE("lag is unknown while the source's end is old, and never negative") {
  Progress progress{{CopyPoint{5, 7, 3}, 20, 10'000, 4000}};
  CHECK((progress.lag(11'000) == 13 && progress.lag_ms(11'000) == 7000));
  CHECK((!progress.lag(60'000) && !progress.lag_ms(60'000)));
  progress.source_end = 6;
  CHECK((progress.lag(11'000) == 0 && progress.lag_ms(11'000) == 0));
}

}  // namespace
}  // namespace highwater::mirror
