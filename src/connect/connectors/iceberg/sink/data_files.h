// The data or delete files of one commit: one open Parquet file for each table partition. A file stays in memory until
// it is complete, so its upload can be repeated.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "connect/connectors/iceberg/sink/catalog.h"
#include "connect/connectors/iceberg/sink/file_layout.h"

namespace highwater::connect::iceberg {

// Of all tables of a task.
struct Usage {
  std::size_t bytes = 0;
  std::size_t open_files = 0;
};

class DataFiles {
 public:
  struct OpenFile {
    DataFiles* owner = nullptr;
    Value partition;
    std::size_t bytes = 0;
  };

  // `table` and `usage` outlive it.
  DataFiles(CatalogTable& table, std::shared_ptr<const FileLayout> layout, Usage& usage);
  DataFiles(const DataFiles&) = delete;
  // Removes the files, unless keep() was called.
  ~DataFiles();

  // Does no I/O. After an error, the files are as they were.
  Result<void> append(const Value& row);
  // Stores the files that are complete.
  TaskResult<> upload();
  void list_open_files(std::vector<OpenFile>& files);
  // Compresses the buffered rows of an open file if that frees much of its memory, and completes it otherwise.
  TaskResult<> shrink(const Value& partition);
  TaskResult<> complete(const Value& partition);
  TaskResult<> complete_all();
  // Stores all files and, if there are any, their manifest. No append() may follow. The result lacks what it takes from
  // its snapshot.
  TaskResult<ManifestFile> finish();
  // A commit may refer to the files from now on.
  void keep() { is_kept_ = true; }

  // It should be committed, so that its manifest stays small.
  bool is_full() const;
  const FileLayout& layout() const { return *layout_; }
  // Ends the names of the manifests that can be merged with this one.
  std::string manifest_suffix() const;
  std::int64_t file_bytes() const { return file_bytes_; }

 private:
  struct File {
    serde::parquet::Writer writer;
    std::string content;
    std::size_t counted_bytes = 0;
  };
  struct CompleteFile {
    std::string path;
    std::string content;
  };
  using Files = std::unordered_map<Value, File, serde::ValueHash>;

  void count(std::size_t& counted, std::size_t bytes);
  void count(File& file);
  void close(Files::iterator entry);

  CatalogTable& table_;
  std::shared_ptr<const FileLayout> layout_;
  Usage& usage_;
  std::size_t bytes_ = 0;  // our share of usage_.bytes
  std::size_t manifest_bytes_ = 0;
  Files open_;
  std::vector<CompleteFile> complete_;  // in manifest_, but not stored yet
  std::vector<std::string> stored_;
  bool is_kept_ = false;
  std::int64_t file_bytes_ = 0;
  ManifestWriter manifest_;
  std::string manifest_path_;  // once it is stored
};

}  // namespace highwater::connect::iceberg
