#include "connect/connectors/iceberg/scan/deletes.h"

#include <fmt/core.h>
#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <ranges>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "connect/connectors/iceberg/scan/deletion_vector.h"

namespace highwater::connect::iceberg_scan {
namespace {

using FileKind = ContentFile::Kind;

// The top-level column that leads to the id, without its other fields.
std::optional<Column> column_leading_to(std::span<const Column> columns, std::int32_t id) {
  for (const Column& column : columns) {
    if (column.id == id) return column;
    auto child = column.type == ColumnType::structure ? column_leading_to(column.children, id) : std::nullopt;
    if (!child) continue;
    Column pruned = column;
    pruned.children = {std::move(*child)};
    return pruned;
  }
  return std::nullopt;
}

// A dropped column still counts in the deletes that were written with it.
Result<Column> find_equality_column(const Json& metadata, std::int32_t id) {
  std::optional<Column> found;
  for (const Json& schema : metadata["schemas"].items()) {
    HW_ASSIGN(const std::vector<Column> columns, parse_columns(schema));
    auto column = column_leading_to(columns, id);
    if (!column) continue;
    found = std::move(column);
    if (schema["schema-id"] == metadata["current-schema-id"]) break;
  }
  if (!found) return failure(fmt::format("its equality deletes name the column {}, which no schema has", id));
  return std::move(*found);
}

// Values of one column give the same bytes if and only if they are equal.
void append_key(std::string& out, const Value& value) {
  const auto append_number = [&](auto number) { out.append(reinterpret_cast<const char*>(&number), sizeof number); };
  const auto append_bytes = [&](std::string_view bytes) {
    append_number(bytes.size());
    out += bytes;
  };
  const serde::Type type = value.type();
  out += value.is_null() ? '\0' : '\1';
  if (type == serde::Type::string || type == serde::Type::bytes) {
    append_bytes(value.as_string());
  } else if (type == serde::Type::decimal) {
    append_bytes(value.as_decimal().without_trailing_zeros().to_string());
  } else if (serde::is_float(type)) {
    append_number(std::isnan(value.as_double()) ? double{NAN} : value.as_double());
  } else if (serde::is_container(type)) {
    append_number(value.items().size());
    for (const Value& item : value.items()) append_key(out, item);
  } else if (!value.is_null()) {
    append_number(value.as_int());
  }
}

}  // namespace

Result<PositionDeletes::DataFile*> PositionDeletes::find(std::string_view path, const ContentFile& deletes) {
  const auto found = files_.find(path);
  if (found == files_.end()) return nullptr;
  DataFile& data = found->second;
  if (data.file->sequence_number > deletes.sequence_number || data.file->partition != deletes.partition) return nullptr;
  if (data.deleted.empty()) {
    if (data.file->rows > max_rows - rows_)
      return failure(
          fmt::format("the data files that have deletes contain more than {} rows; compact the table first", max_rows));
    rows_ += data.file->rows;
    data.deleted.resize(static_cast<std::size_t>(data.file->rows));
  }
  return &data;
}

Result<void> PositionDeletes::add_vector(TableFiles& files, const ContentFile& deletes) {
  constexpr std::int64_t max_blob_bytes = 64 << 20;
  const auto invalid = [&](std::string_view reason) {
    return failure(fmt::format("the file {} cannot be read: {}", printable(deletes.path), reason));
  };
  HW_ASSIGN(DataFile* const data, find(deletes.data_path, deletes));
  if (data == nullptr) return {};
  if (data->has_vector) return invalid("its data file has a second deletion vector");
  if (deletes.blob_offset < 0 || deletes.blob_size <= 0 || deletes.blob_size > max_blob_bytes)
    return invalid("a deletion vector has an invalid location, or is larger than 64 MiB");
  data->has_vector = true;
  HW_ASSIGN(const std::string blob,
            files.read_range(deletes.path, deletes.blob_offset, static_cast<std::size_t>(deletes.blob_size)));
  if (const Result<void> read = read_deletion_vector(blob, data->deleted); !read) return invalid(read.error().text);
  return {};
}

Result<void> PositionDeletes::add_positions(TableFiles& files, const ContentFile& deletes) {
  const Column path{.id = 2147483546, .name = "file_path", .type = ColumnType::string, .type_name = "string"};
  const Column position{.id = 2147483545, .name = "pos", .type = ColumnType::integer, .type_name = "long"};
  const std::array columns = {&path, &position};
  return read_file_rows(files, deletes, {}, columns, [&](std::int64_t, std::span<const Value> row) -> Result<void> {
    if (row[0].is_null() || row[1].is_null())
      return failure(fmt::format("a row of {} lacks its file or position", printable(deletes.path)));
    HW_ASSIGN(DataFile* const data, find(row[0].as_string(), deletes));
    const auto index = static_cast<std::size_t>(row[1].as_int());
    // A deletion vector replaces the earlier position deletes.
    if (data != nullptr && !data->has_vector && index < data->deleted.size()) data->deleted[index] = true;
    return {};
  });
}

Result<PositionDeletes> PositionDeletes::read(TableFiles& files, std::span<const ContentFile> contents) {
  PositionDeletes deletes;
  for (const ContentFile& file : contents)
    if (file.kind == FileKind::data) deletes.files_[file.path].file = &file;
  for (const ContentFile& file : contents)
    if (file.kind == FileKind::deletion_vector) HW_TRY(deletes.add_vector(files, file));
  for (const ContentFile& file : contents)
    if (file.kind == FileKind::position_deletes) HW_TRY(deletes.add_positions(files, file));
  return deletes;
}

EqualityDeletes::Hash EqualityDeletes::hash_of(const Group& group, std::span<const Value> key) {
  std::string bytes;
  for (const Value& value : key) append_key(bytes, value);
  return std::bit_cast<Hash>(XXH3_128bits_withSeed(bytes.data(), bytes.size(), group.number));
}

Result<EqualityDeletes::Group*> EqualityDeletes::group_of(const ContentFile& deletes, const Json& metadata) {
  Group& group =
      groups_[deletes.is_unpartitioned ? std::nullopt : std::optional(deletes.partition)][deletes.equality_ids];
  group.last_sequence_number = std::max(group.last_sequence_number, deletes.sequence_number);
  if (!group.columns.empty()) return &group;
  group.number = group_count_++;
  for (const std::int32_t id : deletes.equality_ids) {
    if (!columns_.contains(id)) {
      HW_ASSIGN(columns_[id], find_equality_column(metadata, id));
    }
    group.columns.push_back(&columns_[id]);
  }
  return &group;
}

Result<void> EqualityDeletes::compact() {
  std::ranges::sort(keys_, [](const Key& left, const Key& right) {
    return left.hash != right.hash ? left.hash < right.hash : left.sequence_number > right.sequence_number;
  });
  keys_.erase(std::ranges::unique(keys_, {}, &Key::hash).begin(), keys_.end());
  sorted_ = keys_.size();
  if (sorted_ <= max_keys) return {};
  return failure(fmt::format("its equality deletes have more than {} keys; compact the table first", max_keys));
}

Result<EqualityDeletes> EqualityDeletes::read(TableFiles& files, std::span<const ContentFile> contents,
                                              const Json& metadata, const NameMapping& names) {
  constexpr std::size_t min_unsorted = 1 << 16;
  EqualityDeletes deletes;
  for (const ContentFile& file : contents) {
    if (file.kind != FileKind::equality_deletes) continue;
    HW_ASSIGN(const Group* group, deletes.group_of(file, metadata));
    HW_TRY(read_file_rows(files, file, names, group->columns, [&](std::int64_t, std::span<const Value> key) {
      deletes.keys_.push_back({hash_of(*group, key), file.sequence_number});
      return deletes.keys_.size() < 2 * deletes.sorted_ + min_unsorted ? Result<void>() : deletes.compact();
    }));
  }
  HW_TRY(deletes.compact());
  return deletes;
}

std::vector<const EqualityDeletes::Group*> EqualityDeletes::groups_of(const ContentFile& data) const {
  std::vector<const Group*> groups;
  for (const std::optional<std::size_t> partition : {std::optional<std::size_t>(), std::optional(data.partition)}) {
    const auto found = groups_.find(partition);
    if (found == groups_.end()) continue;
    for (const auto& [ids, group] : found->second)
      if (group.last_sequence_number > data.sequence_number) groups.push_back(&group);
  }
  return groups;
}

bool EqualityDeletes::is_deleted(const Group& group, std::span<const Value> key, const ContentFile& data) const {
  const Hash hash = hash_of(group, key);
  const auto found = std::ranges::lower_bound(keys_, hash, {}, &Key::hash);
  return found != keys_.end() && found->hash == hash && found->sequence_number > data.sequence_number;
}

}  // namespace highwater::connect::iceberg_scan
