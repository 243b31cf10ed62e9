// An input is read as JSON, with and without a schema, and as a delimited line. What decodes must survive a round trip.
#include <highwater/serde/codec.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/foundation/base/check.h"
#include "serde/plain/json_rows.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {
namespace {

using serde::Schema;
using serde::Type;

void round_trip(const serde::Decoder& decoder, const serde::Encoder& encoder, std::string_view text) {
  const auto value = decoder.decode(text);
  if (!value) return;
  std::string written;
  HW_CHECK(encoder.encode(*value, written) && decoder.decode(written));
}

void compare_readers(const Schema& schema, std::string_view text) {
  const serde::CodecOptions options{.ignore_case = true, .lenient = true};
  std::vector<serde::Value> row(schema.fields().size());
  if (!serde::JsonRowReader(schema, options).read(text, row)) return;
  const auto expected = serde::json_decoder(schema, options)->decode(text);
  HW_CHECK(expected && std::ranges::equal(row, expected->items()));
}

}  // namespace

static void run(ByteView input) {
  static const Schema row = Schema::structure({{"s", Schema(Type::string).optional()},
                                               {"d", Schema::decimal(30, 2).optional()},
                                               {"t", Schema(Type::timestamp).optional()},
                                               {"b", Schema(Type::bytes).optional()}});
  static const Schema nested = Schema::structure(
      {{"r", Schema::array(row).optional()}, {"m", Schema::map(Type::int8, Type::float32).optional()}});
  const std::string_view text(reinterpret_cast<const char*>(input.data()), input.size());
  round_trip(*serde::json_decoder(), *serde::json_encoder(), text);
  round_trip(*serde::json_decoder(nested, {.ignore_case = true, .lenient = true}), *serde::json_encoder(nested), text);
  compare_readers(row, text);
  round_trip(**serde::delimited_decoder(row), **serde::delimited_encoder(row), text);
}

static std::vector<Input> seeds() {
  std::vector<Input> inputs;
  for (const std::string_view text :
       {R"({"x":{"y":[true,null]},"R":[{"s":[1,{"a":"\u00e9"}],"d":1.5e1,"t":"2024-01-02T03:04Z","b":"AA=="}]})",
        R"({"m":[[1,0.5]]})", R"({"m":{"1":"NaN"}})", R"("a""b",-1.50,7,AP8=)"}) {
    inputs.emplace_back(text.begin(), text.end());
  }
  return inputs;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
