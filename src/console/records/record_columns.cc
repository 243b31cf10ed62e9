#include "console/records/record_columns.h"

#include <fmt/core.h>

#include <string>
#include <utility>

namespace highwater::console {
namespace {

std::optional<FieldPath> column_path(const Json& names) {
  using enum FieldPath::Root;
  const std::string& root = names.at(0).text();
  if (names.items().size() < 2 || (root != "key" && root != "value" && root != "headers")) return std::nullopt;
  FieldPath path{root == "key" ? key : root == "value" ? value : headers, {}};
  for (const Json& name : names.items().subspan(1)) {
    if (!name.is_string()) return std::nullopt;
    path.steps.push_back(serde::Value::string(name.text()));
  }
  return path;
}

decoding::OptionalField cell_of(const serde::Value& value) {
  if (value.is_null()) return std::nullopt;
  if (value.type() == serde::Type::bytes) return decoding::text_or_hex(value.as_string());
  std::string text = value.type() == serde::Type::string ? std::string(value.as_string()) : serde::to_json(value);
  const std::size_t bytes = text.size();
  return decoding::FieldText{"text", std::move(text), bytes};
}

}  // namespace

Result<RecordColumns> RecordColumns::parse(std::string_view paths) {
  RecordColumns columns;
  if (paths.empty()) return columns;
  const auto invalid = [] { return failure(R"("columns" must be a list such as [["value", "customer", "city"]].)"); };
  const auto list = Json::parse(paths, {.max_depth = 4});
  if (!list || !list->is_array()) return invalid();
  if (list->size() > columns_max)
    return failure(fmt::format("The record list may have at most {} columns.", columns_max));
  std::vector<FieldPath> parsed;
  for (const Json& names : list->items()) {
    auto path = column_path(names);
    if (!path) return invalid();
    parsed.push_back(std::move(*path));
  }
  columns.reader_.emplace(std::move(parsed));
  return columns;
}

std::vector<decoding::OptionalField> RecordColumns::cells(const kafka::Received& record,
                                                          decoding::RecordDecoder& decoder) {
  std::vector<decoding::OptionalField> cells;
  if (!reader_) return cells;
  std::string problem;  // the list shows such a record's value instead
  reader_->read(record, decoder, problem);
  for (const serde::Value& value : reader_->texts()) cells.push_back(cell_of(value));
  return cells;
}

}  // namespace highwater::console
