#include "connect/runtime/tasks/capture_ends.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <ostream>

#include "common/foundation/base/random.h"

namespace highwater::connect {
namespace {

CaptureEnds::Patterns topic_patterns(std::set<std::string> names) {
  return std::make_shared<const std::set<std::string>>(std::move(names));
}

// A database, a task that may crash and repeat changes, and its Kafka. A record is the number of its change.
class StatingCapture {
 public:
  explicit StatingCapture(std::uint64_t seed) : random_(seed), is_transactional_(seed % 2 == 0) { start(); }

  void step() {
    const std::uint64_t choice = random_.below(100);
    if (choice < 8) {
      commit_to_database();
    } else if (choice < 45) {
      send();
    } else if (choice < 65) {
      write(lanes_[random_.below(lane_count)]);
    } else if (choice < 85) {
      acknowledge(random_.below(lane_count));
    } else if (choice < 94) {
      list(choice < 91 ? CaptureEnds::Scope::unknown : CaptureEnds::Scope::all);
    } else if (choice < 99) {
      commit();
    } else {
      start();
    }
    check();
  }

  // Without further faults, the last transaction is stated.
  void finish() {
    while (next_ < changes_.size()) send();
    for (int round = 0; round < 4; ++round) {
      list(CaptureEnds::Scope::unknown);
      send();
      commit();
    }
    CHECK(check() == changes_.size());
  }

 private:
  static constexpr std::size_t lane_count = 6;  // three topics with two partitions each
  struct Written {
    std::size_t change = 0;
    bool is_committed = false;
  };
  struct Lane {
    std::vector<Written> log;
    std::deque<std::pair<CaptureEnds::Ticket, std::size_t>> sent;      // with the change
    std::deque<std::pair<CaptureEnds::Ticket, std::int64_t>> written;  // with the offset
  };
  static std::string topic_of(std::size_t lane) { return "t" + std::to_string(lane / 2); }

  void commit_to_database() {
    for (std::uint64_t count = 1 + random_.below(5); count > 0; --count) changes_.push_back(random_.below(lane_count));
    boundaries_.insert(changes_.size());
  }

  void start() {
    ends_ = {};
    ends_.set_topics(topic_patterns({"t0", "t1", "t2"}), {});
    for (Lane& lane : lanes_) lane = {.log = std::move(lane.log)};
    listings_.clear();
    open_.clear();
    next_ = stored_;
    log_end_at_start_ = changes_.size();
  }

  void send() {
    if (next_ < changes_.size()) {
      const std::size_t lane = changes_[next_];
      lanes_[lane].sent.emplace_back(ends_.on_sending(topic_of(lane)), next_);
      ++next_;
    }
    if (next_ >= log_end_at_start_ && boundaries_.contains(next_)) ends_.on_boundary({std::to_string(next_)});
    if (!is_transactional_) ends_.on_committed();
  }

  void write(Lane& lane) {
    if (lane.sent.empty()) return;
    lane.written.emplace_back(lane.sent.front().first, std::ssize(lane.log));
    open_.emplace_back(&lane, lane.log.size());
    lane.log.push_back({lane.sent.front().second, !is_transactional_});
    lane.sent.pop_front();
  }

  void acknowledge(std::size_t index) {
    Lane& lane = lanes_[index];
    if (lane.written.empty()) return;
    ends_.on_delivered(lane.written.front().first, static_cast<std::int32_t>(index % 2), lane.written.front().second);
    lane.written.pop_front();
  }

  void commit() {
    for (std::size_t index = 0; index < lane_count; ++index) {
      while (!lanes_[index].sent.empty()) write(lanes_[index]);
      while (!lanes_[index].written.empty()) acknowledge(index);
    }
    for (const auto& [lane, offset] : std::exchange(open_, {})) lane->log[offset].is_committed = true;
    stored_ = next_;
    ends_.on_committed();
  }

  // The answer of the brokers arrives with the next call. A topic exists from its first record on.
  void list(CaptureEnds::Scope scope) {
    for (auto& [topic, ends] : std::exchange(listings_, {})) ends_.on_listed(topic, std::move(ends));
    const std::set<std::string> topics = ends_.topics_to_list(scope);
    for (std::size_t lane = 0; lane < lane_count; lane += 2) {
      if (!topics.contains(topic_of(lane))) continue;
      const cdc::PartitionEnds ends{"id", {std::ssize(lanes_[lane].log), std::ssize(lanes_[lane + 1].log)}};
      listings_[topic_of(lane)] = ends.offsets[0] + ends.offsets[1] > 0 ? ends : cdc::PartitionEnds();
    }
  }

  // A reader has exactly the changes before the stated position, and the last one of each partition last.
  std::optional<std::size_t> check() const {
    const auto stated = ends_.stated();
    if (!stated) return std::nullopt;
    const std::size_t position = std::stoul(stated->boundary.position);
    std::set<std::size_t> seen;
    bool is_ordered = true;
    for (std::size_t lane = 0; lane < lane_count; ++lane) {
      const std::vector<std::int64_t>& offsets = stated->statement.topics.at(topic_of(lane)).offsets;
      const auto end = static_cast<std::size_t>(lane % 2 < offsets.size() ? offsets[lane % 2] : 0);
      std::vector<std::size_t> read;
      for (std::size_t offset = 0; offset < end; ++offset)
        if (const Written& it = lanes_[lane].log.at(offset); it.is_committed) read.push_back(it.change);
      is_ordered = is_ordered && (read.empty() || read.back() == std::ranges::max(read));
      seen.insert(read.begin(), read.end());
    }
    REQUIRE((is_ordered && seen.size() == position && (seen.empty() || *seen.rbegin() == position - 1)));
    return position;
  }

  Random random_;
  const bool is_transactional_;
  std::vector<std::size_t> changes_;  // the lane of each
  std::set<std::size_t> boundaries_{0};
  std::array<Lane, lane_count> lanes_;
  std::size_t stored_ = 0;
  // Of the task.
  CaptureEnds ends_;
  std::size_t next_ = 0;
  std::size_t log_end_at_start_ = 0;
  std::vector<std::pair<Lane*, std::size_t>> open_;  // the records since the last commit
  std::map<std::string, cdc::PartitionEnds> listings_;
};

TEST_CASE("stated ends are those of a transaction, through late acknowledgements, crashes and repeats") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    StatingCapture capture(seed);
    for (int step = 0; step < 400; ++step) capture.step();
    capture.finish();
  }
}

struct ListedEnds {
  ListedEnds() {
    ends.set_topics(topic_patterns({"a", "b"}), {});
    ends.on_listed("a", cdc::PartitionEnds{"first", {7}});
    ends.on_listed("b", cdc::PartitionEnds());
    boundary();
  }
  void boundary(CaptureEnds::Boundary at = {}) {
    ends.on_boundary(std::move(at));
    ends.on_committed();
  }
  cdc::CaptureStatement statement() const { return ends.stated().value_or(CaptureEnds::Stated()).statement; }

  CaptureEnds ends;
};

TEST_CASE_FIXTURE(ListedEnds, "a table that is read again is held, and the others go on") {
  ends.on_delivered(ends.on_sending("a"), 0, 7);
  boundary({.held = topic_patterns({"b"})});
  CHECK(statement().held == std::set<std::string>{"b"});
  CHECK(statement().topics.size() == 1);
  CHECK(statement().topics.at("a").offsets.at(0) == 8);
}

TEST_CASE_FIXTURE(ListedEnds, "nothing is stated beyond a refused record until it is skipped") {
  ends.on_refused(ends.on_sending("a"));
  ends.on_delivered(ends.on_sending("a"), 0, 7);
  boundary();
  CHECK(statement().topics.at("a").offsets.at(0) == 7);
  ends.on_skipped(1);
  CHECK(statement().topics.at("a").offsets.at(0) == 8);
}

TEST_CASE_FIXTURE(ListedEnds, "a topic that was created again ends where a later listing says") {
  ends.on_listed("a", cdc::PartitionEnds{"second", {1}});
  boundary();
  CHECK(!ends.stated());
  CHECK(ends.topics_to_list(CaptureEnds::Scope::unknown) == std::set<std::string>{"a"});
  ends.on_listed("a", cdc::PartitionEnds{"second", {2}});
  boundary();
  CHECK(statement().topics.at("a").topic_id == "second");
  CHECK(statement().topics.at("a").offsets.at(0) == 2);
}

}  // namespace
}  // namespace highwater::connect
