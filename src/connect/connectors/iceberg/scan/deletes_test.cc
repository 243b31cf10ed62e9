#include <doctest/doctest.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <set>
#include <string>

#include "common/foundation/base/random.h"
#include "connect/connectors/iceberg/scan/deletion_vector.h"
#include "connect/connectors/iceberg/scan/test_table.h"

namespace highwater::connect::iceberg_scan::test_table {
namespace {

using namespace std::string_literals;

constexpr const char* number_columns =
    R"({"id": 1, "name": "a", "type": "long"}, {"id": 2, "name": "b", "type": "long"},
       {"id": 3, "name": "c", "type": "long"})";

void delete_positions(Table& table, Entry entry, const std::string& path, const std::set<std::int64_t>& positions) {
  Rows rows;
  for (const std::int64_t position : positions) rows.push_back({Value::string(path), Value::int64(position)});
  entry.content = 1;
  table.add(entry, {node(2147483546, Kind::string), node(2147483545, Kind::int64)}, rows);
}

// One to 127 positions below 128.
void add_vector(Table& table, Entry entry, const std::string& path, const std::set<std::int64_t>& positions) {
  std::string bitmaps = "\1\0\0\0\0\0\0\0"s + "\0\0\0\0"s + "\x3b\x30\0\0\0"s + "\0\0"s;
  bitmaps += {static_cast<char>(positions.size() - 1), '\0'};
  for (const std::int64_t position : positions) bitmaps += {static_cast<char>(position), '\0'};
  entry.content = 1;
  entry.data_path = path;
  entry.blob_offset = 4;
  table.add_file(entry, "PFA1" + framed(bitmaps), std::ssize(positions));
}

// Random files, and their live rows by the words of the specification's "Scan Planning".
class RandomTable {
 public:
  explicit RandomTable(std::uint64_t seed) : random_(seed) {
    for (int count = 0; count < 4; ++count) add_data();
    for (int count = 0; count < 4; ++count) add_equality_deletes();
    for (DataFile& data : data_) add_position_deletes(data);
  }

  Rows live_rows() const {
    Rows live;
    for (const DataFile& data : data_)
      for (std::int64_t position = 0; const Row& row : data.rows)
        if (!data.deleted.contains(position++) && !data.entry.is_deleted) live.push_back(row);
    std::ranges::sort(live);
    return live;
  }

  Table table{{number_columns}};

 private:
  struct DataFile {
    Entry entry;
    Rows rows;
    std::string path;
    std::set<std::int64_t> deleted;
  };

  static bool is_global(const Entry& entry) { return entry.spec == 0 || entry.spec == 3; }
  static bool have_same_partition(const Entry& left, const Entry& right) {
    return left.spec == right.spec && (is_global(left) || left.partition == right.partition);
  }

  Entry random_entry() {
    return {.sequence_number = random_.between(1, 3),
            .spec = random_.between(0, 3),
            .partition = random_.between(0, 1),
            .is_deleted = random_.below(10) == 0};
  }

  Value random_value() { return random_.below(3) == 0 ? Value() : Value::int64(random_.between(0, 1)); }

  void add_data() {
    DataFile& data = data_.emplace_back(random_entry());
    for (std::int64_t row = 0; row < 6; ++row)
      data.rows.push_back({Value::int64((10 * std::ssize(data_)) + row), random_value(), random_value()});
    data.path = table.add(data.entry, {node(1, Kind::int64), node(2, Kind::int64), node(3, Kind::int64)}, data.rows);
  }

  // Its file also has the columns that do not count.
  void add_equality_deletes() {
    const std::vector<std::int32_t> choices[] = {{2}, {3}, {2, 3}, {3, 2}};
    Entry entry = random_entry();
    entry.content = 2;
    entry.equality_ids = choices[random_.below(4)];
    const Row key = {Value(), random_value(), random_value()};
    table.add(entry, {node(1, Kind::int64), node(2, Kind::int32), node(3, Kind::int64)}, {key});
    for (DataFile& data : data_) {
      if (entry.is_deleted || data.entry.sequence_number >= entry.sequence_number) continue;
      if (!is_global(entry) && !have_same_partition(entry, data.entry)) continue;
      for (std::size_t row = 0; row < data.rows.size(); ++row) {
        const auto is_equal = [&](std::size_t id) { return data.rows[row][id - 1] == key[id - 1]; };
        if (std::ranges::all_of(entry.equality_ids, is_equal)) data.deleted.insert(static_cast<std::int64_t>(row));
      }
    }
  }

  void add_position_deletes(DataFile& data) {
    std::set<std::int64_t> deleted;
    for (const auto add : {delete_positions, add_vector}) {
      Entry entry = random_.below(2) == 0 ? random_entry() : data.entry;
      entry.sequence_number = random_.between(1, 3);
      const std::set<std::int64_t> positions = {random_.between(0, 7), random_.between(0, 7)};
      add(table, entry, data.path, positions);
      // The vector comes last, and replaces the others.
      if (!entry.is_deleted && data.entry.sequence_number <= entry.sequence_number &&
          have_same_partition(entry, data.entry))
        deleted = positions;
    }
    data.deleted.merge(deleted);
  }

  Random random_;
  std::vector<DataFile> data_;
};

// Whether an equality delete of one value removes a row with the other.
bool deletes_value(std::string_view type, const Node& stored, const Value& key, const Value& value) {
  Table table({fmt::format(R"({{"id": 1, "name": "c", "type": "{}"}})", type)});
  table.add({}, {stored}, {{value}});
  table.add({.sequence_number = 2, .content = 2, .equality_ids = {1}}, {stored}, {{key}});
  return table.rows().value().empty();
}

TEST_CASE("deletes apply by their sequence numbers and partitions") {
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    RandomTable random(seed);
    REQUIRE(random.table.rows().value() == random.live_rows());
  }
}

TEST_CASE("an equality delete removes only an equal value") {
  const Node price{.name = "c", .kind = Kind::decimal, .is_optional = true, .field_id = 1, .precision = 9, .scale = 2};
  const auto check = [](const char* type, const Node& stored, const Row& values) {
    for (const Value& key : values)
      for (const Value& value : values) CHECK(deletes_value(type, stored, key, value) == (&key == &value));
  };
  check("string", node(1, Kind::string), {Value(), Value::string(""), Value::string("\0"s), Value::string("a")});
  check("boolean", node(1, Kind::boolean), {Value(), Value::boolean(false), Value::boolean(true)});
  check("double", node(1, Kind::float64), {Value(), Value::float64(0), Value::float64(0.5), Value::float64(NAN)});
  check("decimal(9, 2)", price, {Value(), Value::int32(0), Value::int32(1), Value::int32(10)});
  CHECK(deletes_value("double", node(1, Kind::float64), Value::float64(-double{NAN}), Value::float64(NAN)));
}

TEST_CASE("an equality delete applies although its column was dropped, or added after the data file") {
  Table table({number_columns, R"({"id": 1, "name": "a", "type": "long"})"});
  table.add({}, {node(1, Kind::int64)}, {{Value::int64(1)}});
  table.add({}, {node(1, Kind::int64), node(2, Kind::int64)},
            {{Value::int64(2), Value::int64(7)}, {Value::int64(3), Value::int64(8)}});
  table.add({.sequence_number = 2, .content = 2, .equality_ids = {2}}, {node(2, Kind::int64)},
            {{Value()}, {Value::int64(7)}});
  CHECK(table.rows().value() == Rows{{Value::int64(3)}});
  table.add({.sequence_number = 2, .content = 2, .equality_ids = {4}}, {node(4, Kind::int64)}, {{Value()}});
  CHECK(table.error().ends_with("the column 4, which no schema has"));
}

TEST_CASE("an equality delete of a nested field ignores the other fields of its struct") {
  const auto pair = [](const Value& key) { return Row{Value::structure({Value::int64(5), key})}; };
  Table table({R"({"id": 1, "name": "s", "type": {"type": "struct", "fields": [
    {"id": 2, "name": "other", "type": "long"}, {"id": 3, "name": "key", "type": "long"}]}})"});
  table.add({}, {node(1, Kind::structure, {node(2, Kind::int64), node(3, Kind::int64)})},
            {pair(Value()), pair(Value::int64(0)), pair(Value::int64(1))});
  table.add({.sequence_number = 2, .content = 2, .equality_ids = {3}},
            {node(1, Kind::structure, {node(3, Kind::int64)})},
            {{Value::structure({Value()})}, {Value::structure({Value::int64(1)})}});
  CHECK(table.rows().value() == Rows{pair(Value::int64(0))});
}

TEST_CASE("invalid position deletes fail the scan") {
  Table table({number_columns});
  const std::string path = table.add({}, {node(1, Kind::int64)}, Rows(2, Row(1)));
  SUBCASE("two vectors for one file") {
    for (const std::int64_t position : {0, 1}) add_vector(table, {}, path, {position});
    CHECK(table.error().ends_with("a second deletion vector"));
  }
  SUBCASE("a damaged vector") {
    table.add_file({.content = 1, .data_path = path}, framed("\1"), 1);
    CHECK(table.error().ends_with("a deletion vector is damaged"));
  }
  SUBCASE("a row without a position") {
    table.add({.content = 1}, {node(2147483546, Kind::string)}, {{Value::string(path)}});
    CHECK(table.error().ends_with("lacks its file or position"));
  }
}

TEST_CASE("a deletion vector has runs and single positions, and a checksum") {
  // One bitmap with two containers: a run from 3 to 5, and the position 65,536 + 9.
  const std::string bitmaps =
      "\1\0\0\0\0\0\0\0"s + "\0\0\0\0"s + "\x3b\x30\1\0\1"s + "\0\0\2\0\1\0\0\0"s + "\1\0\3\0\2\0"s + "\x09\0"s;
  std::vector<bool> deleted(70'000);
  REQUIRE(read_deletion_vector(framed(bitmaps), deleted));
  CHECK(std::ranges::count(deleted, true) == 4);
  CHECK((deleted[3] && deleted[4] && deleted[5] && deleted[65'545]));
  for (std::size_t size = 0; size < bitmaps.size(); ++size)
    CHECK_FALSE(read_deletion_vector(framed(bitmaps.substr(0, size)), deleted));
  std::string damaged = framed(bitmaps);
  damaged[damaged.size() - 6] ^= 1;
  CHECK_FALSE(read_deletion_vector(damaged, deleted));
}

}  // namespace
}  // namespace highwater::connect::iceberg_scan::test_table
