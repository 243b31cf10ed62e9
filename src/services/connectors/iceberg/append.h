// The attempts to commit one manifest as a snapshot. Each is conditional on the table's uuid and the branch's head.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/connectors/iceberg/data_files.h"

namespace highwater::connect::iceberg {

std::int64_t new_snapshot_id();

class Append {
 public:
  // `table` and `files` outlive it. `manifest` is the result of files.finish().
  Append(CatalogTable& table, DataFiles& files, std::string branch, ManifestFile manifest);

  // The snapshot gets the sequence number after that of `base`, and `summary` besides the usual entries. `properties`
  // are set in the same commit.
  TaskResult<CommitOutcome> attempt(const TableMetadata& base, std::int64_t snapshot_id, Properties summary,
                                    const Properties& properties);
  bool was_sent() const { return was_sent_; }

 private:
  struct Merge {
    std::set<std::string> sources;
    ManifestFile result;
  };

  TaskResult<std::vector<ManifestFile>> manifests_of(const Snapshot& parent);
  TaskResult<> merge_small_manifests(const std::vector<ManifestFile>& manifests);
  TaskResult<> write_list(const TableMetadata& base, Snapshot& snapshot);
  void add_totals(Properties& summary, const Snapshot* parent) const;

  CatalogTable& table_;
  DataFiles& files_;
  std::string branch_;
  ManifestFile manifest_;
  std::optional<Merge> merge_;  // kept for the next attempt
  bool was_sent_ = false;
  bool is_in_doubt_ = false;            // an attempt got no definite response
  std::vector<std::string> abandoned_;  // files of earlier attempts
};

}  // namespace highwater::connect::iceberg
