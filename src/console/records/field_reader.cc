#include "console/records/field_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "serde/plain/field_index.h"
#include "toolkit/records/json_escapes.h"

namespace highwater::console {
namespace {

using serde::Value;
using Root = FieldPath::Root;

constexpr std::size_t projection_depth_max = 16;

FieldPath path_of_name(std::string_view name) {
  constexpr std::array<std::string_view, 6> roots{"KEY", "VALUE", "HEADERS", "ROWTIME", "ROWPARTITION", "ROWOFFSET"};
  const auto* const found = std::ranges::find(roots, name);
  if (found == roots.end()) return {Root::value, {Value::string(name)}};
  return {static_cast<Root>(found - roots.begin()), {}};
}

const Value* child_of(const Value& parent, const Value& step) {
  if (step.type() != serde::Type::string) {
    if (parent.type() != serde::Type::array) return nullptr;
    const std::int64_t place = step.as_int();
    const auto index = static_cast<std::size_t>(place < 0 ? place + std::ssize(parent.items()) : place - 1);
    return index < parent.size() ? &parent[index] : nullptr;
  }
  if (parent.type() != serde::Type::map) return nullptr;
  if (const Value* exact = parent.find(step.as_string())) return exact;
  for (std::size_t i = 0; i < parent.size(); ++i)
    if (serde::equal_ignoring_case(parent.key(i).as_string(), step.as_string())) return &parent.value(i);
  return nullptr;
}

Value follow(const Value& start, std::span<const Value> steps) {
  const Value* value = &start;
  for (const Value& step : steps) {
    value = child_of(*value, step);
    if (value == nullptr) return {};
  }
  return *value;
}

using Steps = std::span<const Value>;

// The schema with which a decoder skips what none of the paths needs. None reads everything.
serde::Schema projection(const std::vector<Steps>& paths, std::size_t depth) {
  if (depth == projection_depth_max) return {};
  std::map<std::string, std::vector<Steps>> members;
  std::map<std::string, std::string_view> spellings;  // by their upper case
  std::vector<Steps> elements;
  for (const Steps steps : paths) {
    if (steps.empty()) return {};
    if (steps[0].type() != serde::Type::string) {
      elements.push_back(steps.subspan(1));
      continue;
    }
    const std::string_view name = steps[0].as_string();
    // The decoder gives a member to only one of two names that differ in case.
    if (spellings.emplace(sql::upper_case(name), name).first->second != name) return {};
    members[std::string(name)].push_back(steps.subspan(1));
  }
  if (members.empty()) return serde::Schema::array(projection(elements, depth + 1)).optional();
  if (!elements.empty()) return {};
  std::vector<serde::Field> fields;
  fields.reserve(members.size());
  for (const auto& [name, rest] : members) fields.push_back({name, projection(rest, depth + 1)});
  return serde::Schema::structure(std::move(fields)).optional();
}

// In a value that was decoded with `projected`.
Value follow_projected(const Value& value, const serde::Schema& projected, Steps steps) {
  if (!projected || value.is_null()) return follow(value, steps);
  if (projected.type() == serde::Type::array) {
    const Value* element = child_of(value, steps[0]);
    return element == nullptr ? Value() : follow_projected(*element, projected.element(), steps.subspan(1));
  }
  const std::size_t index = projected.field_index(steps[0].as_string()).value_or(0);
  return follow_projected(value[index], projected.fields()[index].schema, steps.subspan(1));
}

Value string_or_bytes(std::string_view bytes) { return is_utf8(bytes) ? Value::string(bytes) : Value::bytes(bytes); }

Value headers_of(const kafka::Received& record) {
  std::vector<Value> entries;
  for (const kafka::Header& header : record.headers) {
    entries.push_back(Value::string(header.key));
    entries.push_back(header.value ? string_or_bytes(*header.value) : Value());
  }
  return Value::map(std::move(entries));
}

}  // namespace

std::optional<FieldPath> field_path(const sql::Expr& expr) {
  using enum sql::ExprKind;
  if (expr.kind == column && expr.qualifier.empty()) return path_of_name(expr.text);
  if (expr.kind != column && expr.kind != field && expr.kind != subscript) return std::nullopt;
  auto path = expr.kind == column ? path_of_name(expr.qualifier) : field_path(*expr.args[0]);
  const sql::Expr& step = expr.kind == subscript ? *expr.args[1] : expr;
  if (!path || (expr.kind == subscript && step.kind != string_literal && step.kind != integer_literal))
    return std::nullopt;
  path->steps.push_back(step.kind == integer_literal ? Value::int64(whole_number<std::int64_t>(step.text).value_or(0))
                                                     : Value::string(step.text));
  return path;
}

FieldReader::FieldReader(std::vector<FieldPath> paths)
    : paths_(std::move(paths)), values_(paths_.size()), texts_(paths_.size()) {
  documents_ = {plan_document(Root::key), plan_document(Root::value)};
}

FieldReader::Document FieldReader::plan_document(Root root) const {
  Document document;
  std::vector<Steps> paths;
  for (const FieldPath& path : paths_) {
    if (path.root != root) continue;
    document.is_named = true;
    if (!path.steps.empty()) paths.emplace_back(path.steps);
  }
  if (paths.empty()) return document;
  document.members = projection(paths, 0);
  document.decoder = serde::json_decoder(document.members, {.ignore_case = true});
  return document;
}

std::span<const Value> FieldReader::read(const kafka::Received& record, decoding::RecordDecoder& decoder,
                                         std::string& problem) {
  Value headers;
  for (std::size_t i = 0; i < paths_.size(); ++i) {
    const Root root = paths_[i].root;
    Value start;
    if (root == Root::headers && headers.is_null()) headers = headers_of(record);
    if (root == Root::headers) start = headers;
    if (root == Root::time) start = Value::int64(record.timestamp);
    if (root == Root::partition) start = Value::int64(record.partition);
    if (root == Root::offset) start = Value::int64(record.offset);
    values_[i] = texts_[i] = follow(start, paths_[i].steps);
  }
  read_document(Root::key, record, decoder, problem);
  read_document(Root::value, record, decoder, problem);
  for (Value& value : values_) {
    if (value.type() != serde::Type::string) continue;
    if (const auto shown = decoding::unescape_json(value.as_string(), decoding::Escapes::of_visible))
      value = Value::string(*shown);
  }
  return values_;
}

void FieldReader::read_document(Root root, const kafka::Received& record, decoding::RecordDecoder& decoder,
                                std::string& problem) {
  const Document& document = documents_[std::to_underlying(root)];
  const auto part = root == Root::key ? serde::RecordPart::key : serde::RecordPart::value;
  const decoding::OptionalField field = document.is_named ? decoder.decode(record, part) : std::nullopt;
  if (!field) return;
  const bool names_branches = !field->without_branch_names.empty();
  const std::string& text = names_branches ? field->without_branch_names : field->text;
  Value content, with_branch_names;
  bool is_projected = true;
  if (!field->problem.empty()) {
    problem = field->problem;
  } else if (document.decoder) {
    auto decoded = document.decoder->decode(text);
    // The record may only have another shape than the paths expect.
    is_projected = decoded.has_value();
    if (!is_projected) decoded = any_json_->decode(text);
    if (decoded && field->format != "hex" &&
        (names_branches || decoded->is_null() || serde::is_container(decoded->type()))) {
      content = std::move(*decoded);
    } else {
      problem = fmt::format("The {} has no fields: {}.", root == Root::key ? "key" : "value",
                            field->format == "hex" ? "it is binary"
                            : decoded              ? "it is a single value"
                                                   : decoded.error().text);
    }
  }
  for (std::size_t i = 0; i < paths_.size(); ++i) {
    if (paths_[i].root != root) continue;
    const std::span<const Value> steps = paths_[i].steps;
    if (steps.empty()) {
      texts_[i] = whole_field(*field, decoding::bytes_of(record, part).value_or(""), decoder.format(part));
    } else {
      texts_[i] = is_projected ? follow_projected(content, document.members, steps) : follow(content, steps);
    }
    if (names_branches && texts_[i].is_null()) {
      if (with_branch_names.is_null()) with_branch_names = any_json_->decode(field->text).value_or(Value());
      texts_[i] = follow(with_branch_names, steps);
    }
    values_[i] = field->times.typed(texts_[i], steps);
  }
}

// The text that the page shows. A decoded number or string is that value, and bytes are digits only on request.
Value FieldReader::whole_field(const decoding::FieldText& field, std::string_view bytes,
                               std::string_view wanted_format) const {
  if (field.format == "hex" && wanted_format != "hex") return string_or_bytes(bytes);
  // The name of a branch must not turn a number or a string into an object.
  if (const std::string& plain = field.without_branch_names; !plain.empty() && plain[0] != '{' && plain[0] != '[')
    return any_json_->decode(plain).value_or(Value());
  if (field.format == "text" || field.format == "hex" || field.text.starts_with('{') || field.text.starts_with('['))
    return Value::string(field.text);
  return any_json_->decode(field.text).value_or(Value::string(field.text));
}

}  // namespace highwater::console
