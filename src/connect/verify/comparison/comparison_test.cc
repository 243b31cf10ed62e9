#include <doctest/doctest.h>
#include <fmt/core.h>

#include <array>
#include <deque>
#include <map>
#include <random>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/verify/comparison/rows.h"
#include "connect/verify/comparison/table_comparison.h"

namespace highwater::connect::comparison {
namespace {

using Content = std::map<std::string, std::string>;

// A table of keys and values, a topic and a copy. Time passes at each call: the application writes, and the source and
// the sink move on by a random amount.
class World final : public Route, public Pace {
 public:
  struct Change {
    std::string key;
    std::optional<std::string> value;
  };

  World(std::uint32_t seed, int rows) : random_(seed) {
    for (int i = 0; i < rows; ++i) source[std::to_string(i)] = "0";
    copy = source;
  }

  void write(Change change) {
    apply(source, change);
    log_.push_back(std::move(change));
  }

  TaskResult<Plan> plan() override {
    const auto end = [this](const Content& content, const char* name) {
      auto table = std::make_shared<MapTable>(*this, content);
      table->name = name;
      table->columns = {{"id"}, {"v"}};
      return End{table, {{.column = 0}, {.column = 1}}};
    };
    return Plan{.columns = {{"id"}, {"v", value_doubt}},
                .key_count = 1,
                .sources = {end(source, "source")},
                .copy = end(copy, "copy"),
                .can_look_up = has_indexes,
                .other_writers = other_writers,
                .keeps_deleted = keeps_deleted};
  }
  TaskResult<> watch() override {
    watched_ = in_topic_;
    return step();
  }
  TaskResult<bool> changed_keys(const std::function<void(const std::string&)>& on_key) override {
    HW_TRY(step());
    for (std::size_t i = watched_; i < in_topic_; ++i) {
      std::string key;
      append_key_part(key, log_[i].key);
      on_key(key);
    }
    return true;
  }
  TaskResult<> mark() override {
    marked_ = log_.size();
    return step();
  }
  TaskResult<std::string> obstacle() override { return applied_ >= marked_ ? "" : fmt::format("at {}", applied_); }
  bool find_other_writers() override {
    other_writers += hidden_writers;
    return !std::exchange(hidden_writers, {}).empty();
  }

  TaskResult<> on_read(std::size_t) override { return {}; }
  TaskResult<> pause(Milliseconds) override {
    static_cast<void>(step());
    return {};
  }
  void report(std::string) override {}

  Content source, copy;
  unsigned hot_rows = 0;  // they flip between two values and being absent
  bool has_indexes = false, has_outages = false, is_sink_stuck = false;
  std::string value_doubt, other_writers, hidden_writers, keeps_deleted;

 private:
  class MapTable final : public Table {
   public:
    MapTable(World& world, const Content& content) : world_(world), content_(content) {}
    bool has_index(std::span<const std::size_t>) const override { return true; }
    TaskResult<> scan(std::span<const std::size_t>, const OnRow& on_row) override {
      HW_TRY(world_.step());
      for (const auto& [key, value] : content_) HW_TRY(on_row(std::array<Cell, 2>{key, value}));
      return world_.step();
    }

   private:
    World& world_;
    const Content& content_;
  };

  static void apply(Content& content, const Change& change) {
    content.erase(change.key);
    if (change.value) content[change.key] = *change.value;
  }

  TaskResult<> step() {
    for (auto count = hot_rows == 0 ? 0 : random_() % 6; count > 0; --count) {
      const auto value = random_() % 3;
      write({std::to_string(random_() % hot_rows), value == 2 ? std::nullopt : std::optional(std::to_string(value))});
    }
    in_topic_ += random_() % (log_.size() - in_topic_ + 1);
    for (auto count = is_sink_stuck ? 0 : random_() % (in_topic_ - applied_ + 1); count > 0; --count)
      apply(copy, log_[applied_++]);
    if (has_outages && random_() % 20 == 0) return retriable("outage");
    return {};
  }

  std::mt19937 random_;
  std::deque<Change> log_;
  std::size_t in_topic_ = 0, applied_ = 0, watched_ = 0, marked_ = 0;
};

Outcome run(World& world, Settings settings = {}) {
  settings.filter_sums = 300;
  return compare(world, world, settings);
}

void damage(World& world) {
  world.copy["50"] = "wrong";
  world.copy.erase("60");
  world.copy["700"] = "0";
}

using Texts = std::vector<std::string>;

std::string common(std::string_view cell, const Rule& rule) {
  std::string buffer;
  return std::string(rule.apply(cell, buffer).value_or("(null)"));
}

bool agree(const ColumnType& source, std::string_view a, const ColumnType& copy, std::string_view b,
           const Conversion& conversion = {}) {
  const Rules rules = rules_for(source, copy, conversion);
  return rules.is_certain && common(a, rules.source) == common(b, rules.copy);
}

}  // namespace

TEST_CASE("lag is never a difference, and differences are found beside it") {
  for (std::uint32_t seed = 0; seed < 400; ++seed) {
    CAPTURE(seed);
    World world(seed, 100);
    world.hot_rows = 1 + (seed % 30);
    world.has_indexes = seed % 2 == 0;
    world.has_outages = seed % 3 == 0;
    const Outcome sound = run(world);
    CHECK(sound.verdict == Verdict::equal);
    CHECK(sound.findings.empty());
    damage(world);
    const Outcome damaged = run(world);
    CHECK(damaged.verdict == Verdict::different);
    CHECK(damaged.findings == Texts{"id=50: differs in v", "id=60: missing in the copy", "id=700: only in the copy"});
  }
}

TEST_CASE("a sink that does not move makes the result unknown") {
  World world(1, 10);
  world.is_sink_stuck = true;
  world.write({"3", "new"});
  const Outcome outcome = run(world, {.timeout = Milliseconds(5000)});
  CHECK(outcome.verdict == Verdict::unknown);
  CHECK(outcome.notes == Texts{"no progress for 5 s: at 0"});
  CHECK(outcome.findings == Texts{"id=3: differs in v (this may be lag)"});
}

TEST_CASE("more differences than fit into memory are examined in parts") {
  World world(1, 900);
  for (auto& entry : world.copy) entry.second = "wrong";
  for (int i = 1000; i < 1050; ++i) world.copy[std::to_string(i)] = "extra";
  const Outcome found = run(world, {.suspect_bytes = 20'000});
  CHECK(found.different == 950);
  CHECK(found.findings.size() + found.more_findings == 950);
  const Differences kept = run(world, {.suspect_bytes = 20'000, .kept_bytes = 1 << 20}).differences;
  CHECK(kept.sources.at(0).keys.size() == 900);
  CHECK(kept.extra.size() == 50);
}

TEST_CASE("a doubtful column is unknown, and hides no other difference") {
  World world(1, 100);
  world.value_doubt = "of its type";
  CHECK(run(world).verdict == Verdict::equal);
  damage(world);
  const Outcome outcome = run(world);
  CHECK(outcome.notes == Texts{"the column v cannot be compared, because of its type"});
  CHECK(outcome.findings == Texts{"id=60: missing in the copy", "id=700: only in the copy"});
}

TEST_CASE("a copy that is meant to keep deleted rows may have more") {
  World world(1, 100);
  world.keeps_deleted = "it is an archive";
  damage(world);
  CHECK(run(world).findings == Texts{"id=50: differs in v", "id=60: missing in the copy"});
}

TEST_CASE("rows that may be another source's are no difference") {
  World world(1, 100);
  world.hidden_writers = "there is one";
  damage(world);
  const Outcome outcome = run(world, {.kept_bytes = 1 << 20});
  CHECK(outcome.different == 2);
  CHECK(outcome.notes == Texts{"rows that are only in the copy cannot be verified, because there is one"});
  CHECK(outcome.differences.extra_count == 0);
}

TEST_CASE("values agree across types only if they are the same") {
  using enum Kind;
  CHECK(agree({decimal}, "1.50", {decimal}, "1.500000"));
  CHECK(agree({decimal}, "1000000", {float64}, "1e+06"));
  CHECK_FALSE(agree({integer}, "9007199254740993", {float64}, "9007199254740992"));
  CHECK(agree({decimal}, "0.1000000000000000001", {float64}, "0.1", {.makes_doubles = true}));
  CHECK(agree({boolean}, "t", {integer}, "1"));
  CHECK_FALSE(agree({integer}, "2", {boolean}, "t"));
  CHECK(agree({float32}, "0.1", {float64}, "0.10000000149011612"));
  CHECK_FALSE(agree({float64}, "0.1", {float64}, "0.10000000149011612"));
  CHECK(agree({decimal}, "NaN", {text}, "NAN"));
  CHECK_FALSE(agree({text}, "a", {text}, "A"));
  CHECK_FALSE(agree({text}, "a ", {text}, "a"));
  CHECK(agree({padded_text}, "a ", {text}, "a"));
  CHECK(agree({text}, "äöü", {text}, "äö", {.max_length = 2}));
  CHECK(agree({json}, R"({"b": 1.0, "a": [null]})", {text}, R"({"a":[null],"b":1})"));
  CHECK_FALSE(agree({json}, R"({"a": "1"})", {json}, R"({"a": 1})"));
  CHECK(agree({bytes}, "\xfb\xff", {text}, "-_8=", {.encoding = Encoding::base64_url}));
  CHECK(!agree({bits, "varbit"}, "0011", {bits, "varbit"}, "11"));
  CHECK(agree({bits, "varbit"}, "0011", {bits, "varbit"}, "0011"));
  CHECK(agree({bits}, "0100000001", {bytes}, std::string("\x01\x01", 2)));
  CHECK(agree({text, "", true}, R"({a,"b \"c",NULL,"NULL"})", {json}, R"(["a","b \"c",null,"NULL"])"));
  CHECK_FALSE(agree({text, "", true}, "{NULL}", {text, "", true}, R"({"NULL"})"));
  const ColumnType vector{.name = "vector", .server = Server::postgres};
  CHECK_FALSE(rules_for(vector, {json, "json"}, {}).is_certain);
  CHECK(rules_for(vector, vector, {}).is_certain);
  CHECK_FALSE(rules_for(vector, {.name = "vector", .server = Server::mysql}, {}).is_certain);
}

TEST_CASE("times agree across forms, zones and configured precisions") {
  using enum Kind;
  CHECK(agree({instant}, "2024-02-29 12:00:00.5+00", {text}, "2024-02-29T13:00:00.500+01:00"));
  CHECK(agree({timestamp}, "1969-12-31 23:59:59.999999", {integer}, "-1"));
  CHECK(agree({.kind = timestamp, .digits = 3}, "1970-01-01 00:00:01", {integer}, "1000"));
  CHECK_FALSE(agree({timestamp}, "2024-01-01 00:00:00.000001", {timestamp}, "2024-01-01 00:00:00"));
  CHECK(agree({timestamp}, "2024-01-01 00:00:00.001999", {timestamp}, "2024-01-01 00:00:00.001",
              {.timestamp_unit = TimeUnit::milliseconds}));
  CHECK(agree({instant}, "2024-01-01 12:00:00+00", {timestamp}, "2024-01-01 20:00:00",
              {.copy_zone = *datetime::TimeZone::find("+08:00"), .shifts_instants = true}));
  CHECK(agree({date}, "0001-12-31 BC", {integer}, "-719163"));
  CHECK(agree({date}, "infinity", {integer}, "2147483647"));
  CHECK(agree({Kind::time}, "-838:59:59.5", {interval}, "PT-838H-59M-59.5S"));
  const ColumnType mysql_date{.kind = date, .is_required = true, .has_zero_dates = true};
  CHECK(agree(mysql_date, "0000-00-00", {date}, "1970-01-01"));
  CHECK_FALSE(agree(mysql_date, "1987-05-00", {date}, "1970-01-01"));
  CHECK_FALSE(agree(mysql_date, "1987-02-30", {date}, "1987-03-02"));
}

TEST_CASE("an interval keeps its months, and a time its zone") {
  using enum Kind;
  CHECK_FALSE(agree({interval}, "P1M", {interval}, "PT730H30M"));
  CHECK_FALSE(agree({interval}, "P1M", {integer}, "2629800000000"));
  CHECK(agree({interval}, "P1DT1.5S", {integer}, "86401500000"));
  CHECK(agree({interval}, "P-1DT-0.5S", {interval}, "PT-24H-0.5S"));
  CHECK(agree({interval}, "P1Y2M", {text}, "P0Y14M0DT0H0M0S"));
  CHECK(agree({interval, "", true}, "{PT1S,NULL}", {integer, "", true}, R"({"1000000",NULL})"));
  CHECK_FALSE(agree({zoned_time}, "01:02:03+05", {zoned_time}, "20:02:03+00"));
  CHECK_FALSE(agree({zoned_time}, "06:02:03+05", {text}, "01:02:03Z"));
  CHECK_FALSE(agree({zoned_time}, "01:02:03+05", {zoned_time}, "01:02:03-05"));
  CHECK(agree({zoned_time}, "01:02:03.5+05:30", {text}, "01:02:03.500+05:30"));
  CHECK(agree({zoned_time}, "01:02:03+00", {Kind::time}, "01:02:03"));
  CHECK_FALSE(rules_for({zoned_time}, {zoned_time}, {}).source.keeps_value());
}

TEST_CASE("spatial values agree by their WKB and SRID") {
  using namespace std::string_literals;
  const ColumnType stored{.kind = Kind::geometry, .server = Server::mysql}, printed{Kind::geometry};
  const std::string wkb = "\1\1\0\0\0\0\0\0\0\0\0\xf8\x3f\0\0\0\0\0\0\0\x40"s;
  const std::string plain = "\0\0\0\0"s + wkb, on_earth = "\xe6\x10\0\0"s + wkb;
  CHECK(agree(stored, plain, printed, "(1.5,2)"));
  CHECK(agree(printed, "(1.5,2)", stored, plain));
  CHECK_FALSE(agree(stored, plain, printed, "(2,1.5)"));
  CHECK_FALSE(agree(stored, on_earth, printed, "(1.5,2)"));
  CHECK(agree(stored, on_earth, printed, "0101000020E6100000000000000000F83F0000000000000040"));
  CHECK(agree(stored, on_earth, printed, "SRID=4326;00000000013ff80000000000004000000000000000"));
  CHECK(agree(stored, on_earth, printed, R"({"wkb": "AQEAAAAAAAAAAAD4PwAAAAAAAABA", "srid": 4326})"));
  // A collection with one line of one point in three dimensions, in extended and in ISO's WKB.
  const std::string xyz = "000000000000F83F00000000000000400000000000000840";
  const std::string collection = "010700008001000000010200008001000000" + xyz;
  CHECK(agree(printed, collection, printed, "01EF0300000100000001EA03000001000000" + xyz));
  const Rule rule{.form = Form::geometry};
  for (std::size_t size = 0; size < collection.size(); ++size)
    CHECK(common(collection.substr(0, size), rule) == collection.substr(0, size));
  for (const std::string_view text : {"(", "(1", "(1,2", "(1,2)x", "SRID=", "{", "0103000000FFFFFFFF"})
    CHECK(common(text, rule) == text);
}

}  // namespace highwater::connect::comparison
