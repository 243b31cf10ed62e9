#include "connect/connectors/iceberg/sink/append.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/secrets.h"
#include "connect/api/clocks.h"
#include "connect/api/config.h"
#include "connect/connectors/iceberg/sink/history.h"

namespace highwater::connect::iceberg {
namespace {

constexpr std::size_t max_merged_manifests = 1000;  // in one commit

// The names of a summary's entries, as in Java's SnapshotSummary.
struct Total {
  const char* name;
  std::string_view removal;
};
constexpr Total totals[] = {{"data-files", "deleted-"},       {"records", "deleted-"},
                            {"files-size", "removed-"},       {"delete-files", "removed-"},
                            {"position-deletes", "removed-"}, {"equality-deletes", "removed-"}};

void count_files(std::map<std::string, std::int64_t>& counts, FileContent content, std::int64_t files,
                 std::int64_t rows, std::int64_t bytes) {
  const auto add = [&](const char* name, std::int64_t more) {
    counts[name] = std::min(counts[name], INT64_MAX - more) + more;
  };
  add("files-size", bytes);
  add(content == FileContent::data ? "data-files" : "delete-files", files);
  add(content == FileContent::data               ? "records"
      : content == FileContent::position_deletes ? "position-deletes"
                                                 : "equality-deletes",
      rows);
}

Json snapshot_json(const TableMetadata& base, const Snapshot& snapshot) {
  // Catalogs refuse a snapshot that is older than the last change, and clocks differ.
  Json json = Json::object({{"snapshot-id", snapshot.id},
                            {"sequence-number", snapshot.sequence_number},
                            {"timestamp-ms", std::max<std::int64_t>(wall_clock_ms(), base.last_updated_ms)},
                            {"manifest-list", snapshot.manifest_list},
                            {"summary", json_object(snapshot.summary)},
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

Append::Append(CatalogTable& table, std::string branch, Files rows, std::optional<Deletes> deletes)
    : table_(table), branch_(std::move(branch)), rows_{.added = std::move(rows)}, choices_(std::move(deletes)) {
  if (choices_) deletes_ = Part{.added = choices_->keys};
}

// The obsolete delete files or, without a sequence number, all files. They stay in a manifest as deleted entries, from
// which the expiry of snapshots learns of them. `only` names the manifests concerned.
TaskResult<> Append::remove_files(Draft& draft, std::optional<std::int64_t> min_data_sequence_number,
                                  const std::set<std::string>* only) {
  for (ManifestFile& manifest : std::exchange(draft.kept, {})) {
    if ((only != nullptr && !only->contains(manifest.path)) ||
        (min_data_sequence_number &&
         (manifest.content == 0 || manifest.min_sequence_number > *min_data_sequence_number ||
          draft.written.size() >= max_merged_manifests))) {
      draft.kept.push_back(std::move(manifest));
      continue;
    }
    HW_ASSIGN(const std::string content, table_.read_file(manifest.path));
    auto removal = remove_entries(manifest, content, draft.snapshot.id, min_data_sequence_number);
    if (!removal) return fatal(fmt::format("Cannot read {}: {}", manifest.path, removal.error().text));
    if (removal->removed.empty() || (removal->content.empty() && removal->remaining > 0)) {
      draft.kept.push_back(std::move(manifest));
      continue;
    }
    for (const ManifestEntry& entry : removal->removed)
      count_files(draft.removed, entry.content, 1, entry.rows, entry.bytes);
    if (removal->content.empty()) continue;
    const std::string suffix = deletes_->added.files->manifest_suffix();
    removal->manifest.path = fmt::format("{}/{}{}", layout().metadata_path, unique_name(),
                                         manifest.path.ends_with(suffix) ? suffix : "-m0.avro");
    attempted_.push_back(removal->manifest.path);
    HW_TRY(table_.write_file(removal->manifest.path, removal->content));
    draft.written.push_back(std::move(removal->manifest));
  }
  return {};
}

// Only those of this sink: other writers merge their own.
TaskResult<> Append::merge_small_manifests(Part& part, const std::vector<ManifestFile>& manifests) {
  const auto is_merged = [&](const ManifestFile& manifest) { return part.merge->sources.contains(manifest.path); };
  if (part.merge && std::ranges::count_if(manifests, is_merged) == std::ssize(part.merge->sources)) return {};
  if (part.merge) abandoned_.push_back(std::exchange(part.merge, std::nullopt)->result.path);

  const FileLayout& own = part.added.files->layout();
  std::vector<const ManifestFile*> small;
  const std::string suffix = part.added.files->manifest_suffix();
  for (const ManifestFile& manifest : manifests)
    if (manifest.path.ends_with(suffix) && manifest.length < own.manifest_bytes / 2) small.push_back(&manifest);
  if (small.size() < 2 || std::ssize(small) + 1 < own.merge_count) return {};
  ManifestWriter writer = own.new_manifest();
  Merge merge;
  for (const ManifestFile* manifest : small) {
    HW_ASSIGN(const std::string content, table_.read_file(manifest->path));
    if (const auto added = writer.add_existing(*manifest, content); !added)
      return fatal(fmt::format("Cannot merge {}: {}. Rewrite the table's manifests, or set {}=false", manifest->path,
                               added.error().text, "iceberg.tables.write-props.commit.manifest-merge.enabled"));
    merge.sources.insert(manifest->path);
    if (merge.sources.size() == max_merged_manifests || std::cmp_greater(writer.bytes(), own.manifest_bytes)) break;
  }
  merge.result = writer.finish();
  merge.result.path = fmt::format("{}/{}{}", own.metadata_path, unique_name(), suffix);
  HW_TRY(table_.write_file(merge.result.path, writer.content()));
  part.merge = std::move(merge);
  return {};
}

TaskResult<> Append::add_files(Draft& draft, Part& part, const TableMetadata& base) {
  const auto& [files, manifest] = part.added;
  // After an upgrade, a manifest of the earlier format could not keep the row ids.
  HW_TRY(merge_small_manifests(part, files->layout().format == base.format ? draft.kept : std::vector<ManifestFile>()));
  if (part.merge) {
    std::erase_if(draft.kept, [&](const ManifestFile& kept) { return part.merge->sources.contains(kept.path); });
    draft.written.push_back(part.merge->result);
  }
  if (manifest.added_files == 0) return {};
  draft.written.push_back(manifest);
  count_files(draft.added, manifest.content == 0 ? FileContent::data : FileContent::equality_deletes,
              manifest.added_files, manifest.added_rows, files->file_bytes());
  return {};
}

void Append::summarize(Draft& draft, const Snapshot* parent) {
  Properties& summary = draft.snapshot.summary;
  for (const auto& [name, removal] : totals) {
    const std::int64_t added = draft.added[name], removed = draft.removed[name];
    if (added > 0) summary[fmt::format("added-{}", name)] = std::to_string(added);
    if (removed > 0) summary[fmt::format("{}{}", removal, name)] = std::to_string(removed);
    const std::string total = fmt::format("total-{}", name);
    const auto before = parent != nullptr ? whole_number<std::int64_t>(trimmed_value(parent->summary, total)) : 0;
    if (before && *before <= INT64_MAX - added && *before + added >= removed)
      summary[total] = std::to_string(*before + added - removed);
  }
  const std::int64_t deletes = draft.added["delete-files"];
  if (deletes > 0) summary["added-equality-delete-files"] = std::to_string(deletes);
  const bool removes = deletes > 0 || draft.removed["data-files"] > 0 || draft.removed["delete-files"] > 0;
  summary["operation"] = !removes ? "append" : draft.added["data-files"] > 0 ? "overwrite" : "delete";
}

void Append::note_content(const TableMetadata& base, const Snapshot& snapshot,
                          const std::vector<ManifestFile>& manifests) {
  content_ = {.rows = positive_property(snapshot.summary, "total-records", 0),
              .added_rows = rows_.added.manifest.added_rows};
  for (const char* key : {"total-equality-deletes", "total-position-deletes"})
    content_.rows -= std::min(content_.rows, positive_property(snapshot.summary, key, 0));
  if (!deletes_) return;
  const std::string suffix = deletes_->added.files->manifest_suffix();
  for (const ManifestFile& manifest : manifests)
    if (manifest.content != 0 && manifest.live_files() > 0 && manifest.path.ends_with(suffix) &&
        base.is_unpartitioned(static_cast<std::int32_t>(manifest.spec_id)))
      content_.deletes_sequence = std::max(content_.deletes_sequence, manifest.min_sequence_number);
  content_.data_files = positive_property(snapshot.summary, "total-data-files", 0);
}

// As in the specification's "First Row ID Assignment". After an upgrade, the earlier manifests get theirs too.
TaskResult<> Append::assign_row_ids(std::vector<ManifestFile>& manifests, std::int64_t first) {
  std::int64_t next = first;
  for (ManifestFile& manifest : manifests) {
    if (manifest.content != 0 || manifest.first_row_id) continue;
    manifest.first_row_id = next;
    if (__builtin_add_overflow(next, manifest.added_rows, &next) ||
        __builtin_add_overflow(next, manifest.existing_rows, &next))
      return fatal(fmt::format("The row counts of {} are out of range", manifest.path));
  }
  assigned_row_ids_ = next - first;
  return {};
}

TaskResult<Snapshot> Append::prepare(const TableMetadata& base, std::int64_t snapshot_id) {
  for (std::string& path : std::exchange(attempted_, {})) abandoned_.push_back(std::move(path));
  const Snapshot* parent = base.head(branch_);
  Draft draft{.snapshot = {.id = snapshot_id,
                           .parent_id = parent != nullptr ? std::optional(parent->id) : std::nullopt,
                           .sequence_number = base.last_sequence_number + 1}};
  Snapshot& snapshot = draft.snapshot;
  if (parent != nullptr) {
    HW_ASSIGN(draft.kept, read_manifests(table_, *parent));
  }
  std::erase_if(draft.kept, [](const ManifestFile& manifest) { return manifest.live_files() == 0; });
  if (deletes_) {
    if (const Replaced& replaced = choices_->replaced; replaced.snapshot && replaced.snapshot == snapshot.parent_id)
      HW_TRY(remove_files(draft, std::nullopt, &replaced.manifests));
    const std::int64_t oldest_data = min_data_sequence_number(draft.kept);
    const bool is_searched = snapshot.parent_id && snapshot.parent_id == choices_->searched_snapshot;
    deletes_->added = is_searched ? choices_->stored_keys : choices_->keys;
    HW_TRY(remove_files(draft, choices_->truncates ? std::nullopt : std::optional(oldest_data)));
    has_deletes_ = !choices_->truncates && oldest_data != INT64_MAX;
    if (has_deletes_) HW_TRY(add_files(draft, *deletes_, base));
  }
  HW_TRY(add_files(draft, rows_, base));
  summarize(draft, parent);

  std::vector<ManifestFile> manifests(draft.written.rbegin(), draft.written.rend());
  for (ManifestFile& manifest : manifests) {
    manifest.added_snapshot_id = snapshot.id;
    manifest.sequence_number = snapshot.sequence_number;
    manifest.min_sequence_number = std::min(manifest.min_sequence_number, snapshot.sequence_number);
  }
  manifests.insert(manifests.end(), draft.kept.begin(), draft.kept.end());
  note_content(base, snapshot, manifests);
  delete_files_ = 0;
  for (const ManifestFile& manifest : manifests) delete_files_ += manifest.content != 0 ? manifest.live_files() : 0;
  if (base.format >= 3) {
    snapshot.first_row_id = base.next_row_id;
    HW_TRY(assign_row_ids(manifests, base.next_row_id));
  }
  snapshot.manifest_list = fmt::format("{}/snap-{}-1-{}.avro", layout().metadata_path, snapshot.id, unique_name());
  attempted_.push_back(snapshot.manifest_list);
  HW_TRY(table_.write_file(snapshot.manifest_list, write_manifest_list(snapshot, manifests)));
  return std::move(snapshot);
}

TaskResult<CommitOutcome> Append::send(const TableMetadata& base, const Snapshot& snapshot,
                                       const Properties& properties) {
  Json added = snapshot_json(base, snapshot);
  if (snapshot.first_row_id) {
    added.add("first-row-id", *snapshot.first_row_id);
    added.add("added-rows", assigned_row_ids_);
  }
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
  Json updates = Json::array({Json::object({{"action", "add-snapshot"}, {"snapshot", added}}), move,
                              Json::object({{"action", "set-properties"}, {"updates", json_object(properties)}})});
  rows_.added.files->keep();
  if (has_deletes_) deletes_->added.files->keep();
  was_sent_ = true;
  auto outcome = table_.commit(std::move(requirements), std::move(updates));
  is_in_doubt_ = is_in_doubt_ || !outcome;
  // Not after a refusal: a proxy may have repeated a request that had succeeded.
  if (!is_in_doubt_ && outcome->kind == CommitOutcome::Kind::committed)
    for (const std::string& path : abandoned_) table_.remove_file(path);
  return outcome;
}

}  // namespace highwater::connect::iceberg
