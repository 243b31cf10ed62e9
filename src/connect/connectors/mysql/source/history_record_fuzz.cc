// Input: an offset, then records of the schema history, one on each line.
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/check.h"
#include "connect/connectors/mysql/source/history_record.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

using SourceOffset = connect::mysql_source::Offset;

static void run(ByteView input) {
  using namespace connect::mysql_source;
  const std::string_view text = as_text(input);
  const auto offset = SourceOffset::from_json(Json::parse(text.substr(0, text.find('\n'))).value_or(Json()));
  if (!offset) return;
  HW_CHECK(SourceOffset::from_json(offset->to_json()).has_value());
  HistoryChain chain(*offset);
  std::int64_t count = 0;
  for (const auto part : std::views::split(text, '\n')) {
    const std::string_view line(part);
    if (const auto record = HistoryRecord::parse(line)) chain.add(count++, history_id(line), *record);
  }
  if (const auto selection = chain.select()) HW_CHECK(std::ssize(selection->numbers) <= count);
}

static std::vector<Input> seeds() {
  using namespace connect::mysql_source;
  const std::string own = HistoryRecord{.position = {.at = {"b.1", 4}}, .ddl = "DROP TABLE t"}.text(1, Json::array());
  const std::string records =
      "\n" + own + "\n" + R"({"source":{},"position":{"file":"b.1","pos":9,"gtids":"0-1-2"},"ddl":"a"})";
  std::vector<Input> all;
  for (const std::string& offset :
       {std::string(R"({"gtids":"0-1-3","snapshot":true})"),
        SourceOffset{.position = {.at = {"b.1", 9}}, .history = history_id_text(history_id(own))}.to_json().dump()}) {
    const std::string text = offset + records;
    all.emplace_back(text.begin(), text.end());
  }
  return all;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
