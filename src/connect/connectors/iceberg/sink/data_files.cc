#include "connect/connectors/iceberg/sink/data_files.h"

#include <fmt/core.h>

#include <utility>

#include "common/foundation/base/try.h"

namespace highwater::connect::iceberg {
namespace {

constexpr std::size_t max_files = 10'000;
constexpr std::size_t max_manifest_bytes = 8 << 20;
constexpr std::size_t open_file_overhead = 1024;

}  // namespace

DataFiles::DataFiles(CatalogTable& table, std::shared_ptr<const FileLayout> layout, Usage& usage)
    : table_(table), layout_(std::move(layout)), usage_(usage), manifest_(layout_->new_manifest()) {}

DataFiles::~DataFiles() {
  usage_.bytes -= bytes_;
  usage_.open_files -= open_.size();
  if (is_kept_) return;
  for (const std::string& path : stored_) table_.remove_file(path);
}

void DataFiles::count(std::size_t& counted, std::size_t bytes) {
  bytes_ += bytes - counted;
  usage_.bytes += bytes - counted;
  counted = bytes;
}

void DataFiles::count(File& file) {
  count(file.counted_bytes,
        open_file_overhead + file.writer.buffered_bytes() + file.writer.footer_bytes() + file.content.size());
}

Result<void> DataFiles::append(const Value& row) {
  HW_ASSIGN(Value partition, layout_->spec.partition_of(row));
  auto entry = open_.find(partition);
  if (entry == open_.end()) {
    entry = open_.emplace(std::move(partition), File{{layout_->parquet_schema, layout_->parquet_options}}).first;
    ++usage_.open_files;
  }
  File& file = entry->second;
  const auto appended = file.writer.append(row, file.content);
  count(file);
  if (file.writer.rows() == 0 || file.writer.estimated_file_bytes() >= layout_->file_bytes) close(entry);
  return appended ? Result<void>() : failure(appended.error().text);
}

void DataFiles::close(Files::iterator entry) {
  auto& [partition, file] = *entry;
  if (file.writer.rows() > 0) {
    std::string path = layout_->file_path(
        partition, unique_name() + (layout_->equality_ids.empty() ? ".parquet" : "-deletes.parquet"));
    const DataFile described = layout_->describe(path, partition, file.writer.finish(file.content));
    manifest_.add(described);
    file_bytes_ += described.bytes;
    complete_.push_back({std::move(path), std::move(file.content)});
  }
  count(file.counted_bytes, 0);
  count(manifest_bytes_, manifest_.bytes());
  --usage_.open_files;
  open_.erase(entry);
}

TaskResult<> DataFiles::upload() {
  for (; !complete_.empty(); complete_.pop_back()) {
    HW_TRY(table_.write_file(complete_.back().path, complete_.back().content));
    stored_.push_back(std::move(complete_.back().path));
  }
  return {};
}

void DataFiles::list_open_files(std::vector<OpenFile>& files) {
  for (const auto& [partition, file] : open_) files.push_back({this, partition, file.counted_bytes});
}

TaskResult<> DataFiles::shrink(const Value& partition) {
  File& file = open_.at(partition);
  if (file.writer.buffered_bytes() < file.counted_bytes / 2) return complete(partition);
  file.writer.flush(file.content);
  file.content.shrink_to_fit();
  count(file);
  return {};
}

TaskResult<> DataFiles::complete(const Value& partition) {
  close(open_.find(partition));
  return upload();
}

TaskResult<> DataFiles::complete_all() {
  HW_TRY(upload());
  while (!open_.empty()) HW_TRY(complete(open_.begin()->first));
  return {};
}

TaskResult<ManifestFile> DataFiles::finish() {
  HW_TRY(complete_all());
  ManifestFile manifest = manifest_.finish();
  if (manifest_path_.empty() && manifest.added_files > 0) {
    std::string path = fmt::format("{}/{}{}", layout_->metadata_path, unique_name(), manifest_suffix());
    HW_TRY(table_.write_file(path, manifest_.content()));
    stored_.push_back(manifest_path_ = std::move(path));
  }
  manifest.path = manifest_path_;
  return manifest;
}

// Spark's rewrite_table_path keeps the name of a manifest, but gives it another Avro schema.
std::string DataFiles::manifest_suffix() const {
  return fmt::format("-{:08x}{}", static_cast<std::uint32_t>(murmur3(layout_->metadata_path)), manifest_.name_suffix());
}

bool DataFiles::is_full() const { return stored_.size() >= max_files || manifest_.bytes() >= max_manifest_bytes; }

}  // namespace highwater::connect::iceberg
