#include <highwater/serde/codec.h>

#include <utility>
#include <vector>

#include "serde/plain/conversion.h"
#include "serde/plain/field_index.h"

namespace highwater::serde {
namespace {

const Schema& schema_at(const Schema& structure, std::size_t index) {
  return index < structure.fields().size() ? structure.fields()[index].schema : structure.element();
}

class Converter {
 public:
  explicit Converter(const CodecOptions& options) : options_(options) {}

  Result<Value> any(const Value& value, const Schema& source, const Schema& target, std::size_t depth) const {
    if (value.is_null()) return convert_null(target ? target : source.optional(), options_);
    if (depth > max_depth) return too_deep();
    const Type from = value.type();
    const Type to = target.type();
    if (from == Type::structure && source.type() == from && source.fields().size() != value.size()) {
      return record_error("the struct has a different number of fields than its schema");
    }
    if (to == Type::null && (!is_container(from) || !source)) return value;
    if (to != Type::null && !is_container(to)) return convert_scalar(value, target, options_, source);
    if (from == Type::array && (to == from || to == Type::null)) return array(value, source, target, depth + 1);
    const bool has_names = from == Type::map || (from == Type::structure && source.type() == from);
    if (has_names && (to == Type::map || to == Type::null)) return map(value, source, target, depth + 1);
    const bool is_positional = from == Type::structure && value.size() == target.fields().size();
    if (to == Type::structure && (has_names || is_positional)) return structure(value, source, target, depth + 1);
    return type_mismatch(type_name(to), type_name(from));
  }

 private:
  Result<Value> array(const Value& value, const Schema& source, const Schema& target, std::size_t depth) const {
    Value result = Value::container(Type::array, value.size());
    const auto items = result.mutable_items();
    for (std::size_t i = 0; i < items.size(); ++i) {
      auto item = any(value[i], source.element(), target.element(), depth);
      if (!item) return in_element(i, std::move(item.error()));
      items[i] = std::move(*item);
    }
    return result;
  }

  Result<Value> map(const Value& value, const Schema& source, const Schema& target, std::size_t depth) const {
    const bool is_map = value.type() == Type::map;
    std::vector<Value> items;
    items.reserve(2 * value.size());
    for (std::size_t i = 0; i < value.size(); ++i) {
      auto key = any(is_map ? value.key(i) : Value::string(source.fields()[i].name), source.key(), target.key(), depth);
      if (!key) return in_element(i, std::move(key.error()));
      auto item = any(is_map ? value.value(i) : value[i], schema_at(source, i), target.value(), depth);
      if (!item) return in_element(i, std::move(item.error()));
      items.push_back(std::move(*key));
      items.push_back(std::move(*item));
    }
    return Value::map(std::move(items));
  }

  static bool has_same_names(const Schema& source, const Schema& target) {
    if (source.fields().size() != target.fields().size()) return false;
    for (std::size_t i = 0; i < source.fields().size(); ++i) {
      if (source.fields()[i].name != target.fields()[i].name) return false;
    }
    return true;
  }

  FieldIndex names_of(const Value& value, const Schema& source) const {
    if (value.type() == Type::structure) return {source, options_};
    std::vector<std::string> names;
    for (std::size_t i = 0; i < value.size(); ++i) {
      const Value& key = value.key(i);
      names.push_back(key.type() == Type::string ? std::string(key.as_string()) : to_json(key));
    }
    return {std::move(names), options_};
  }

  Result<Value> structure(const Value& value, const Schema& source, const Schema& target, std::size_t depth) const {
    const bool is_map = value.type() == Type::map;
    const bool is_positional = !is_map && (source.type() != Type::structure || has_same_names(source, target));
    const FieldIndex names = is_positional ? FieldIndex() : names_of(value, source);
    Value result = Value::container(Type::structure, target.fields().size());
    const auto items = result.mutable_items();
    for (std::size_t i = 0; i < items.size(); ++i) {
      const Field& field = target.fields()[i];
      const auto match = is_positional ? FieldIndex::Match{i} : names.find(field.name);
      auto item = match ? any(is_map ? value.value(match->index) : value[match->index], schema_at(source, match->index),
                              field.schema, depth)
                        : missing_value(field.schema);
      if (!item) return in_field(field.name, std::move(item.error()));
      items[i] = std::move(*item);
    }
    return result;
  }

  const CodecOptions& options_;
};

}  // namespace

Result<Value> convert(const Value& value, const Schema& source, const Schema& target, const CodecOptions& options) {
  return Converter(options).any(value, source, target, 0);
}

}  // namespace highwater::serde
