// Input: events, one after another. The seeds lack checksums, so that a changed event is still parsed.
#include "connect/connectors/mysql/binlog/test_binlog.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {
namespace {

using namespace connect::mysql_binlog;

constexpr std::size_t max_bytes = std::size_t{1} << 20;

Result<void> read_cells(const Event& event) {
  const auto* rows = std::get_if<Rows>(&event.body);
  if (rows == nullptr) return {};
  std::vector<ColumnFormat> columns = rows->table->columns;
  for (ColumnFormat& column : columns)
    if (column.type <= ColumnType::old_datetime) column.scale = static_cast<std::uint8_t>(event.header.timestamp % 7);
  RowReader reader(max_bytes);
  if (!reader.start(*rows, columns)) return {};
  while (reader.next().value_or(false))
    for (const Cell& cell : reader.after()) {
      std::string text;
      if (const auto* decimal = std::get_if<Decimal>(&cell)) append_text(text, *decimal);
      if (const auto* json = std::get_if<BinaryJson>(&cell)) (void)append_text(text, *json);
    }
  return {};
}

}  // namespace

static void run(ByteView input) {
  (void)for_each_event(split_events(as_text(input)), read_cells, {.max_event_bytes = max_bytes});
}

static std::vector<Input> seeds() {
  constexpr char format_description = 15;
  constexpr char table_map = 19;
  std::vector<Input> inputs;
  for (const char* name : recordings) {
    const auto events = recorded_events(name);
    const std::size_t checksum_bytes = events[0][events[0].size() - 5] == 0 ? 0 : 4;
    std::string format;
    std::string map;
    for (const std::string& event : events) {
      if (event[4] == format_description) {
        format = event;
        format[format.size() - 5] = 0;
        continue;
      }
      const std::string bare = event_of(static_cast<std::uint8_t>(event[4]),
                                        event.substr(Header::bytes, event.size() - Header::bytes - checksum_bytes));
      const std::string seed = event[4] == table_map ? format + bare : map + bare;
      if (event[4] == table_map) map = seed;
      if (event[4] == 16) map.clear();  // a commit
      inputs.emplace_back(seed.begin(), seed.end());
    }
  }
  return inputs;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
