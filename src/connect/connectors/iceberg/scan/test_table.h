// A table in memory, whose files a test adds one by one as any writer might. Its spec 0 has no fields, 1 and 2 are the
// identity of the column 1, and 3 is void.
#pragma once

#include <fmt/core.h>
#include <zlib.h>

#include <algorithm>
#include <bit>
#include <map>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "connect/connectors/iceberg/scan/table_snapshot.h"
#include "connect/connectors/iceberg/table/avro_records.h"
#include "serde/avro/binary.h"
#include "serde/parquet/writer.h"

namespace highwater::connect::iceberg_scan::test_table {

using serde::parquet::Kind;
using serde::parquet::Node;
using Row = std::vector<Value>;
using Rows = std::vector<Row>;

inline Node node(std::int32_t id, Kind kind, std::vector<Node> children = {}) {
  return {.name = fmt::format("c{}", id),
          .kind = kind,
          .is_optional = true,
          .field_id = id,
          .children = std::move(children)};
}

inline std::string parquet_file(std::vector<Node> columns, const Rows& rows) {
  using namespace serde::parquet;
  Writer writer(FileSchema::create({.children = std::move(columns)}).value(), std::make_shared<const WriterOptions>());
  std::string file;
  for (const Row& row : rows) writer.append(Value::structure(row), file).value();
  writer.finish(file);
  return file;
}

// The blob of a deletion vector.
inline std::string framed(const std::string& bitmaps) {
  const std::string content = "\xd1\xd3\x39\x64" + bitmaps;
  const auto big_endian = [](unsigned long number) {
    const std::uint32_t swapped = std::byteswap(static_cast<std::uint32_t>(number));
    return std::string(reinterpret_cast<const char*>(&swapped), sizeof swapped);
  };
  return big_endian(content.size()) + content +
         big_endian(crc32_z(0, reinterpret_cast<const Bytef*>(content.data()), content.size()));
}

struct Entry {
  std::int64_t sequence_number = 1;
  std::int64_t spec = 0;
  std::int64_t partition = 0;
  std::int64_t content = 0;  // 1: position deletes, 2: equality deletes
  std::vector<std::int32_t> equality_ids = {};
  std::string data_path = {};  // of a deletion vector
  std::int64_t blob_offset = 0;
  bool is_deleted = false;
};

class Table final : public TableFiles {
 public:
  // The fields of each schema. The last is the current one.
  explicit Table(const std::vector<std::string>& schemas) {
    Json& list = metadata.add("schemas", Json::array());
    for (const std::string& fields : schemas)
      list.push(Json::object({{"schema-id", list.size()}, {"fields", Json::parse("[" + fields + "]").value()}}));
    metadata.add("current-schema-id", schemas.size() - 1);
  }

  // Returns its path. The entry inherits its sequence number from a manifest of its own.
  std::string add_file(const Entry& entry, std::string content, std::int64_t rows) {
    using namespace serde::avro;
    const std::string path = fmt::format("file{}", files_.size()), manifest = path + ".avro";
    std::string record;
    for (const std::int64_t number : {std::int64_t{entry.is_deleted ? 2 : 1}, entry.content, rows, entry.partition,
                                      entry.blob_offset, std::ssize(content), std::ssize(content) - entry.blob_offset})
      write_long(record, number);
    for (const std::string& text : {path, std::string(entry.data_path.empty() ? "parquet" : "puffin"), entry.data_path})
      write_bytes(record, text);
    for (const std::int32_t id : entry.equality_ids) {
      write_long(record, 1);
      write_long(record, id);
    }
    write_long(record, 0);
    files_[path] = std::move(content);
    files_[manifest] = avro_file(entry_fields(), {record});
    write_bytes(manifests_.emplace_back(), manifest);
    for (const std::int64_t number : {entry.spec, entry.sequence_number}) write_long(manifests_.back(), number);
    return path;
  }

  std::string add(const Entry& entry, std::vector<Node> columns, const Rows& rows) {
    return add_file(entry, parquet_file(std::move(columns), rows), std::ssize(rows));
  }

  // Sorted, with all columns.
  Result<Rows> rows() {
    files_["list"] = avro_file(Json::array({field(500, "string"), field(502, "int"), field(515, "long")}), manifests_);
    HW_ASSIGN(const TableSnapshot snapshot, TableSnapshot::open(metadata, "main", *this));
    std::vector<std::size_t> columns(snapshot.columns().size());
    std::iota(columns.begin(), columns.end(), 0);
    Rows found;
    HW_TRY(snapshot.scan(columns, [&](std::span<const Value> row) {
      found.emplace_back(row.begin(), row.end());
      return Result<void>();
    }));
    std::ranges::sort(found);
    return found;
  }

  std::string error() {
    const Result<Rows> found = rows();
    return found ? "" : found.error().text;
  }

  Result<std::string> read(const std::string& location) override { return files_.at(location); }
  Result<std::string> read_range(const std::string& location, std::int64_t offset, std::size_t size) override {
    return files_.at(location).substr(static_cast<std::size_t>(offset), size);
  }

  Json metadata = Json::parse(R"({"format-version": 3, "current-snapshot-id": 1,
    "snapshots": [{"snapshot-id": 1, "manifest-list": "list"}], "partition-specs": [{"spec-id": 0, "fields": []},
      {"spec-id": 1, "fields": [{"transform": "identity", "source-id": 1, "field-id": 1000}]},
      {"spec-id": 2, "fields": [{"transform": "identity", "source-id": 1, "field-id": 1000}]},
      {"spec-id": 3, "fields": [{"transform": "void", "source-id": 1, "field-id": 1000}]}]})")
                      .value();

 private:
  static Json field(std::int32_t id, Json type) {
    return iceberg::required_field(id, fmt::format("f{}", id), std::move(type));
  }

  static Json entry_fields() {
    const Json partition = iceberg::record_type("partition", Json::array({field(1000, "int")}));
    const Json file = Json::array({field(134, "int"), field(103, "long"), field(102, partition), field(144, "long"),
                                   field(104, "long"), field(145, "long"), field(100, "string"), field(101, "string"),
                                   field(143, "string"), field(135, iceberg::list_type(136, "int"))});
    return Json::array({field(0, "int"), field(2, iceberg::record_type("file", file))});
  }

  static std::string avro_file(Json fields, const std::vector<std::string>& records) {
    auto writer = serde::avro::ContainerWriter::create_raw(iceberg::record_type("root", std::move(fields)).dump(),
                                                           serde::avro::FileCodec::null, {});
    std::string file;
    for (const std::string& record : records) writer.append_encoded(record, file);
    writer.flush(file);
    return file;
  }

  std::map<std::string, std::string> files_;
  std::vector<std::string> manifests_;  // the records of the list
};

}  // namespace highwater::connect::iceberg_scan::test_table
