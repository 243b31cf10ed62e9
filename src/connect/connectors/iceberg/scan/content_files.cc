#include "connect/connectors/iceberg/scan/content_files.h"

#include <fmt/core.h>

#include <cctype>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "connect/connectors/iceberg/table/avro_records.h"

namespace highwater::connect::iceberg_scan {
namespace {

using iceberg::field_of;
using serde::Value;

// 0 if it is missing, as in format version 1.
std::int64_t number_field(const Value& record, std::int32_t id) {
  const Value& value = field_of(record, id);
  return serde::is_integer(value.type()) ? value.as_int() : 0;
}

std::string text_field(const Value& record, std::int32_t id) {
  const Value& value = field_of(record, id);
  return value.type() == serde::Type::string ? std::string(value.as_string()) : std::string();
}

Result<void> for_each_record(TableFiles& files, const std::string& path,
                             const std::function<Result<void>(const Value&)>& visit) {
  const auto unreadable = [&](const Failure& error) {
    return failure(fmt::format("the file {} cannot be read: {}", printable(path), error.text));
  };
  HW_ASSIGN(const std::string content, files.read(path));
  auto reader = iceberg::RecordReader::open(content);
  if (!reader) return unreadable(reader.error());
  while (true) {
    const Result<Value> record = reader->next();
    if (!record) return unreadable(record.error());
    if (record->is_null()) return {};
    HW_TRY(visit(*record));
  }
}

class FileList {
 public:
  FileList(const Json& metadata, const FileFilter& filter) : filter_(filter) {
    for (const Json& spec : metadata["partition-specs"].items()) specs_[spec["spec-id"].as_int().value_or(0)] = &spec;
  }

  Result<void> add(const Value& manifest, const Value& entry) {
    constexpr std::int64_t deleted = 2;
    constexpr std::int64_t position_deletes = 1;
    const Value& stated = field_of(entry, 2);
    if (number_field(entry, 0) == deleted) return {};
    if (filter_ && number_field(stated, 134) != position_deletes && !filter_(FileBounds(stated))) return {};
    if (files_.size() >= max_content_files)
      return failure(fmt::format("the table has more than {} files; compact it first", max_content_files));
    ContentFile& file = files_.emplace_back();
    file.path = text_field(stated, 100);
    file.rows = number_field(stated, 103);
    file.bytes = number_field(stated, 104);
    file.manifest = text_field(manifest, 500);
    file.sequence_number = field_of(entry, 3).is_null() ? number_field(manifest, 515) : number_field(entry, 3);
    for (const Value& id : field_of(stated, 135).items())
      file.equality_ids.push_back(static_cast<std::int32_t>(id.as_int()));
    file.data_path = text_field(stated, 143);
    file.blob_offset = number_field(stated, 144);
    file.blob_size = number_field(stated, 145);
    HW_TRY(set_kind(stated, file));
    return set_partition(number_field(manifest, 502), field_of(stated, 102), file);
  }

  std::vector<ContentFile> take() { return std::move(files_); }

 private:
  static Result<void> set_kind(const Value& stated, ContentFile& file) {
    const std::int64_t content = number_field(stated, 134);
    std::string format = text_field(stated, 101);
    for (char& letter : format) letter = static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
    if (content < 0 || content > 2 || file.rows < 0 || (content == 2 && file.equality_ids.empty()))
      return failure(fmt::format("the manifest entry of {} is invalid", printable(file.path)));
    const bool is_vector = content == 1 && format == "PUFFIN";
    file.kind = is_vector ? ContentFile::Kind::deletion_vector : static_cast<ContentFile::Kind>(content);
    if (is_vector || format == "PARQUET") return {};
    return failure(fmt::format("the file {} has the format {}, and only Parquet is read", printable(file.path),
                               printable(format)));
  }

  Result<void> set_partition(std::int64_t spec_id, const Value& values, ContentFile& file) {
    const auto spec = specs_.find(spec_id);
    if (spec == specs_.end()) return failure(fmt::format("the table lacks the partition spec {}", spec_id));
    std::vector<Value> key = {Value::int64(spec_id)};
    for (const Json& field : (*spec->second)["fields"].items()) {
      const std::string& transform = field["transform"].text();
      if (transform == "void") continue;
      key.push_back(field_of(values, static_cast<std::int32_t>(field["field-id"].as_int().value_or(0))));
      if (transform == "identity") file.identity_values[field["source-id"].as_int().value_or(0)] = key.back();
    }
    file.is_unpartitioned = key.size() == 1;
    file.partition = partitions_.try_emplace(Value::structure(std::move(key)), partitions_.size()).first->second;
    return {};
  }

  const FileFilter& filter_;
  std::map<std::int64_t, const Json*> specs_;
  std::map<Value, std::size_t> partitions_;
  std::vector<ContentFile> files_;
};

// The key and the value of a map have the two ids after its own.
std::optional<std::string_view> find_bound(const Value& data_file, std::int32_t map_id, std::int32_t column_id) {
  for (const Value& entry : field_of(data_file, map_id).items()) {
    const Value& bound = field_of(entry, map_id + 2);
    if (number_field(entry, map_id + 1) == column_id && bound.type() == serde::Type::bytes) return bound.as_string();
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string_view> FileBounds::lower(std::int32_t column_id) const {
  return find_bound(data_file_, 125, column_id);
}

std::optional<std::string_view> FileBounds::upper(std::int32_t column_id) const {
  return find_bound(data_file_, 128, column_id);
}

Result<std::vector<ContentFile>> list_content_files(const Json& metadata, const Json& snapshot, TableFiles& files,
                                                    const FileFilter& filter) {
  const std::string& manifest_list = snapshot["manifest-list"].text();
  if (manifest_list.empty()) return failure("its snapshot has no manifest list");
  FileList list(metadata, filter);
  HW_TRY(for_each_record(files, manifest_list, [&](const Value& manifest) {
    return for_each_record(files, text_field(manifest, 500),
                           [&](const Value& entry) { return list.add(manifest, entry); });
  }));
  return list.take();
}

}  // namespace highwater::connect::iceberg_scan
