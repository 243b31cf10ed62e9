// Applies a transform or predicate to each case on standard input. See transforms.py for the format.
#include <algorithm>
#include <iostream>
#include <string>

#include "common/foundation/json/json.h"
#include "connect/runtime/converters/converter.h"
#include "connect/runtime/transforms/transform.h"

namespace highwater::connect {
namespace {

ConverterPtr json_converter() {
  const auto type =
      std::ranges::find(converter_classes(), "org.apache.kafka.connect.json.JsonConverter", &ConverterClass::name);
  Config config(type->keys, {{"replace.null.with.default", "false"}});
  return type->create(config, ConverterRole::value);
}

class Driver {
 public:
  Json run(const Json& test) {
    Properties given;
    for (const Json::Member& member : test["config"].members()) given[member.key] = member.value.text();
    const auto origin = std::make_shared<kafka::Received>();
    origin->offset = 42;
    Record record{"orders.eu", decode(test["key"]), decode(test["value"]), 3, test["timestamp"].as_int(), {}, origin};
    for (const Json& key : test["headers"].items())
      record.headers.push_back({key.text(), {Type::string, Value::string("h")}});
    for (const PredicateClass& type : predicate_classes()) {
      if (type.name != test["type"].text()) continue;
      Config config(type.keys, given);
      const auto predicate = config.errors().empty() ? type.create(config) : nullptr;
      return config.errors().empty() ? Json(predicate->test(record).value()) : Json("invalid");
    }
    const auto type = std::ranges::find(transform_classes(), test["type"].text(), &TransformClass::name);
    if (type == transform_classes().end()) return "unknown";
    Config config(type->keys, given);
    const auto transform = config.errors().empty() ? type->create(config) : nullptr;
    if (!config.errors().empty()) return "invalid";
    // The second result comes from the cached schema.
    Record first = record;
    std::ignore = transform->apply(first);
    const auto verdict = transform->apply(record);
    if (!verdict) return "error";
    return *verdict == Verdict::drop ? Json("dropped") : describe(record);
  }

 private:
  TypedValue decode(const Json& envelope) {
    return envelope.is_null() ? TypedValue{} : converter_->decode(envelope.dump(), {}).value();
  }

  Json encode(const TypedValue& value) {
    const auto bytes = converter_->encode("", value);
    if (!bytes) return "error";
    return *bytes ? Json::parse(**bytes).value() : Json();
  }

  Json describe(const Record& record) {
    Json headers = Json::array();
    for (const Header& header : record.headers) headers.push(Json::array({header.key, encode(header.value)}));
    return Json::object(
        {{"topic", record.topic}, {"key", encode(record.key)}, {"value", encode(record.value)}, {"headers", headers}});
  }

  ConverterPtr converter_ = json_converter();
};

}  // namespace
}  // namespace highwater::connect

int main() {
  highwater::connect::Driver driver;
  for (std::string line; std::getline(std::cin, line);)
    std::cout << driver.run(highwater::Json::parse(line).value()).dump() << '\n';
}
