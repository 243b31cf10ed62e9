#include "connect/connectors/mysql/binlog/gtid.h"

#include <doctest/doctest.h>

#include "common/foundation/base/random.h"

namespace highwater::connect::mysql_binlog {
namespace {

const std::string first_uuid = "3e11fa47-71ca-11e1-9e33-c80aa9429562";

TEST_CASE("MySQL's sets are printed sorted and merged") {
  const std::string other = "00000000-0000-0000-0000-0000000000AB";
  const auto set = GtidSet::parse(first_uuid + ":7:1-3:4:Tag:2,\n" + other + ":9, " + first_uuid + ":6").value();
  CHECK(set.text() == "00000000-0000-0000-0000-0000000000ab:9," + first_uuid + ":1-4:6-7:tag:2");
  CHECK(GtidSet::decode(set.dump_argument()).value() == set);
  CHECK(GtidSet::parse("").value().empty());
}

TEST_CASE("malformed GTIDs are refused") {
  for (const char* rest : {"", ":", ":0", ":3-2", ":1-", ":tag", ":1:9x", ":9223372036854775807", ":1,0-1-2"})
    CHECK_MESSAGE(!GtidSet::parse(first_uuid + rest), rest);
  for (const char* text : {"0-1", "0-1-2-3", "4294967296-1-1", "x"}) CHECK_MESSAGE(!GtidSet::parse(text), text);
}

TEST_CASE("a MariaDB position has one GTID for each domain") {
  GtidSet set = GtidSet::parse("1-2-30,0-1-9,0-2-5").value();
  CHECK(set.dump_argument() == "0-1-9,1-2-30");
  CHECK(set.contains(MariadbGtid{0, 7, 9}));
  CHECK(!set.contains(MariadbGtid{0, 1, 10}));
  CHECK(set.without(GtidSet::parse("0-1-9,1-2-29").value()).text() == "1-2-30");
  set.add(MariadbGtid{1, 3, 4});
  CHECK(set.text() == "0-1-9,1-3-4");
}

TEST_CASE("union and difference agree with a bitmap") {
  Random random(1);
  const auto set_of = [&](std::uint64_t bits) {
    GtidSet set;
    const std::uint64_t start = random.below(64);
    for (std::uint64_t step = 0; step < 64; ++step)
      if (const auto bit = (start + step * 37) % 64; (bits >> bit & 1U) != 0) set.add(MysqlGtid{{}, bit + 1});
    return set;
  };
  for (int round = 0; round < 300; ++round) {
    const std::uint64_t left = random.next() | random.next();
    const std::uint64_t right = random.next() & (round % 2 == 0 ? left : random.next());
    GtidSet set = set_of(left);
    CHECK(set.without(set_of(right)) == set_of(left & ~right));
    CHECK(set.contains_all(set_of(right)) == ((right & ~left) == 0));
    const std::uint64_t bit = random.below(64);
    CHECK(set.contains(MysqlGtid{{}, bit + 1}) == ((left >> bit & 1U) != 0));
    set.add_all(set_of(right));
    CHECK(GtidSet::parse(set.text()).value() == set_of(left | right));
  }
}

}  // namespace
}  // namespace highwater::connect::mysql_binlog
