#include "serde/cdc/gap.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <ostream>
#include <random>

namespace highwater::cdc {
namespace {

// A table whose source loses changes at random, its topic, and a reader that applies the partitions in any order.
class GapHistory {
 public:
  explicit GapHistory(unsigned seed) : random_(seed), log_(1 + seed % 3), positions_(log_.size()) {}

  void step() {
    const int choice = below(20);
    if (choice < 9) return change(Delivery{choice > 0});
    if (choice == 9) return snapshot();
    for (int count = below(8); count > 0; --count) read(static_cast<std::size_t>(below(partitions())));
  }
  void snapshot() {
    log_[0].push_back({.truncates = ends()});
    for (const auto& [key, value] : table_) append(key, value);
    has_lost_change_ = false;
  }
  void catch_up() {
    for (std::size_t partition = 0; partition < log_.size(); ++partition)
      while (positions_[partition] < log_[partition].size()) read(partition);
  }

  // The gaps pass through their stored form.
  bool reader_has_gap() const {
    const Reader reader{.topic = "t", .replacement = replacement_ ? &*replacement_ : nullptr};
    return std::ranges::any_of(parse_gaps(gaps_to_text(gaps_)).value_or(std::vector<Gap>()),
                               [&](const Gap& gap) { return has_gap(reader, gap); });
  }
  bool has_lost_change() const { return has_lost_change_; }
  bool is_copy_right() const {
    std::map<int, int> values;
    for (const auto& [key, row] : copy_) values[key] = row.value;
    return values == table_;
  }

 private:
  enum class Delivery : bool { lost, sent };
  struct Event {
    int key = 0;
    int value = 0;  // 0 deletes
    std::optional<PartitionEnds> truncates = {};
  };
  struct CopiedRow {
    int value = 0;
    std::size_t offset = 0;
  };

  int below(int bound) { return static_cast<int>(random_() % static_cast<unsigned>(bound)); }
  int partitions() const { return static_cast<int>(log_.size()); }
  std::size_t partition_of(int key) const { return static_cast<std::size_t>(key % partitions()); }
  void append(int key, int value) { log_[partition_of(key)].push_back({key, value}); }
  PartitionEnds ends() const {
    PartitionEnds found{"id", {}};
    for (const auto& partition : log_) found.offsets.push_back(std::ssize(partition));
    return found;
  }
  bool is_replaced(int key, std::size_t offset) const {
    return replacement_ && static_cast<std::int64_t>(offset) < replacement_->ends.offsets[partition_of(key)];
  }

  void change(Delivery delivery) {
    const int key = below(6), value = below(4);
    if (value == 0) table_.erase(key);
    if (value != 0) table_[key] = value;
    if (delivery == Delivery::sent) return append(key, value);
    gaps_.push_back({.table = "t", .ends = ends()});
    has_lost_change_ = true;
  }

  void read(std::size_t partition) {
    if (positions_[partition] == log_[partition].size()) return;
    const std::size_t offset = positions_[partition]++;
    const Event& event = log_[partition][offset];
    if (event.truncates) {
      replacement_ = {*event.truncates};
      std::erase_if(copy_, [&](const auto& row) { return is_replaced(row.first, row.second.offset); });
    } else if (!is_replaced(event.key, offset)) {
      if (event.value == 0) copy_.erase(event.key);
      if (event.value != 0) copy_[event.key] = {event.value, offset};
    }
  }

  std::mt19937 random_;
  std::map<int, int> table_;
  std::vector<std::vector<Event>> log_;
  std::vector<Gap> gaps_;
  bool has_lost_change_ = false;  // since the last snapshot
  std::vector<std::size_t> positions_;
  std::map<int, CopiedRow> copy_;
  std::optional<Replacement> replacement_;
};

TEST_CASE("a reader has a gap from a lost change until it has itself applied a later snapshot") {
  for (unsigned seed = 0; seed < 100; ++seed) {
    CAPTURE(seed);
    GapHistory history(seed);
    for (int step = 1; step <= 60; ++step) {
      history.step();
      if (history.has_lost_change()) REQUIRE(history.reader_has_gap());
      if (step % 10 != 0) continue;
      history.catch_up();
      REQUIRE(history.reader_has_gap() == history.has_lost_change());
      if (!history.reader_has_gap()) REQUIRE(history.is_copy_right());
    }
    const bool had_gap = history.reader_has_gap();
    history.snapshot();
    REQUIRE(history.reader_has_gap() == had_gap);
  }
}

TEST_CASE("a gap concerns only its topics and its column") {
  const std::set<std::string> columns{"ID", "PERIOD"};
  CHECK(has_gap({"p.t", &columns}, {.table = "p.t", .column = "period"}));
  CHECK(has_gap({"p.t"}, {.table = "p.t", .column = "other"}));
  CHECK_FALSE(has_gap({"p.t", &columns}, {.table = "p.t", .column = "per"}));
  CHECK(has_gap({"p.t"}, {"p.*"}));
  CHECK_FALSE(has_gap({"p.t"}, {"p."}));
}

TEST_CASE("no snapshot ends a gap that may still grow, and one in a recreated topic ends the earlier gaps") {
  const Replacement replacement{{"new", {5}}, 2000};
  const Reader reader{.topic = "t", .replacement = &replacement};
  CHECK(has_gap(reader, {"t"}));
  CHECK_FALSE(has_gap(reader, {.table = "t", .since_ms = 1000, .ends = PartitionEnds{"old", {9}}}));
  CHECK(has_gap(reader, {.table = "t", .since_ms = 3000, .ends = PartitionEnds{"newer", {1}}}));
}

TEST_CASE("the state record of 1.4.0 has gaps") {
  const auto gaps = parse_gaps(
      R"({"state":"current","rereads":{"a":1},"gaps":{"b":2,"/skipped.operations":3},"columnGaps":{"c/at":4}})");
  CHECK(gaps == std::vector<Gap>{{"a", "", "", unsent_rows_cause, 1},
                                 {"b", "", "", "", 2},
                                 {"*", "", "", skipped_operations_cause, 3},
                                 {"c", "", "at", "", 4}});
  CHECK_FALSE(parse_gaps(R"({"state":"current"})"));
}

}  // namespace
}  // namespace highwater::cdc
