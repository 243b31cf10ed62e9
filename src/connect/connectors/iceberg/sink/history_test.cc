// tests/connect/interop/iceberg_changes_test.py shows that Spark leaves such histories.
#include "connect/connectors/iceberg/sink/history.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include "common/foundation/compress/compressor.h"
#include "connect/connectors/iceberg/sink/test_cluster.h"
#include "connect/connectors/iceberg/table/manifest_entries.h"

namespace highwater::connect::iceberg {
namespace {

// The branch main of a partitioned table. Each file has ten rows and its own manifest, and a snapshot's id is its
// sequence number.
class History {
 public:
  History() { metadata_.specs = {{0, Json::object()}, {1, Json::object({{"fields", Json::array({"partition"})}})}}; }

  // Of the connector "c". Each but the first also deletes in all partitions.
  void upsert() {
    if (!live_.empty()) offsets_.content.deletes_sequence = add_file(FileContent::equality_deletes);
    add_file(FileContent::data);
    offsets_.advance({"t", "id"}, 0, {.next = next_id_ * 10}, next_id_);
    offsets_.snapshot_id = next_id_;
    offsets_.content.added_rows = offsets_.content.rows = 10;
    offsets_.content.data_files = count(FileContent::data);
    metadata_.properties[StoredOffsets::property_key("c", "main")] = offsets_.property_text();
    commit({{StoredOffsets::summary_key("c"), offsets_.summary_text()}});
  }

  // Of another writer.
  void append() {
    add_file(FileContent::data);
    commit({{"added-data-files", "1"}});
  }

  // Replaces the data files from this sequence number on by one.
  void compact(std::int64_t first) {
    const auto removed = std::erase_if(
        live_, [&](const ManifestFile& file) { return file.content == 0 && file.sequence_number >= first; });
    add_file(FileContent::data);
    commit({{"added-data-files", "1"}, {"deleted-data-files", std::to_string(removed)}});
  }

  void remove_deletes() {
    for (ManifestFile& manifest : live_) {
      if (manifest.content == 0) continue;
      const Removal removal = remove_entries(manifest, world_.files[manifest.path], next_id_, std::nullopt).value();
      manifest = removal.manifest;
      store(manifest, removal.content);
    }
    commit({{"removed-equality-delete-files", "1"}});
  }

  void roll_back() {
    set_head(metadata_.head("main")->parent_id.value());
    live_ = read_manifests(table_, *metadata_.head("main")).value();
  }

  // All snapshots but the head. `stored` makes the earlier metadata file of its text.
  void expire(const std::function<std::string(const std::string&)>& stored = std::identity()) {
    const std::string path = fmt::format("{}.json", next_id_);
    Json log = Json::array();
    for (const std::string& file : metadata_.earlier_files) log.push(Json::object({{"metadata-file", file}}));
    world_.files[path] = stored(Json::object({{"snapshots", snapshots_}, {"metadata-log", log}}).dump());
    metadata_.earlier_files = {path};
    snapshots_ = Json::array({snapshots_.items().back()});
    std::erase_if(metadata_.snapshots, [&](const auto& entry) { return entry.first != next_id_ - 1; });
  }

  void expire_without_trace() {
    expire([](const std::string&) { return "damaged"; });
  }

  // What the sink does before it writes: why it stops, or the offset at which it goes on.
  std::string verdict() {
    if (const Result<void> intact = check_global_deletes(table_, metadata_, "c", "main").value(); !intact)
      return intact.error().text;
    const char* doubt = "";
    const auto offsets = trace_offsets(table_, metadata_, "c", "main", [&] { doubt = ", unconfirmed"; }).value();
    return offsets ? fmt::format("{}{}", offsets->find({"t", "id"}, 0)->next, doubt) : offsets.error().text;
  }

  bool descends_from(std::int64_t id) const { return iceberg::descends_from(metadata_, *metadata_.head("main"), id); }

  void commit(Properties summary) {
    const Snapshot snapshot{.id = next_id_, .sequence_number = next_id_};
    const std::string list = fmt::format("list{}", next_id_);
    world_.files[list] = write_manifest_list(snapshot, live_);
    std::erase_if(live_, [](const ManifestFile& manifest) { return manifest.live_files() == 0; });
    summary["total-records"] = std::to_string(10 * count(FileContent::data));
    summary["total-equality-deletes"] = std::to_string(10 * count(FileContent::equality_deletes));
    Json& json = snapshots_.push(Json::object({{"snapshot-id", next_id_},
                                               {"sequence-number", next_id_},
                                               {"manifest-list", list},
                                               {"summary", json_object(summary)}}));
    if (const Snapshot* parent = metadata_.head("main")) json.add("parent-snapshot-id", parent->id);
    REQUIRE(metadata_.add_snapshots(Json::object({{"snapshots", snapshots_}})));
    set_head(next_id_++);
  }

 private:
  void set_head(std::int64_t id) { metadata_.refs["main"] = Json::object({{"snapshot-id", id}}); }

  std::int64_t count(FileContent content) const {
    return std::ranges::count(live_, content == FileContent::data ? 0 : 1, &ManifestFile::content);
  }

  void store(ManifestFile& manifest, const std::string& content) {
    manifest.path = fmt::format("manifest{}", world_.files.size());
    manifest.added_snapshot_id = manifest.sequence_number = manifest.min_sequence_number = next_id_;
    world_.files[manifest.path] = content;
  }

  // Returns its sequence number.
  std::int64_t add_file(FileContent content) {
    ManifestWriter writer(sample_table().schema, {.id = content == FileContent::data ? 1 : 0}, 2,
                          std::vector<std::int32_t>(content == FileContent::data ? 0 : 1, 1));
    writer.add({.path = "file", .rows = 10});
    ManifestFile& manifest = live_.emplace_back(writer.finish());
    store(manifest, writer.content());
    return next_id_;
  }

  test_cluster::World world_{.random = Random(1)};
  test_cluster::MemoryTable table_{world_, "t"};
  TableMetadata metadata_;
  Json snapshots_ = Json::array();
  std::vector<ManifestFile> live_;
  StoredOffsets offsets_;
  std::int64_t next_id_ = 1;
};

// The deletes of the snapshot 2 hide the rows of the snapshot 1.
struct TwoUpserts : History {
  TwoUpserts() {
    upsert();
    upsert();
  }
};

std::string gzipped(const std::string& text) {
  return std::string(as_text(compress::compress_all(compress::Codec::gzip, as_bytes(text))));
}

TEST_CASE_FIXTURE(TwoUpserts, "the removal of deletes that a data file needs stops the sink") {
  compact(2);
  remove_deletes();
  CHECK(verdict().contains("Roll the table back to the snapshot 3,"));
  SUBCASE("until that rollback") {
    roll_back();
    CHECK(verdict() == "20");
  }
  SUBCASE("also after a compaction has kept the old rows, and the snapshots have expired") {
    compact(1);
    CHECK(verdict().contains("Roll the table back to the snapshot 3,"));
    expire();
    CHECK(verdict().contains("it has lost delete files"));
  }
  SUBCASE("also if only the head is left") {
    append();
    expire_without_trace();
    CHECK(verdict().contains("it has lost delete files"));
  }
}

TEST_CASE_FIXTURE(TwoUpserts, "deletes that a compaction has applied may go") {
  compact(1);
  remove_deletes();
  CHECK(verdict() == "20");
  append();
  SUBCASE("with earlier metadata") {
    expire();
    CHECK(verdict() == "20");
  }
  SUBCASE("without") {
    expire_without_trace();
    CHECK(verdict() == "20, unconfirmed");
  }
}

TEST_CASE_FIXTURE(TwoUpserts, "the files of the last commit confirm it when no snapshot does") {
  append();
  compact(3);
  expire_without_trace();
  CHECK(verdict() == "20");
}

TEST_CASE_FIXTURE(TwoUpserts, "a rollback is found behind expired snapshots") {
  roll_back();
  append();
  append();
  SUBCASE("in a metadata file that has left the log") {
    expire(gzipped);
    append();
    expire();
    CHECK(verdict() == "10");
  }
  SUBCASE("by the missing deletes, if that file is truncated") {
    expire([](const std::string& text) { return gzipped(text).substr(0, 100); });
    CHECK(verdict().contains("it has lost delete files"));
  }
}

TEST_CASE_FIXTURE(TwoUpserts, "a rollback without any history is found by the missing rows") {
  roll_back();
  commit({});
  commit({});
  expire_without_trace();
  CHECK(verdict().contains("it may have been rolled back"));
}

TEST_CASE_FIXTURE(TwoUpserts, "a snapshot descends from its expired parent, but not through a cherry-pick") {
  roll_back();
  append();
  CHECK((descends_from(1) && !descends_from(2) && descends_from(3)));
  expire();
  CHECK(descends_from(1));
  commit({{"source-snapshot-id", "2"}});
  CHECK_FALSE(descends_from(3));
}

}  // namespace
}  // namespace highwater::connect::iceberg
