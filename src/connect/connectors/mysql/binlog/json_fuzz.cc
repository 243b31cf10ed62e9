// Input: the length of the changes in one byte, the changes, and a binary JSON document.
#include "common/foundation/base/check.h"
#include "connect/connectors/mysql/binlog/test_binlog.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

using namespace connect::mysql_binlog;

static void run(ByteView input) {
  Cursor in(as_text(input));
  const std::string_view changes = in.short_text();
  std::string text;
  (void)append_text(text, BinaryJson{in.rest(), changes});
  constexpr std::size_t max_growth = 150;  // a double of 8 bytes can have 1,076 digits
  HW_CHECK(text.size() <= max_growth * (input.size() + 10));
}

static std::vector<Input> seeds() {
  std::vector<Input> inputs;
  (void)for_each_event(recorded_events("mysql_compressed"), [&](const Event& event) -> Result<void> {
    RowReader reader;
    if (const auto* rows = std::get_if<Rows>(&event.body)) HW_TRY(reader.start(*rows));
    while (reader.next().value_or(false))
      for (const Cell& cell : reader.after())
        if (const auto* json = std::get_if<BinaryJson>(&cell); json != nullptr && json->binary.size() < 1000) {
          const std::string seed =
              static_cast<char>(json->changes.size()) + std::string(json->changes) + std::string(json->binary);
          inputs.emplace_back(seed.begin(), seed.end());
        }
    return {};
  });
  return inputs;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
