// JSON schemas and records. Input: a schema, a line break and a record. Normalizing twice changes nothing, a refusal
// has a reason, and the record goes through the decoders and encoders.
#include <algorithm>
#include <string>

#include "common/foundation/base/check.h"
#include "serde/json_schema/schema.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

static void run(ByteView input) {
  using serde::json_schema::JsonSchema;
  const std::string_view text = as_text(input);
  const std::size_t end = std::min(text.find('\n'), text.size());
  const auto schema = JsonSchema::parse(text.substr(0, end));
  if (!schema) return;
  const auto again = JsonSchema::parse((*schema)->normalized());
  HW_CHECK(!again || (*again)->normalized() == (*schema)->normalized());
  std::string out;
  const auto valid = (*schema)->from_json(text.substr(end), out, serde::JsonStyle::plain, "");
  HW_CHECK(valid || !valid.error().text.empty());
  const auto model = (*schema)->to_model({});
  if (!model) return;
  static_cast<void>(JsonSchema::from_model(*model));
  for (const serde::Schema& type : {*model, serde::Schema()}) {
    const auto value = (*schema)->decoder(type, {}).value()->decode(text.substr(end));
    if (value) static_cast<void>((*schema)->encoder(type, {.lenient = true}).value()->encode(*value, out));
  }
}

static std::vector<Input> seeds() {
  constexpr std::string_view texts[] = {
      R"({"type":"object","required":["a"],"properties":{"a":{"oneOf":[{"type":"null"},{"type":"string","pattern":"^\\u00e9+"},{"$ref":"#"}]},"b":{"enum":[1,2],"default":1}}})"
      "\n"
      R"({"a":{"a":"é"},"b":2})",
      R"({"type":"array","connect.type":"map","items":{"properties":{"key":{"type":"integer"},"value":{"type":["number","array"],"multipleOf":0.5}}}})"
      "\n"
      R"([{"key":1,"value":1.5}])",
      R"({"$id":"urn:a","$schema":"https://json-schema.org/draft/2020-12/schema","allOf":[{"$ref":"#/$defs/x"},{"properties":{"c":{"prefixItems":[true],"contains":{"const":1},"uniqueItems":true}}}],)"
      R"("$defs":{"x":{"properties":{"d":{"type":"object","additionalProperties":{"maxLength":2}}},"if":{"required":["c"]},"then":true}},"unevaluatedProperties":false})"
      "\n"
      R"({"c":[1,2],"d":{"k":"v"}})"};
  std::vector<Input> all;
  for (const std::string_view text : texts) all.emplace_back(text.begin(), text.end());
  return all;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
