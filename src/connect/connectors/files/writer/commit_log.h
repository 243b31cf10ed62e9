// Publishes the files of one Kafka partition exactly once, whatever decides where files end.
//
// A commit is a numbered JSON file with the next position and the uploads to publish. Creating it is the commit point
// and fails if the number is taken, which stops a task that has lost the partition. The previous commit is removed once
// the uploads are published, so a single commit in the directory is a finished one. Where nothing may be
// removed, a further commit without uploads shows that instead.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "connect/connectors/files/writer/store.h"

namespace highwater::connect::storage {

class CommitLog {
 public:
  CommitLog(Store& store, std::string directory) : store_(&store), directory_(std::move(directory)) {}

  // Finishes an interrupted commit. Returns the position to continue at, if anything was committed.
  TaskResult<std::optional<kafka::Position>> recover();
  const std::string& directory() const { return directory_; }
  // For the uploads of the next commit.
  std::string staging() const { return staging_of(next_number_); }
  // After an error the uploads may be committed, so they must not be discarded.
  TaskResult<> commit(std::span<const Upload> uploads, std::int64_t first_offset, const kafka::Position& next);

 private:
  std::string path_of(std::int64_t number) const;
  std::string staging_of(std::int64_t number) const;
  struct Page {
    std::vector<std::int64_t> numbers;  // sorted
    bool is_last = true;
  };
  TaskResult<Page> list_from(std::int64_t first);
  // The highest numbers. There are at least two if the directory has two.
  TaskResult<std::vector<std::int64_t>> list_numbers();
  TaskResult<> create(std::int64_t number, std::span<const Upload> uploads, const kafka::Position& next);
  TaskResult<> finish(std::span<const Upload> uploads, std::span<const std::int64_t> numbers,
                      const kafka::Position& next);

  Store* store_;
  std::string directory_;
  std::int64_t next_number_ = 1;
  std::int64_t first_listed_ = 0;  // lower numbers are left in the directory
  bool is_empty_ = true;
};

}  // namespace highwater::connect::storage
