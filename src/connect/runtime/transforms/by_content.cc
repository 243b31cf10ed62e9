// Confluent's Filter and ExtractTopic, which drop or route a record by what it contains.
#include <optional>

#include "common/foundation/base/try.h"
#include "connect/runtime/transforms/fields.h"
#include "connect/runtime/transforms/json_path.h"

namespace highwater::connect {
namespace {

JsonPath read_path(Config& config, std::string_view key) {
  auto path = JsonPath::parse(config.text(key));
  if (!path) config.reject(key, path.error().text);
  return std::move(path).value_or(JsonPath());
}

class ContentFilter final : public FieldTransform {
 public:
  ContentFilter(Config& config, Part part)
      : FieldTransform(config, part),
        condition_(read_path(config, "filter.condition")),
        includes_(config.text("filter.type") == "include"),
        if_missing_(config.text("missing.or.null.behavior")) {}

  Result<Verdict> apply(Record& record) override {
    HW_ASSIGN(const JsonPath::Match match, condition_.test(target(record)));
    if (match != JsonPath::Match::missing)
      return (match == JsonPath::Match::yes) == includes_ ? Verdict::keep : Verdict::drop;
    if (if_missing_ == "fail")
      return failure("a field of filter.condition is missing or null; see missing.or.null.behavior");
    return if_missing_ == "include" ? Verdict::keep : Verdict::drop;
  }

 private:
  JsonPath condition_;
  bool includes_;
  std::string if_missing_;
};

// Without a part, the field is a header.
class ExtractTopic final : public Transform {
 public:
  explicit ExtractTopic(Config& config, std::optional<Part> part = {})
      : part_(part), field_(config.text("field")), skips_missing_(config.flag("skip.missing.or.null")) {
    if (config.text("field.format") == "JSON_PATH") {
      path_ = read_path(config, "field");
      if (!part || path_.filter) config.reject("field", "a path must select one field of the key or value");
    } else if (!field_.empty()) {
      path_.steps.emplace_back(field_);
    } else if (!part) {
      config.reject("field", "it must be set to the name of a header");
    }
  }

  Result<Verdict> apply(Record& record) override {
    Value topic = part_ ? path_.select(*part_ == Part::key ? record.key : record.value).value : Value();
    for (const Header& header : record.headers)
      if (!part_ && header.key == field_) topic = header.value.value;
    if (topic.is_null() && skips_missing_) return Verdict::keep;
    if (topic.is_null()) return failure("the topic's name is missing or null; see skip.missing.or.null");
    if (topic.type() != Type::string || topic.as_string().empty())
      return failure("the topic name is empty or not a string");
    record.topic = topic.as_string();
    return Verdict::keep;
  }

 private:
  std::optional<Part> part_;
  std::string field_;
  bool skips_missing_;
  JsonPath path_;
};

}  // namespace

void add_content_transforms(std::vector<TransformClass>& classes) {
  using enum KeyType;
  const std::vector<ConfigKey> filter{
      {"filter.condition", string, required, "A JsonPath, as in $[?(@.amount > 10)]."},
      {"filter.type", string, required, "Include or exclude matching records.", "include,exclude"},
      {"missing.or.null.behavior", string, "fail",
       "What to do with a record in which the field of filter.condition is missing or null.", "fail,include,exclude"}};
  const std::vector<ConfigKey> topic{
      {"field", string, "", "Field or header with the topic name; default: the whole key or value."},
      {"field.format", string, "PLAIN", "Whether 'field' is a field name or a JsonPath expression.", "PLAIN,JSON_PATH"},
      {"skip.missing.or.null", boolean, "false", "Keep the topic if the field is missing or null."}};
  classes.insert(
      classes.end(),
      {{"io.confluent.connect.transforms.Filter$Key", filter, create_transform<ContentFilter, Part::key>},
       {"io.confluent.connect.transforms.Filter$Value", filter, create_transform<ContentFilter, Part::value>},
       {"io.confluent.connect.transforms.ExtractTopic$Key", topic, create_transform<ExtractTopic, Part::key>},
       {"io.confluent.connect.transforms.ExtractTopic$Value", topic, create_transform<ExtractTopic, Part::value>},
       {"io.confluent.connect.transforms.ExtractTopic$Header", topic, create_transform<ExtractTopic>}});
}

}  // namespace highwater::connect
