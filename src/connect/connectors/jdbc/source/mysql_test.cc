#include <doctest/doctest.h>

#include <algorithm>

#include "connect/connectors/jdbc/source/recent_rows.h"
#include "connect/connectors/jdbc/source/row_format.h"
#include "connect/connectors/jdbc/source/row_samples.h"

namespace highwater::connect::jdbc_source {
namespace {

using Ids = std::vector<std::int64_t>;

KeyStream stream_of(const Ids& ids, const RecentRows& recent) {
  return [ids, &recent, next = std::size_t{0}](const RowKey& /*least*/) mutable -> TaskResult<std::optional<RowKey>> {
    while (next < ids.size())
      if (const RowKey key{0, ids[next++]}; key > recent.start()) return key;
    return std::nullopt;
  };
}

RecentRows::Findings compare_ids(RecentRows& recent, const Ids& written, const Ids& committed, std::int64_t delivered,
                                 std::int64_t now_ms) {
  return *recent.compare(stream_of(written, recent), stream_of(committed, recent), RowKey{0, delivered}, now_ms);
}

TEST_CASE("reading stops before an uncommitted row, but not at one that is being deleted") {
  RecentRows recent(RowKey{0, 1}, 1000);
  const auto found = compare_ids(recent, {2, 4, 5}, {2, 3, 5}, 1, 0);
  CHECK((found.has_new && found.uncommitted == RowKey{0, 4} && found.missed.empty()));
  CHECK(compare_ids(recent, {2, 2}, {2}, 1, 0).uncommitted == RowKey{0, 2});
}

TEST_CASE("a row that appears among the recent ones is found once, however late it commits") {
  RecentRows recent(RowKey{0, 0}, 1000);
  for (const std::int64_t id : {1, 3}) recent.on_delivered({0, id});
  CHECK(compare_ids(recent, {1, 3}, {1, 3}, 3, 0).missed.empty());
  CHECK(recent.start() == RowKey{0, 1});
  CHECK(compare_ids(recent, {1, 2, 3}, {1, 3}, 3, 5000).uncommitted == RowKey{0, 2});
  CHECK(compare_ids(recent, {1, 2, 3}, {1, 2, 3}, 3, 9000).missed == std::vector<RowKey>{{0, 2}});
  recent.on_delivered({0, 2});
  CHECK(compare_ids(recent, {1, 2, 3}, {1, 2, 3}, 3, 9001).missed.empty());
  CHECK(recent.start() == RowKey{0, 3});
}

TEST_CASE("the recent keys are limited in time and in number") {
  RecentRows recent(std::nullopt, 1000);
  recent.on_delivered({0, 7});
  compare_ids(recent, {7}, {7}, 7, 0);
  CHECK(!recent.start());
  compare_ids(recent, {7}, {7}, 7, 1000);
  CHECK(recent.start() == RowKey{0, 7});
  for (std::size_t i = 0; i < RecentRows::max_keys; ++i) recent.on_delivered({1, static_cast<std::int64_t>(i)});
  CHECK(recent.start() == RowKey{1, RecentRows::max_keys / 2});
}

TEST_CASE("a row that is written long after it got its id is found once, in the next window") {
  RecentRows recent(RowKey{0, 0}, 1000);
  for (const std::int64_t id : {1, 3, 5}) recent.on_delivered({0, id});
  for (const std::int64_t now_ms : {0, 1000, 9000})
    CHECK(compare_ids(recent, {1, 3, 5}, {1, 3, 5}, 5, now_ms).missed.empty());
  CHECK(recent.summary({0, 5}).empty());
  const Ids all{1, 3, 4, 5};
  CHECK(compare_ids(recent, all, all, 5, 9999).missed.empty());
  CHECK(compare_ids(recent, all, all, 5, 10'000).missed == std::vector<RowKey>{{0, 4}});
  recent.on_delivered({0, 4});
  for (const std::int64_t now_ms : {10'001, 20'000}) CHECK(compare_ids(recent, all, all, 5, now_ms).missed.empty());
  CHECK(recent.start() == RowKey{0, 5});
}

TEST_CASE("after a restart, late rows are found, and few others come again") {
  const auto missed_after_restart = [](const Ids& delivered, const Ids& now, std::int64_t offset) {
    RecentRows before(std::nullopt, 1000);
    for (const std::int64_t id : delivered) {
      before.on_delivered({0, id});
      before.summary({0, id});
    }
    RecentRows after(RowKey{0, offset}, 1000);
    CHECK(after.restore(before.summary({0, std::ranges::max(delivered)}), stream_of(now, after)).has_value());
    Ids missed;
    for (const RowKey& key : compare_ids(after, now, now, offset, 0).missed) missed.push_back(key.id);
    return missed;
  };
  CHECK(missed_after_restart({6, 2, 4}, {1, 2, 3, 5, 6, 7}, 6) == Ids{1, 3, 5});
  CHECK(missed_after_restart({2, 4}, {1, 2, 3, 4, 5}, 5).empty());  // an edited offset
  Ids many;
  for (std::int64_t id = 0; id < 6400; id += 2) many.push_back(id);
  CHECK(missed_after_restart(many, many, 6398).empty());
  Ids now = many;
  now.insert(now.begin() + 51, 101);
  CHECK(missed_after_restart(many, now, 6398) == Ids{101});
  now.erase(now.begin());
  const Ids missed = missed_after_restart(many, now, 6398);
  CHECK((std::ranges::count(missed, 101) == 1 && missed.size() <= (many.size() / RecentRows::max_ranges) + 1));
}

TEST_CASE("a restore and ids below the offset are told from updates and deletes") {
  const auto before = RowSamples::from_text("5;1,7,10,8,1,9,1;3,7,30,8,1,9,1");
  CHECK(before.evidence_of_restore(RowSamples::from_text("5;1,7,10,8,1,9,1;3,7,31,8,2,9,1")));
  CHECK(!before.evidence_of_restore(RowSamples::from_text("5;1,7,11,8,2,9,2;3,7,30,8,2,9,1")));
  CHECK(!before.evidence_of_low_ids(RowSamples::from_text("0;1,7,10,8,1,9,1;2"), 3));
  CHECK(!before.evidence_of_low_ids(RowSamples::from_text("0;1,7,11,8,2,9,2;3,7,31,8,2,9,2;9"), 3));
  CHECK(before.evidence_of_low_ids(RowSamples::from_text("0;1,7,11,8,2,9,2;2"), 3));
  CHECK(before.evidence_of_low_ids(RowSamples::from_text("0;1,7,10,8,1,9,1;3;4;9"), 5));
}

TEST_CASE("a refill is told from updates, deletes and rebuilds") {
  const auto is_refill = [](const char* before, const char* now) {
    return RowSamples::from_text(before).evidence_of_refill(RowSamples::from_text(now), 1).has_value();
  };
  CHECK(RowSamples::from_text("5;1,7,10;3,7,30").to_text() == "5;1,7,10;3,7,30");
  CHECK(RowSamples::from_text("5;1,7").rows.empty());
  CHECK(is_refill("0;1,7,10;3,7,30", "0;1,7,11;3,7,31;4,7,41"));
  CHECK(is_refill("0;50,7,10;60,7,30", "0;1,7,11;70,7,31"));
  CHECK(is_refill("5;1,7,10;3,7,30", "6;1,7,10;3,7,31"));
  CHECK(!is_refill("5;1,7,10;3,7,30", "5;1,7,11;3,7,31"));
  CHECK(!is_refill("5;1,7,10;3,7,30", "6;1,7,10,8,0;3,7,30,8,0"));
  CHECK(!is_refill("0;1,7,10;3,7,30", "0;1,7,10;3,7,31"));
  CHECK(!is_refill("0;1,7,10;3,7,30", "0;2,7,20;3,7,31"));
  CHECK(!is_refill("0;50,7,10;51,7,30", "0;50,7,11;51,7,31"));
}

TEST_CASE("MySQL's dates outside the calendar follow zeroDateTimeBehavior or are refused") {
  const auto read = [](const char* type, const char* text, jdbc::ZeroDates zero_dates = jdbc::ZeroDates::refuse) {
    const Options options{.address = {.mysql = jdbc::MysqlAddress{.zero_dates = zero_dates}}};
    return RowFormat("t", {{.name = "c", .type = type, .is_required = true}}, options).read(std::vector<Cell>{text});
  };
  CHECK(!read("date", "0000-00-00"));
  CHECK(read("timestamp", "0000-00-00 00:00:00.000", jdbc::ZeroDates::null)->schema.fields()[0].schema.is_optional());
  CHECK(read("date", "0000-00-00", jdbc::ZeroDates::round)->value[0] == Value::date(-719'162));
  CHECK(!read("date", "2021-00-00", jdbc::ZeroDates::null));
  CHECK(!read("date", "2021-02-31"));
  CHECK(!read("duration", "-00:00:01"));
  CHECK(!read("int8", "18446744073709551615"));
  CHECK(read("year", "1971")->value[0] == Value::date(365));
}

}  // namespace
}  // namespace highwater::connect::jdbc_source
