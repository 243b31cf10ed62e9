// Writes Parquet files for parquet_files.py. Each line of input is JSON: an object begins a file, and an array is a
// row. Prints a line with the metrics of each file.
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/check.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"
#include "serde/parquet/writer.h"

namespace highwater::serde::parquet {
namespace {

int number_of(const Json& json) { return static_cast<int>(json.as_int().value_or(0)); }

Node node_of(const Json& json) {
  Node node{.name = json["name"].text(),
            .kind = static_cast<Kind>(number_of(json["kind"])),
            .is_optional = json["optional"] == Json(true),
            .precision = number_of(json["precision"]),
            .scale = number_of(json["scale"]),
            .length = number_of(json["length"]),
            .unit = static_cast<TimeUnit>(number_of(json["unit"])),
            .is_utc = json["utc"] == Json(true)};
  if (json["id"].is_number()) node.field_id = number_of(json["id"]);
  for (const Json& child : json["children"].items()) node.children.push_back(node_of(child));
  return node;
}

// Floats and decimals are strings, bytes are Base64, and a map is its keys and values in turn.
Value value_of(const Json& json, const Node& node) {
  const Kind kind = node.kind;
  if (json.is_null()) return {};
  if (json.is_bool()) return Value::boolean(*json.as_bool());
  if (json.is_number()) return Value::int64(*json.as_int());
  if (json.is_array()) {
    std::vector<Value> items;
    for (const Json& item : json.items())
      items.push_back(value_of(item, node.children[items.size() % node.children.size()]));
    if (kind == Kind::structure) return Value::structure(std::move(items));
    return kind == Kind::list ? Value::array(std::move(items)) : Value::map(std::move(items));
  }
  if (kind == Kind::float32) return Value::float32(static_cast<float>(std::strtod(json.text().c_str(), nullptr)));
  if (kind == Kind::float64) return Value::float64(std::strtod(json.text().c_str(), nullptr));
  if (kind == Kind::decimal) return Value::decimal(*Decimal::parse(json.text()));
  return kind >= Kind::binary ? Value::bytes(*crypto::decode_base64(json.text())) : Value::string(json.text());
}

std::shared_ptr<const WriterOptions> options_of(const Json& json) {
  WriterOptions options{.metadata = {{"test", "größe"}}};
  options.codec = static_cast<Codec>(number_of(json["codec"]));
  for (const auto& [name, field] : {std::pair{"row_group_bytes", &options.row_group_bytes},
                                    {"page_bytes", &options.page_bytes},
                                    {"page_rows", &options.page_rows},
                                    {"dictionary_bytes", &options.dictionary_bytes},
                                    {"bound_bytes", &options.bound_bytes}}) {
    if (json.contains(name)) *field = static_cast<std::size_t>(number_of(json[name]));
  }
  return std::make_shared<const WriterOptions>(std::move(options));
}

Json bound_json(const std::optional<std::string>& bound) {
  return bound ? Json(crypto::encode_base64(*bound)) : Json();
}

void write_file(const Json& request, const FileSchema& schema, Writer writer, const std::vector<Value>& rows) {
  Json report = Json::object({{"refused", Json::array()}, {"offsets", Json::array()}, {"columns", Json::array()}});
  std::string bytes;
  const std::clock_t start = std::clock();
  for (std::size_t i = 0; i < rows.size(); ++i)
    if (!writer.append(rows[i], bytes)) report.find("refused")->push(i);
  const FileMetrics file = writer.finish(bytes);
  report.add("cpu_seconds", static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC);
  report.add("rows", file.rows);
  report.add("bytes", file.bytes);
  for (const std::int64_t offset : file.row_group_offsets) report.find("offsets")->push(offset);
  HW_CHECK(file.columns.size() == schema.columns().size());
  for (const ColumnMetrics& column : file.columns) {
    report.find("columns")->push(Json::object({{"bytes", column.bytes},
                                               {"values", column.values},
                                               {"nulls", column.nulls},
                                               {"nans", column.nans},
                                               {"lower", bound_json(column.lower)},
                                               {"upper", bound_json(column.upper)}}));
  }
  std::ofstream(request["path"].text(), std::ios::binary) << bytes;
  std::cout << report.dump() << '\n';
}

int run() {
  std::ios::sync_with_stdio(false);
  for (std::string line; std::getline(std::cin, line);) {
    const Json request = *Json::parse(line);
    const auto schema = FileSchema::create(node_of(request["schema"]));
    if (!schema) {
      std::cerr << schema.error().text << '\n';
      return 1;
    }
    std::vector<Value> rows;
    while (std::cin.peek() == '[' && std::getline(std::cin, line))
      rows.push_back(value_of(*Json::parse(line), (*schema)->root()));
    write_file(request, **schema, Writer(*schema, options_of(request["options"])), rows);
  }
  return 0;
}

}  // namespace
}  // namespace highwater::serde::parquet

int main() { return highwater::serde::parquet::run(); }
