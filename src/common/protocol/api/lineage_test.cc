#include "common/protocol/api/lineage.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <random>
#include <set>
#include <string>
#include <vector>

namespace highwater::api {
namespace {

TEST_CASE("a lineage keeps its text, and an invalid one continues nothing") {
  CHECK(Lineage::parse("a 5 0+7;b 9+1000000000 7").text() == "a 5 0+7;b 9+1000000000 7");
  CHECK(Lineage::parse(unfinished_lineage).is_unfinished);
  for (const char* value : {"", "a", "a x", "a -1", "a 1+-1", " 1", "a 1;;b 2", "a 9223372036854775807+1"})
    CHECK(Lineage::parse(value).originals.empty());
}

TEST_CASE("a lineage that is too long for a setting loses its oldest originals") {
  Lineage lineage{{{"a", {10'000, {1, 1}}}, {"b", {10'000, {1, 1}}}}};
  const Lineage kept = Lineage::parse(lineage.text().value_or(""));
  REQUIRE(kept.originals.size() == 1);
  CHECK(kept.originals[0].id == "b");
  lineage.originals[1].partitions.resize(20'000);
  CHECK(!lineage.text());
}

TEST_CASE("a reader continues at its own position, or behind the restored records") {
  const Lineage lineage = Lineage::parse("a 5+10");
  CHECK(continue_reading(lineage, 0, "a", 4, "").offset == 4);
  CHECK(continue_reading(lineage, 0, "a", 5, "").offset == 15);
  CHECK(continue_reading(lineage, 0, "a", 99, "").offset == 15);
  CHECK(continue_reading(lineage, 1, "a", 99, "").offset == 0);
  CHECK(!continue_reading(lineage, 0, "other", 4, "").offset);
  CHECK(!continue_reading(lineage, 0, "", 0, "").offset);
}

struct ModelTopic {
  std::string id = "first";
  std::string lineage = {};
  std::vector<int> records = {};  // by offset; 0 if it is unused
};

TEST_CASE("a reader gets each record once, however its topic is recreated and restored") {
  for (unsigned seed = 0; seed < 2'000; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    ModelTopic topic;
    std::vector<ModelTopic> backups;
    std::string id, earlier;
    std::int64_t position = 0;
    std::set<int> seen;
    for (int step = 1, replaced = 0; step < 60 && replaced < 8; ++step) {
      const auto action = random() % 12;
      if (action < 4) {
        topic.records.push_back(step);
      } else if (action < 6) {
        backups.push_back(topic);
      } else if (action == 6) {
        topic = {std::to_string(++replaced)};
      } else if (action < 9 && !backups.empty()) {
        topic = backups[random() % backups.size()];
        const std::int64_t end = std::ssize(topic.records);
        topic.records.resize(topic.records.size() + random() % 2);
        Lineage lineage = Lineage::parse(topic.lineage);
        lineage.originals.push_back({topic.id, {{end, std::ssize(topic.records)}}});
        topic.lineage = lineage.text().value_or("");
        topic.id = std::to_string(++replaced);
      } else {
        if (id != topic.id) {
          const Continuation next = continue_reading(Lineage::parse(topic.lineage), 0, id, position, earlier);
          id = topic.id;
          position = next.offset.value_or(0);
          earlier = next.earlier;
        }
        REQUIRE(position <= std::ssize(topic.records));
        const bool catches_up = random() % 2 == 0;
        for (; position < std::ssize(topic.records) && (catches_up || random() % 2 == 0); ++position)
          if (const int record = topic.records[static_cast<std::size_t>(position)]) REQUIRE(seen.insert(record).second);
        if (catches_up)
          REQUIRE(std::ranges::all_of(topic.records, [&](int record) { return record == 0 || seen.contains(record); }));
      }
    }
  }
}

}  // namespace
}  // namespace highwater::api
