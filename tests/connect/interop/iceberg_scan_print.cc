// iceberg_scan_print METADATA.json: prints the live rows of a local Iceberg table as JSON lines. Bytes are hexadecimal,
// decimals are strings, and a map is a list of its keys and values in turn.
#include <fmt/core.h>

#include <fstream>
#include <iterator>
#include <numeric>

#include "common/foundation/base/try.h"
#include "connect/connectors/iceberg/scan/table_snapshot.h"

namespace {

using namespace highwater;
using namespace highwater::connect::iceberg_scan;

class LocalFiles final : public TableFiles {
 public:
  Result<std::string> read(const std::string& location) override {
    std::ifstream file = open(location);
    if (!file) return failure(location + " is missing");
    return std::string(std::istreambuf_iterator<char>(file), {});
  }

  Result<std::string> read_range(const std::string& location, std::int64_t offset, std::size_t size) override {
    std::string bytes(size, '\0');
    if (!open(location).seekg(offset).read(bytes.data(), std::ssize(bytes))) return failure(location + " is too short");
    return bytes;
  }

 private:
  static std::ifstream open(const std::string& location) { return std::ifstream(location.substr(location.find('/'))); }
};

Json to_json(std::span<const Value> values) {
  Json list = Json::array();
  for (const Value& value : values) {
    const serde::Type type = value.type();
    Json& item = list.push({});
    if (type == serde::Type::boolean) item = value.as_bool();
    if (type == serde::Type::int64) item = value.as_int();
    if (serde::is_float(type)) item = value.as_double();
    if (type == serde::Type::decimal) item = value.as_decimal().to_string();
    if (type == serde::Type::string) item = value.as_string();
    if (serde::is_container(type)) item = to_json(value.items());
    if (type != serde::Type::bytes) continue;
    std::string digits;
    for (const char byte : value.as_string()) digits += fmt::format("{:02x}", static_cast<std::uint8_t>(byte));
    item = digits;
  }
  return list;
}

Result<void> print_table(const std::string& path) {
  LocalFiles files;
  HW_ASSIGN(const std::string text, files.read(path));
  HW_ASSIGN(const Json metadata, Json::parse(text));
  HW_ASSIGN(const TableSnapshot snapshot, TableSnapshot::open(metadata, "main", files));
  std::vector<std::size_t> columns(snapshot.columns().size());
  std::iota(columns.begin(), columns.end(), 0);
  return snapshot.scan(columns, [](std::span<const Value> row) {
    fmt::print("{}\n", to_json(row).dump());
    return Result<void>();
  });
}

}  // namespace

int main(int count, char** arguments) {
  const Result<void> printed = count == 2 ? print_table(arguments[1]) : failure("one metadata file is required");
  if (!printed) fmt::print(stderr, "{}\n", printed.error().text);
  return printed ? 0 : 1;
}
