// What `topic restore` reads from damaged copies in the simulator. recovery/backup/commands_test.cc has the same seeds
// for the other commands.
#include <memory>

#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/recovery/backup/test_commands.h"
#include "broker/recovery/integrity/damaged_ranges.h"
#include "cli/restore/original_topic.h"
#include "common/io/sim/object_store.h"

namespace highwater::tools::topic_restore {
namespace {

using node::backup::LogKind;
using node::backup::LostOffsets;
using node::backup::SimulatedNode;

template <class T>
io::Task<Result<void>> store_result(io::Task<T> task, T& result) {
  result = co_await std::move(task);
  co_return Result<void>();
}

struct RestoredCopies {
  template <class T>
  T wait(io::Task<T> task) {
    T result;
    REQUIRE(host->wait(store_result(std::move(task), result)).has_value());
    return result;
  }

  void add_backup(const std::string& path) {
    using node::backup::StoredBackup;
    const Backup backup{path, host, std::make_shared<StoredBackup>(StoredBackup::open_manifest(*host, path).value())};
    Findings findings;
    REQUIRE(add_backup_copies(std::vector{&backup}, name, history, findings).size() == 1);
  }

  // Uploads the node's segments, and gives the objects the content of the files in `folder`.
  void add_bucket(const std::string& folder) {
    restore::Copy copy{.name = "the bucket", .known_end = source.log_end};
    for (Epoch epoch = 0; epoch < 4; ++epoch) copy.epochs.assign(epoch, Offset{5} * epoch);
    std::vector<StoredSegment> segments;
    const node::backup::Tree files = source.segments(node::backup::node_log);
    for (auto file = files.begin(); file != files.end(); ++file) {
      const Offset base = source.base_of(file->first);
      const Offset end = std::next(file) == files.end() ? source.log_end : source.base_of(std::next(file)->first);
      engine::SegmentUpload upload;
      upload.segment = {name.topic, name.id, base, Uuid::from_halves(9, segments.size()), ""};
      upload.end_offset = end - 1;
      upload.log_bytes = file->second.size();
      upload.log_content = Slice::copy_of(as_bytes(file->second));
      REQUIRE(wait(storage.upload(upload)).has_value());
      const std::string key = engine::main_path(upload.segment) + ".log";
      REQUIRE(bucket.objects().erase(key) == 1);
      if (auto content = source.disk.content(engine::join_path(folder, engine::offset_file_name(base, ".log")))) {
        content->resize(upload.log_bytes);  // an object of another size is not used at all
        bucket.objects()[key] = Slice::copy_of(as_bytes(*content));
      }
      copy.extents.push_back({base, end});
      segments.push_back({key, base, end, upload.log_bytes,
                          std::make_unique<tiered::BucketContent<RestoredCopies>>(*this, storage, upload.segment)});
      const auto ranges = engine::find_damaged_ranges(*segments.back().content, upload.log_bytes, base, end).value();
      verified.insert(verified.end(), ranges.begin(), ranges.end());
    }
    history.add(std::move(copy), std::move(segments));
  }

  // The first readings make the plan, which is all that a dry run does. The last one is that of the run.
  std::vector<restore::Gap> restore_all() {
    node::backup::Batches passed;
    const auto keep = [&](const records::RawBatch& batch) -> Result<bool> {
      passed[batch.first_field()] = as_text(batch.bytes);
      return true;
    };
    REQUIRE(history.make_plan().has_value());
    for (int left = 4; !history.read(0, keep, [](Interruption) {}).value(); --left) REQUIRE(left > 0);
    passed.clear();
    REQUIRE(history.read(0, keep, [](Interruption) {}).value());
    node::backup::Batches expected = source.written;
    for (const restore::Gap& gap : history.plan().gaps)
      expected.erase(expected.lower_bound(gap.begin), expected.lower_bound(gap.end));
    CHECK(passed == expected);
    return history.plan().gaps;
  }

  SimulatedNode& source;
  std::vector<engine::DamagedRange> verified = {};  // by the scan of `tiered verify --content`
  const tiering::NamedPartition name{"orders", {Uuid::from_halves(7, 7), 0}};
  io::sim::Bucket bucket{source.world};
  std::shared_ptr<io::Host> host = std::make_shared<io::sim::SimHost>(source.machine);
  engine::RemoteStorage storage{host->reactor(), {bucket.factory(), nullptr}, {}, 1};
  PartitionHistory history{source.kind == LogKind::compacted ? Compaction::possible : Compaction::none};
};

TEST_CASE("topic restore names the offsets that accept-loss does, and takes them from a sound copy") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    SimulatedNode source(seed, node::backup::kind_of(seed));
    REQUIRE((source.take("/monday").is_ok && source.take("/tuesday").is_ok));
    const LostOffsets lost = source.damage(node::backup::monday_log);
    for (const bool is_bucket : {false, true}) {
      CAPTURE(is_bucket);
      RestoredCopies copies{source};
      is_bucket ? copies.add_bucket(node::backup::monday_log) : copies.add_backup("/monday");
      const std::vector<restore::Gap> gaps = copies.restore_all();
      REQUIRE(gaps.size() == 1);
      CHECK(gaps[0].begin == lost.first);
      CHECK(gaps[0].end == lost.past);
      REQUIRE(copies.verified.size() == (is_bucket ? 1 : 0));
      if (is_bucket) CHECK((copies.verified[0].first == lost.first && copies.verified[0].past == lost.past));
      is_bucket ? copies.add_backup("/tuesday") : copies.add_bucket(node::backup::node_log);
      CHECK(copies.restore_all().empty());
    }
  }
}

TEST_CASE("topic restore continues behind damage that the node had before the backup") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    SimulatedNode source(seed, node::backup::kind_of(seed));
    auto [path, content] = *source.segments(node::backup::node_log).rbegin();
    const Offset base = source.base_of(path);
    if (base + 1 == source.log_end) continue;  // no batch follows
    const std::size_t at = seed % 2 == 0 ? records::header::length + seed / 2 % 4 : records::header::magic + seed % 11;
    content[at] = static_cast<char>(content[at] ^ (1 << source.random.below(8)));
    source.disk.put(path, content);
    source.take("/monday");
    RestoredCopies copies{source};
    copies.add_backup("/monday");
    CHECK(copies.restore_all() == std::vector{restore::Gap{base, base + 1}});
  }
}

}  // namespace
}  // namespace highwater::tools::topic_restore
