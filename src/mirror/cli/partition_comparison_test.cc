#include "mirror/cli/partition_comparison.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <random>
#include <vector>

namespace highwater::mirror_cli {
namespace {

using tools::comparison::Part;
using tools::comparison::Verdict;
using Log = std::vector<RecordDigest>;
using Findings = std::vector<std::string>;

class FakeStream final : public RecordStream {
 public:
  FakeStream(Log log, Offset start, Offset end) : log_(std::move(log)), start_(start), end_(end) {}

  void seek(Offset offset) override {
    at_ = std::ranges::lower_bound(log_, std::max(offset, start_), {}, &RecordDigest::offset);
  }
  Result<const RecordDigest*> peek(Offset end) override {
    if (at_ == log_.end() || at_->offset >= std::min(end, end_)) return nullptr;
    if (at_->offset == broken_offset) return failure("it cannot be read");
    return &*at_;
  }
  void pop() override { ++at_; }
  Offset log_start() const override { return start_; }
  Offset stable_end() const override { return end_; }

  Offset broken_offset = -1;

 private:
  Log log_;
  Log::iterator at_;
  Offset start_;
  Offset end_;
};

RecordDigest value(Offset offset, std::uint64_t key = 0) { return {offset, 1000 + offset, 7, key, false}; }
RecordDigest tombstone(Offset offset, std::uint64_t key) { return {offset, 1000 + offset, 8, key, true}; }

Log values(Offset from, Offset to) {
  Log log;
  for (Offset offset = from; offset < to; ++offset) log.push_back(value(offset));
  return log;
}

Part compare(const PartitionFacts& facts, Log source, Log copy, Offset copy_start = 0) {
  FakeStream original(std::move(source), facts.source_start, facts.source_end);
  FakeStream copied(std::move(copy), copy_start, facts.has_own_records ? INT64_MAX : facts.copied_end);
  return compare_partition("t-0", facts, original, copied);
}

TEST_CASE("lag is no difference") {
  const Part part = compare({.copied_end = 6, .source_end = 10}, values(0, 10), values(0, 6));
  CHECK(part.verdict == Verdict::equal);
  CHECK(part.checked == 6);
  CHECK(part.lag == 4);
}

TEST_CASE("differences are reported as ranges") {
  Log source = values(0, 10);
  Log copy = source;
  copy[1].content = copy[2].content = 9;
  copy.erase(copy.begin() + 4, copy.begin() + 7);
  source.erase(source.begin() + 8);
  const Part part = compare({.copied_end = 10, .source_end = 10}, source, copy);
  CHECK(part.verdict == Verdict::different);
  CHECK(part.findings == Findings{"offsets 1 to 2: 2 records with different content in the copy",
                                  "offsets 4 to 6: 3 records missing in the copy",
                                  "offset 8: 1 record only in the copy"});
}

TEST_CASE("retention explains a missing start only for records that have expired") {
  CHECK(compare({.source_start = 4, .copied_end = 8, .source_end = 8}, values(4, 8), values(0, 8)).findings.empty());
  PartitionFacts facts{.copied_end = 8, .source_end = 8, .expired_up_to = 1003};
  CHECK(compare(facts, values(0, 8), values(4, 8), 4).findings.empty());
  facts.expired_up_to = 1001;
  CHECK(compare(facts, values(0, 8), values(4, 8), 4).findings ==
        Findings{"offsets 2 to 3: 2 records removed from the copy, but not by the target topic's retention"});
}

TEST_CASE("a source that was shortened or has overtaken the mirror differs") {
  CHECK(compare({.copied_end = 8, .source_end = 5}, values(0, 5), values(0, 8)).findings ==
        Findings{"offsets 5 to 7: copied, but now beyond the source's end offset"});
  CHECK(compare({.source_start = 6, .copied_end = 3, .source_end = 8}, values(6, 8), values(0, 3)).findings ==
        Findings{"offsets 3 to 5: removed from the source, and never copied"});
  CHECK(compare({.source_start = 6, .copied_end = 3, .source_end = 8, .is_purged = true}, values(6, 8), values(0, 3))
            .lag == 2);
  CHECK(compare({.source_start = 6, .copied_end = 3, .source_end = 8, .is_purged = true}, values(6, 8), values(0, 3))
            .findings.empty());
  CHECK(compare({.source_start = 6, .source_end = 8}, values(6, 8), {}).lag == 2);
}

TEST_CASE("the tail of an ended mirror counts committed records") {
  PartitionFacts facts{.copied_end = 3, .source_end = 9, .is_final = true};
  const Log source{value(0), value(4), value(5), value(7)};
  CHECK(compare(facts, source, {value(0)}).findings ==
        Findings{"offsets 4 to 7: 3 records on the source but never copied"});
  CHECK(compare(facts, {value(0)}, {value(0)}).verdict == Verdict::equal);
  facts.has_own_records = true;
  CHECK(compare(facts, source, source).verdict == Verdict::equal);
  CHECK(compare(facts, source, {value(0), tombstone(4, 1)}).findings.size() == 1);

  FakeStream undecided(source, 0, 4);
  FakeStream copy({value(0)}, 0, 3);
  CHECK(compare_partition("t-0", facts, undecided, copy).verdict == Verdict::unknown);
}

TEST_CASE("compaction does not explain a lost value or a missed deletion") {
  const PartitionFacts facts{.copied_end = 3, .source_end = 3, .is_compacted = true};
  CHECK(compare(facts, {value(0, 1), value(1, 2)}, {value(0, 1)}).findings ==
        Findings{"offset 1: 1 record missing in the copy; the copy has no later record with the key"});
  CHECK(compare(facts, {value(2, 2)}, {value(0, 1), value(2, 2)}).findings ==
        Findings{"offset 0: 1 record only in the copy; the source has no later record with the key"});
  CHECK(compare(facts, {value(0, 1), tombstone(1, 1)}, {value(0, 1)}).findings ==
        Findings{"offset 1: the copy lacks this tombstone, and still has a record with the deleted key at offset 0"});
}

TEST_CASE("what cannot be read or remembered is unknown, and earlier differences remain") {
  FakeStream source(values(0, 5), 0, 5);
  FakeStream copy(values(1, 5), 0, 5);
  copy.broken_offset = 3;
  CHECK(compare_partition("t-0", {.copied_end = 5, .source_end = 5}, source, copy).findings ==
        Findings{"offset 0: 1 record missing in the copy", "it cannot be read"});
  const PartitionFacts facts{.copied_end = 4, .source_end = 4, .is_compacted = true, .compacted_keys_max = 1};
  const Log later{value(2, 1), value(3, 2)};
  CHECK(compare(facts, {value(0, 1), value(1, 2), later[0], later[1]}, later).verdict == Verdict::unknown);
}

// As the cleaner: up to `clean_end` only the latest record of each key stays, and a tombstone only from `horizon` on.
Log compacted(Log log, Offset clean_end, Offset horizon) {
  std::map<std::optional<std::uint64_t>, Offset> latest;
  for (const RecordDigest& record : log)
    if (record.offset < clean_end) latest[record.key] = record.offset;
  std::erase_if(log, [&](const RecordDigest& record) {
    return record.offset < clean_end &&
           (latest[record.key] != record.offset || (record.is_tombstone && record.offset < horizon));
  });
  return log;
}

TEST_CASE("logs that are compacted apart are equal, until one loses the last value of a key") {
  std::mt19937 random(61);
  const auto below = [&](Offset limit) { return static_cast<Offset>(random() % static_cast<std::uint64_t>(limit)); };
  for (int round = 0; round < 2000; ++round) {
    CAPTURE(round);
    constexpr Offset end = 30;
    Log written;
    for (Offset offset = 0; offset < end; ++offset)
      if (below(8) > 0)
        written.push_back(below(4) == 0 ? tombstone(offset, random() % 6) : value(offset, random() % 6));
    const PartitionFacts facts{
        .source_start = below(4), .copied_end = end - below(10), .source_end = end, .is_compacted = true};
    Log copy = written;
    std::erase_if(copy, [&](const RecordDigest& record) { return record.offset >= facts.copied_end; });
    copy = compacted(copy, below(end), below(end));
    const Log source = compacted(written, below(end + 1), below(facts.copied_end));
    REQUIRE(compare(facts, source, copy).findings == Findings{});

    const auto lost = std::ranges::find_if(copy, [&](const RecordDigest& record) {
      const auto is_later = [&](const RecordDigest& other) {
        return other.key == record.key && other.offset > record.offset;
      };
      return !record.is_tombstone && record.offset >= facts.source_start && std::ranges::none_of(written, is_later);
    });
    if (lost == copy.end()) continue;
    copy.erase(lost);
    REQUIRE(compare(facts, source, copy).verdict == Verdict::different);
  }
}

}  // namespace
}  // namespace highwater::mirror_cli
