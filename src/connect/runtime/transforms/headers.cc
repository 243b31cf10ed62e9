// Transforms that add and remove headers.
#include <algorithm>

#include "connect/api/value_text.h"
#include "connect/runtime/transforms/fields.h"

namespace highwater::connect {
namespace {

class InsertHeader final : public Transform {
 public:
  explicit InsertHeader(Config& config) : header_{config.text("header"), parse_literal(config.text("value.literal"))} {}

  Result<Verdict> apply(Record& record) override {
    record.headers.push_back(header_);
    return Verdict::keep;
  }

 private:
  Header header_;
};

class DropHeaders final : public Transform {
 public:
  explicit DropHeaders(Config& config) : keys_(config.list("headers")) {}

  Result<Verdict> apply(Record& record) override {
    std::erase_if(record.headers, [&](const Header& header) { return std::ranges::count(keys_, header.key) > 0; });
    return Verdict::keep;
  }

 private:
  std::vector<std::string> keys_;
};

class HeaderFrom final : public FieldTransform {
 public:
  HeaderFrom(Config& config, Part part)
      : FieldTransform(config, part),
        names_(config.list("fields")),
        keys_(config.list("headers")),
        moves_(config.text("operation") == "move") {
    if (names_.size() != keys_.size()) config.reject("headers", "Name one header for each field");
  }

  Result<Verdict> apply(Record& record) override {
    TypedValue& edited = target(record);
    HW_ASSIGN(auto fields, read(edited));
    for (std::size_t i = 0; i < names_.size(); ++i) {
      const NamedValue* field = find_field(fields, names_[i]);
      if (field == nullptr && edited.schema) return failure("the schema has no field " + names_[i]);
      record.headers.push_back({keys_[i], field != nullptr ? TypedValue{field->schema, field->value} : TypedValue{}});
    }
    if (!moves_) return Verdict::keep;
    std::erase_if(fields, [&](const NamedValue& field) { return std::ranges::count(names_, field.name) > 0; });
    return write(edited, fields);
  }

 private:
  std::vector<std::string> names_;
  std::vector<std::string> keys_;
  bool moves_;
};

}  // namespace

void add_header_transforms(std::vector<TransformClass>& classes) {
  const std::vector<ConfigKey> from{
      {"fields", KeyType::list, required, "The fields that become headers."},
      {"headers", KeyType::list, required, "The header name for each entry of 'fields', in the same order."},
      {"operation", KeyType::string, required, "'copy' keeps the fields in the record; 'move' removes them.",
       "move,copy"},
      null_default_key};
  HW_ADD_FIELD_TRANSFORM(classes, HeaderFrom, from);
  classes.push_back({"org.apache.kafka.connect.transforms.InsertHeader",
                     {{"header", KeyType::string, required, "The key of the new header."},
                      {"value.literal", KeyType::string, required, "The value of the new header."}},
                     create_transform<InsertHeader>});
  classes.push_back({"org.apache.kafka.connect.transforms.DropHeaders",
                     {{"headers", KeyType::list, required, "The keys of the headers to remove."}},
                     create_transform<DropHeaders>});
}

}  // namespace highwater::connect
