#include "services/connectors/iceberg/append.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <utility>

#include "foundation/base/try.h"
#include "foundation/base/whole_number.h"
#include "foundation/crypto/secrets.h"
#include "services/connect/api/config.h"

namespace highwater::connect::iceberg {
namespace {

constexpr std::size_t max_merged_manifests = 1000;  // in one commit

Json snapshot_json(const TableMetadata& base, const Snapshot& snapshot) {
  const auto now = std::chrono::duration_cast<Milliseconds>(std::chrono::system_clock::now().time_since_epoch());
  // Catalogs refuse a snapshot that is older than the last change, and clocks differ.
  Json json = Json::object({{"snapshot-id", snapshot.id},
                            {"sequence-number", snapshot.sequence_number},
                            {"timestamp-ms", std::max<std::int64_t>(now.count(), base.last_updated_ms)},
                            {"manifest-list", snapshot.manifest_list},
                            {"summary", to_json(snapshot.summary)},
                            {"schema-id", base.schema.id}});
  if (snapshot.parent_id) json.add("parent-snapshot-id", *snapshot.parent_id);
  return json;
}

}  // namespace

std::int64_t new_snapshot_id() {
  std::int64_t id = 0;
  std::memcpy(&id, crypto::secure_random(sizeof id).data(), sizeof id);
  return id & INT64_MAX;
}

Append::Append(CatalogTable& table, DataFiles& files, std::string branch, ManifestFile manifest)
    : table_(table), files_(files), branch_(std::move(branch)), manifest_(std::move(manifest)) {}

TaskResult<std::vector<ManifestFile>> Append::manifests_of(const Snapshot& parent) {
  if (parent.manifest_list.empty()) return fatal(fmt::format("The snapshot {} has no manifest list", parent.id));
  HW_ASSIGN(const std::string content, table_.read_file(parent.manifest_list));
  auto manifests = read_manifest_list(content);
  if (!manifests) return fatal(fmt::format("Cannot read {}: {}", parent.manifest_list, manifests.error().text));
  return std::move(*manifests);
}

// Only those of this sink: other writers merge their own.
TaskResult<> Append::merge_small_manifests(const std::vector<ManifestFile>& manifests) {
  const auto is_merged = [this](const ManifestFile& manifest) { return merge_->sources.contains(manifest.path); };
  if (merge_ && std::ranges::count_if(manifests, is_merged) == std::ssize(merge_->sources)) return {};
  if (merge_) abandoned_.push_back(std::exchange(merge_, std::nullopt)->result.path);

  const FileLayout& layout = files_.layout();
  std::vector<const ManifestFile*> small;
  const std::string suffix = files_.manifest_suffix();
  for (const ManifestFile& manifest : manifests)
    if (manifest.path.ends_with(suffix) && manifest.length < layout.manifest_bytes / 2) small.push_back(&manifest);
  if (small.size() < 2 || std::ssize(small) + 1 < layout.merge_count) return {};
  ManifestWriter writer(layout.schema, layout.spec);
  Merge merge;
  for (const ManifestFile* manifest : small) {
    HW_ASSIGN(const std::string content, table_.read_file(manifest->path));
    if (const auto added = writer.add_existing(*manifest, content); !added)
      return fatal(fmt::format("Cannot merge {}: {}. Rewrite the table's manifests, or set {}=false", manifest->path,
                               added.error().text, "iceberg.tables.write-props.commit.manifest-merge.enabled"));
    merge.sources.insert(manifest->path);
    if (merge.sources.size() == max_merged_manifests || std::cmp_greater(writer.bytes(), layout.manifest_bytes)) break;
  }
  merge.result = writer.finish();
  merge.result.path = fmt::format("{}/{}{}", layout.metadata_path, unique_name(), suffix);
  HW_TRY(table_.write_file(merge.result.path, writer.content()));
  merge_ = std::move(merge);
  return {};
}

TaskResult<> Append::write_list(const TableMetadata& base, Snapshot& snapshot) {
  std::vector<ManifestFile> manifests;
  if (const Snapshot* parent = base.head(branch_)) {
    HW_ASSIGN(manifests, manifests_of(*parent));
  }
  HW_TRY(merge_small_manifests(manifests));
  const auto add = [&](ManifestFile manifest) {
    manifest.added_snapshot_id = snapshot.id;
    manifest.sequence_number = snapshot.sequence_number;
    manifest.min_sequence_number = std::min(manifest.min_sequence_number, snapshot.sequence_number);
    manifests.insert(manifests.begin(), std::move(manifest));
  };
  if (merge_) {
    std::erase_if(manifests, [this](const ManifestFile& manifest) { return merge_->sources.contains(manifest.path); });
    add(merge_->result);
  }
  add(manifest_);
  snapshot.manifest_list =
      fmt::format("{}/snap-{}-1-{}.avro", files_.layout().metadata_path, snapshot.id, unique_name());
  return table_.write_file(snapshot.manifest_list, write_manifest_list(snapshot, manifests));
}

void Append::add_totals(Properties& summary, const Snapshot* parent) const {
  const std::pair<std::string, std::int64_t> counts[] = {{"data-files", manifest_.added_files},
                                                         {"records", manifest_.added_rows},
                                                         {"files-size", files_.file_bytes()},
                                                         {"delete-files", 0},
                                                         {"position-deletes", 0},
                                                         {"equality-deletes", 0}};
  for (const auto& [name, added] : counts) {
    if (added > 0) summary["added-" + name] = std::to_string(added);
    const auto before =
        parent != nullptr ? whole_number<std::int64_t>(trimmed_value(parent->summary, "total-" + name)) : 0;
    if (before && *before <= INT64_MAX - added) summary["total-" + name] = std::to_string(*before + added);
  }
}

TaskResult<CommitOutcome> Append::attempt(const TableMetadata& base, std::int64_t snapshot_id, Properties summary,
                                          const Properties& properties) {
  const Snapshot* parent = base.head(branch_);
  Snapshot snapshot{.id = snapshot_id,
                    .parent_id = parent != nullptr ? std::optional(parent->id) : std::nullopt,
                    .sequence_number = base.last_sequence_number + 1,
                    .summary = std::move(summary)};
  snapshot.summary["operation"] = "append";
  add_totals(snapshot.summary, parent);
  HW_TRY(write_list(base, snapshot));

  // The update replaces the whole reference, with its retention settings.
  const auto ref = base.refs.find(branch_);
  Json move = ref != base.refs.end() ? ref->second : Json::object();
  const Json expected = move["snapshot-id"];
  move.set("action", "set-snapshot-ref");
  move.set("ref-name", branch_);
  move.set("type", "branch");
  move.set("snapshot-id", snapshot.id);
  Json requirements =
      Json::array({Json::object({{"type", "assert-table-uuid"}, {"uuid", base.uuid}}),
                   Json::object({{"type", "assert-ref-snapshot-id"}, {"ref", branch_}, {"snapshot-id", expected}})});
  Json updates = Json::array({Json::object({{"action", "add-snapshot"}, {"snapshot", snapshot_json(base, snapshot)}}),
                              move, Json::object({{"action", "set-properties"}, {"updates", to_json(properties)}})});
  files_.keep();
  was_sent_ = true;
  auto outcome = table_.commit(std::move(requirements), std::move(updates));
  is_in_doubt_ = is_in_doubt_ || !outcome;
  if (!outcome || outcome->kind != CommitOutcome::Kind::committed) {
    // Not removed yet: a proxy may have repeated a request that had succeeded.
    abandoned_.push_back(snapshot.manifest_list);
  } else if (!is_in_doubt_) {
    for (const std::string& path : abandoned_) table_.remove_file(path);
  }
  return outcome;
}

}  // namespace highwater::connect::iceberg
