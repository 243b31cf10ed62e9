// Transforms that add, remove, rename and nest fields.
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>

#include "connect/runtime/transforms/fields.h"

namespace highwater::connect {
namespace {

// KIP-821: steps are separated by dots. A step in backticks may contain dots, and \` before a dot does not end it.
Result<std::vector<std::string>> parse_field_path(std::string_view path) {
  std::vector<std::string> steps;
  for (std::size_t start = 0; start <= path.size();) {
    const bool is_quoted = path.substr(start).starts_with('`');
    const auto closes = [&](std::size_t end) {
      return !is_quoted || (end > start + 1 && path[end - 1] == '`' && path[end - 2] != '\\');
    };
    std::size_t end = std::min(path.find('.', start), path.size());
    while (!closes(end)) {
      if (end == path.size()) return failure("A backtick is not closed");
      end = std::min(path.find('.', end + 1), path.size());
    }
    const std::string_view step = path.substr(start, end - start);
    steps.push_back(is_quoted ? replace_all(step.substr(1, step.size() - 2), "\\`.", "`.") : std::string(step));
    start = end + 1;
  }
  return steps;
}

class ExtractField final : public FieldTransform {
 public:
  ExtractField(Config& config, Part part) : FieldTransform(config, part), path_{config.text("field")} {
    if (config.text("field.syntax.version") == "V1") return;
    auto path = parse_field_path(config.text("field"));
    if (!path) config.reject("field", path.error().text);
    path_ = path.value_or(path_);
  }

  Result<Verdict> apply(Record& record) override {
    auto& [schema, value] = target(record);
    for (const std::string& name : path_) {
      if (schema) {
        const auto index = schema.field_index(name);
        if (!index) return failure("the schema has no field " + name);
        const Schema parent = schema;
        schema = parent.fields()[*index].schema;
        if (value.is_null()) continue;
        value = &name == &path_.back() ? field_value(value[*index], schema, parent) : or_default(value[*index], schema);
      } else if (value.type() == Type::map) {
        const Value* found = value.find(name);
        value = found != nullptr ? *found : Value();
      } else if (!value.is_null()) {
        return failure(fmt::format("cannot extract field {} from {}", name, type_name(value.type())));
      }
    }
    return Verdict::keep;
  }

 private:
  std::vector<std::string> path_;
};

class HoistField final : public FieldTransform {
 public:
  HoistField(Config& config, Part part) : FieldTransform(config, part), name_(config.text("field")) {}

  Result<Verdict> apply(Record& record) override {
    TypedValue& inner = target(record);
    Fields fields{{name_, inner.schema, inner.value}};
    return write(inner, fields, inner.schema ? plain_struct_ : Schema());
  }

 private:
  std::string name_;
  Schema plain_struct_ = Schema::structure({});
};

class Flatten final : public FieldTransform {
 public:
  Flatten(Config& config, Part part) : FieldTransform(config, part), delimiter_(config.text("delimiter")) {}

  Result<Verdict> apply(Record& record) override {
    TypedValue& nested = target(record);
    if (nested.value.is_null()) return Verdict::keep;
    if (nested.schema && nested.value.type() != Type::structure) return std::unexpected(read(nested).error());
    Fields flat;
    const auto added =
        nested.schema ? add_struct("", nested.schema, nested.value, flat) : add_map("", nested.value, flat);
    return added ? write(nested, flat) : std::unexpected(added.error());
  }

 private:
  std::string joined(const std::string& prefix, const std::string& name) const {
    return prefix.empty() ? name : prefix + delimiter_ + name;
  }

  Result<void> add_map(const std::string& prefix, const Value& map, Fields& flat) const {
    HW_ASSIGN(auto fields, read({{}, map}));
    for (NamedValue& field : fields) {
      field.name = joined(prefix, field.name);
      if (field.value.type() != Type::map) {
        flat.push_back(std::move(field));
      } else if (auto added = add_map(field.name, field.value, flat); !added) {
        return added;
      }
    }
    return {};
  }

  // A field inherits that its parent is optional, and its part of the parent's default.
  Result<void> add_struct(const std::string& prefix, const Schema& parent, const Value& value, Fields& flat) const {
    for (std::size_t i = 0; i < parent.fields().size(); ++i) {
      const serde::Field& field = parent.fields()[i];
      Schema schema = parent.is_optional() ? field.schema.optional() : field.schema;
      if (schema.default_value().is_null() && !parent.default_value().is_null())
        schema = schema.with_default(parent.default_value()[i]);
      const Value item = value.is_null() ? Value() : field_value(value[i], field.schema, parent);
      const std::string name = joined(prefix, field.name);
      if (schema.type() == Type::map) return failure("cannot flatten the map " + name);
      if (schema.type() != Type::structure) {
        flat.push_back({name, schema, item});
      } else if (auto added = add_struct(name, schema, item, flat); !added) {
        return added;
      }
    }
    return {};
  }

  std::string delimiter_;
};

class InsertField final : public FieldTransform {
 public:
  InsertField(Config& config, Part part) : FieldTransform(config, part), text_(config.text("static.value")) {
    add(config, "topic.field", Source::topic, Type::string);
    add(config, "partition.field", Source::partition, Type::int32);
    add(config, "offset.field", Source::offset, Type::int64);
    add(config, "timestamp.field", Source::timestamp, Type::timestamp);
    add(config, "static.field", Source::text, Type::string);
    if (insertions_.empty()) config.reject("static.field", "At least one of the *.field settings is required");
    if (config.has("static.field") && !config.has("static.value"))
      config.reject("static.value", "static.field needs it");
  }

  Result<Verdict> apply(Record& record) override {
    TypedValue& edited = target(record);
    if (edited.value.is_null()) return Verdict::keep;
    HW_ASSIGN(auto fields, read(edited));
    for (const auto& [source, name, schema] : insertions_) {
      if (source == Source::offset && !record.origin) return failure("only the records of a sink have an offset");
      Value value = value_of(source, record);
      if (!edited.schema && value.is_null()) continue;
      if (!edited.schema && source == Source::timestamp) value = Value::int64(value.as_int());
      fields.push_back({name, schema, std::move(value)});
    }
    return write(edited, fields);
  }

 private:
  enum class Source : std::uint8_t { topic, partition, offset, timestamp, text };
  struct Insertion {
    Source source;
    std::string name;
    Schema schema;
  };

  void add(const Config& config, std::string_view key, Source source, Type type) {
    if (!config.has(key)) return;
    std::string name = config.text(key);
    const bool is_required = name.ends_with('!');
    if (is_required || name.ends_with('?')) name.pop_back();
    insertions_.push_back({source, std::move(name), Schema(type).with_optional(!is_required)});
  }

  Value value_of(Source source, const Record& record) const {
    switch (source) {
      case Source::topic:
        return Value::string(record.topic);
      case Source::partition:
        return record.partition ? Value::int32(*record.partition) : Value();
      case Source::offset:
        return Value::int64(record.origin->offset);
      case Source::timestamp:
        return record.timestamp ? Value::timestamp(*record.timestamp) : Value();
      case Source::text:
        break;
    }
    return Value::string(text_);
  }

  std::string text_;
  std::vector<Insertion> insertions_;
};

class ReplaceField final : public FieldTransform {
 public:
  ReplaceField(Config& config, Part part) : FieldTransform(config, part) {
    for (const std::string& name : config.list("exclude")) excluded_.insert(name);
    for (const std::string& name : config.list("include")) included_.insert(name);
    for (const std::string& pair : config.list("renames")) {
      if (std::ranges::count(pair, ':') != 1 || pair.ends_with(':')) config.reject("renames", "Write OLD:NEW");
      renames_[pair.substr(0, pair.find(':'))] = pair.substr(pair.find(':') + 1);
    }
  }

  Result<Verdict> apply(Record& record) override {
    TypedValue& edited = target(record);
    if (edited.value.is_null()) return Verdict::keep;
    HW_ASSIGN(auto fields, read(edited));
    std::erase_if(fields, [&](const NamedValue& field) {
      return excluded_.contains(field.name) || (!included_.empty() && !included_.contains(field.name));
    });
    for (NamedValue& field : fields)
      if (const auto renamed = renames_.find(field.name); renamed != renames_.end()) field.name = renamed->second;
    return write(edited, fields);
  }

 private:
  std::set<std::string> excluded_;
  std::set<std::string> included_;
  std::map<std::string, std::string> renames_;
};

class ValueToKey final : public FieldTransform {
 public:
  explicit ValueToKey(Config& config) : FieldTransform(config, Part::value), names_(config.list("fields")) {}

  Result<Verdict> apply(Record& record) override {
    HW_ASSIGN(auto fields, read(record.value));
    Fields key;
    for (const std::string& name : names_) {
      const NamedValue* found = find_field(fields, name);
      if (found == nullptr && record.value.schema) return failure("the schema has no field " + name);
      key.push_back(found != nullptr ? *found : NamedValue{name});
    }
    return write(record.key, key, record.value.schema ? plain_struct_ : Schema());
  }

 private:
  std::vector<std::string> names_;
  Schema plain_struct_ = Schema::structure({});
};

class SetSchemaMetadata final : public FieldTransform {
 public:
  SetSchemaMetadata(Config& config, Part part) : FieldTransform(config, part) {
    if (config.has("schema.name")) name_ = config.text("schema.name");
    if (config.has("schema.version")) number_ = static_cast<int>(config.integer("schema.version"));
    if (!name_ && !number_) config.reject("schema.name", "Set this or schema.version");
  }

  Result<Verdict> apply(Record& record) override {
    auto& [schema, value] = target(record);
    if (!schema) return value.is_null() ? Result<Verdict>(Verdict::keep) : failure("the record has no schema");
    if (schema != before_) {
      before_ = schema;
      after_ = schema.with_name(name_.value_or(schema.name())).with_version(number_ ? number_ : schema.version());
    }
    schema = after_;
    for (std::size_t i = 0; value.type() == Type::structure && i < value.size(); ++i)
      if (value[i].is_null()) value.mutable_items()[i] = field_value(Value(), schema.fields()[i].schema, before_);
    return Verdict::keep;
  }

 private:
  std::optional<std::string> name_;
  std::optional<int> number_;
  Schema before_;
  Schema after_;
};

}  // namespace

void add_structure_transforms(std::vector<TransformClass>& classes) {
  using Keys = std::vector<ConfigKey>;
  const Keys extract{{"field", KeyType::string, required, "The field that replaces the key or value."},
                     {"field.syntax.version", KeyType::string, "V1", "With V2, dots select nested fields.", "V1,V2"},
                     null_default_key};
  const Keys hoist{{"field", KeyType::string, required, "The name of the only field of the result."}};
  const Keys flatten{{"delimiter", KeyType::string, ".", "Delimiter for the names of nested fields."}};
  const Keys insert{
      {"topic.field", KeyType::string, unset,
       "The field to insert for the topic name; end the name with '!' to make the field required."},
      {"partition.field", KeyType::string, unset, "The field to insert for the partition."},
      {"offset.field", KeyType::string, unset, "The field to insert for the offset; sink connectors only."},
      {"timestamp.field", KeyType::string, unset, "The field to insert for the record's timestamp."},
      {"static.field", KeyType::string, unset, "A field for static.value."},
      {"static.value", KeyType::string, unset, "The value to insert in the field named by 'static.field'."},
      null_default_key};
  const Keys replace{{"exclude", KeyType::list, "", "The fields to remove."},
                     {"include", KeyType::list, "", "If set, the only fields to keep."},
                     {"renames", KeyType::list, "", "Pairs of OLD:NEW."},
                     older_key("blacklist", "exclude"),
                     older_key("whitelist", "include"),
                     null_default_key};
  const Keys metadata{{"schema.name", KeyType::string, unset, "The new name of the schema."},
                      {"schema.version", KeyType::int32, unset, "The new version of the schema."},
                      null_default_key};
  HW_ADD_FIELD_TRANSFORM(classes, ExtractField, extract);
  HW_ADD_FIELD_TRANSFORM(classes, HoistField, hoist);
  HW_ADD_FIELD_TRANSFORM(classes, Flatten, flatten);
  HW_ADD_FIELD_TRANSFORM(classes, InsertField, insert);
  HW_ADD_FIELD_TRANSFORM(classes, ReplaceField, replace);
  HW_ADD_FIELD_TRANSFORM(classes, SetSchemaMetadata, metadata);
  classes.push_back(
      {"org.apache.kafka.connect.transforms.ValueToKey",
       {{"fields", KeyType::list, required, "The fields of the value that form the key."}, null_default_key},
       create_transform<ValueToKey>});
}

}  // namespace highwater::connect
