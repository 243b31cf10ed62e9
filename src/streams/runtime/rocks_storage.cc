#include "streams/runtime/rocks_storage.h"

#include <rocksdb/cache.h>
#include <rocksdb/compaction_filter.h>
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <map>
#include <mutex>
#include <ranges>
#include <system_error>
#include <utility>

#include "common/foundation/base/reader_share.h"
#include "common/foundation/base/try.h"

namespace highwater::streams {
namespace {

constexpr std::string_view identity_key = "identity";

bool has_words_of(const std::string& text, const std::string& part) {
  const std::string padded = " " + text + " ";
  return std::ranges::all_of(std::views::split(part, ' '), [&](const auto& word) {
    return padded.contains(" " + std::string(word.begin(), word.end()) + " ");
  });
}

// Lets Bloom filters answer whether a key has any slot.
class KeyWithoutSlot final : public rocksdb::SliceTransform {
 public:
  const char* Name() const override { return "highwater.KeyWithoutSlot"; }
  bool InDomain(const rocksdb::Slice& key) const override { return key.size() > slot_bytes; }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override { return {key.data(), key.size() - slot_bytes}; }
};

class ExpiryFilter final : public rocksdb::CompactionFilter {
 public:
  const char* Name() const override { return "highwater.ExpiryFilter"; }
  bool Filter(int, const rocksdb::Slice& key, const rocksdb::Slice&, std::string*, bool*) const override {
    const std::lock_guard lock(mutex_);
    for (const auto& [prefix, time] : limits_)
      if (key.size() > slot_bytes && key.starts_with(prefix)) return trailing_slot(key.ToStringView()).time < time;
    return false;
  }
  void expire(std::string_view prefix, std::int64_t time) {
    const std::lock_guard lock(mutex_);
    limits_[std::string(prefix)] = time;
  }

 private:
  mutable std::mutex mutex_;
  std::map<std::string, std::int64_t> limits_;
};

rocksdb::Options database_options(const BlockCache& cache, std::int64_t compaction_interval_ms) {
  // Indexes and filters are partitioned and cached like data, so that memory does not grow with the state.
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = cache;
  table.cache_index_and_filter_blocks = true;
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.checksum = rocksdb::kXXH3;
  rocksdb::Options options;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  options.prefix_extractor = std::make_shared<KeyWithoutSlot>();
  options.compression = rocksdb::kLZ4Compression;
  options.compaction_style = rocksdb::kCompactionStyleUniversal;
  options.level0_file_num_compaction_trigger = 6;
  options.periodic_compaction_seconds = static_cast<std::uint64_t>(compaction_interval_ms / 1000);
  options.ttl = 0;  // its default would limit that to 30 days
  options.arena_block_size = 64 << 10;
  options.allow_concurrent_memtable_write = false;
  options.max_write_buffer_number = 3;
  options.max_file_opening_threads = 1;
  options.allow_fallocate = false;
  options.max_manifest_file_size = 64 << 10;  // every checkpoint adds to it, in each task
  options.info_log_level = rocksdb::WARN_LEVEL;
  options.keep_log_file_num = 2;
  options.stats_dump_period_sec = options.stats_persist_period_sec = 0;
  return options;
}

constinit std::atomic<rlim_t> open_databases = 0;  // in the process

struct CloseDatabase {
  void operator()(rocksdb::DB* database) const {
    std::default_delete<rocksdb::DB>()(database);
    --open_databases;
  }
};

bool has_too_many_databases() {
  constexpr rlim_t descriptors_each = 16;  // about half of them are left for connections
  constexpr rlim_t few = 16;               // closing them would free little
  rlimit descriptors{};
  if (service_gauge().limit() == 0 || open_databases <= few || getrlimit(RLIMIT_NOFILE, &descriptors) != 0)
    return false;
  return is_spare_memory_used() || open_databases > descriptors.rlim_cur / descriptors_each;
}

class RocksStorage final : public DiskStorage {
 public:
  RocksStorage(std::string directory, std::string identity, BlockCache cache, std::int64_t compaction_interval_ms)
      : directory_(std::move(directory)),
        identity_(std::move(identity)),
        cache_(std::move(cache)),
        compaction_interval_ms_(compaction_interval_ms) {}
  ~RocksStorage() override {
    if (is_invalid_) (void)wipe();  // if that fails, the next owner finds the same fault
  }

  Result<void> open_existing() {
    std::error_code error;
    if (!std::filesystem::exists(directory_ + "/CURRENT", error)) return wipe();
    exists_ = true;
    std::string identity;
    const Result<bool> found = get(identity_key, identity);
    if (!found && !is_invalid_) return std::unexpected(found.error());
    if (identity == identity_) return {};
    if (identity.empty() || !has_words_of(identity_, identity)) return wipe();
    stage(identity_key, identity_);  // stores were added, and begin empty
    return {};
  }

  Result<bool> get(std::string_view key, std::string& value) override {
    if (!exists_ || misses_database()) return false;
    HW_TRY(open_database());
    was_read_ = true;
    const rocksdb::Status status = database_->Get(read_options(), key, &value);
    if (status.ok() || status.IsNotFound() || misses(status)) return status.ok();
    return std::unexpected(check(status).error());
  }

  Result<void> scan(std::string_view from, std::string_view to, const Visit& visit) override {
    if (!exists_ || misses_database()) return {};
    HW_TRY(open_database());
    was_read_ = true;
    const bool is_one_key = from.size() == to.size() && from.size() > slot_bytes &&
                            to.starts_with(from.substr(0, from.size() - slot_bytes));
    // Iterators are expensive to create. A nested scan finds none to reuse.
    std::unique_ptr<Scanner>& idle = avoids_disk_ ? memory_scanner_ : is_one_key ? key_scanner_ : range_scanner_;
    std::unique_ptr<Scanner> scanner = idle ? std::exchange(idle, nullptr) : std::make_unique<Scanner>();
    scanner->bound = scanner->end.assign(to).append(1, '\0');
    if (!scanner->iterator) {
      rocksdb::ReadOptions options = read_options();
      options.total_order_seek = !is_one_key || avoids_disk_;
      options.iterate_upper_bound = &scanner->bound;
      scanner->iterator.reset(database_->NewIterator(options));
    }
    rocksdb::Iterator& entry = *scanner->iterator;
    entry.Seek(from);
    while (entry.Valid() && visit(entry.key().ToStringView(), entry.value().ToStringView())) entry.Next();
    if (misses(entry.status())) return {};  // an iterator may keep that status
    idle = std::move(scanner);
    return check(entry.status());
  }

  Result<void> scan_back(std::string_view from, std::string_view to, const Visit& visit) override {
    if (!exists_ || misses_database()) return {};
    HW_TRY(open_database());
    was_read_ = true;
    const rocksdb::Slice bound(from);
    rocksdb::ReadOptions options = read_options();
    options.total_order_seek = true;
    options.iterate_lower_bound = &bound;
    const std::unique_ptr<rocksdb::Iterator> entry(database_->NewIterator(options));
    entry->SeekForPrev(to);
    while (entry->Valid() && visit(entry->key().ToStringView(), entry->value().ToStringView())) entry->Prev();
    return misses(entry->status()) ? Result<void>() : check(entry->status());
  }

  void stage(std::string_view key, NullableBytes value) override {
    if (staged_.ok()) staged_ = value ? batch_.Put(key, *value) : batch_.Delete(key);
  }

  void stage_removal(std::string_view from, std::string_view end) override {
    if (staged_.ok()) staged_ = batch_.DeleteRange(from, end);
  }

  Result<void> write() override {
    HW_TRY(open_database());
    if (!std::exchange(exists_, true)) stage(identity_key, identity_);
    drop_scanners();
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    rocksdb::WriteBatch batch = std::exchange(batch_, rocksdb::WriteBatch());
    return check(staged_.ok() ? database_->Write(options, &batch) : staged_);
  }

  Result<void> flush() override {
    if (!database_) return {};
    drop_scanners();
    // A crash returns to the last flushed checkpoint, so compaction may drop only what had expired there.
    const Result<void> flushed = check(database_->Flush({}));
    if (flushed)
      for (const auto& [prefix, time] : unflushed_limits_) expiry_.expire(prefix, time);
    return flushed;
  }

  void close_if_unused() override {
    if (std::exchange(was_read_, false)) return;
    drop_scanners();
    database_.reset();
  }

  void close_if_crowded() override {
    if (service_gauge().has_reached(MemoryPressure::throttle) && cache_->GetUsage() > cache_->GetCapacity() / 4)
      cache_->EraseUnRefEntries();
    if (!database_ || !has_too_many_databases()) return;
    drop_scanners();
    database_.reset();
  }

  bool is_open() const override { return database_ != nullptr; }
  void avoid_disk() override { avoids_disk_ = true; }
  bool allow_disk() override {
    avoids_disk_ = false;
    return !std::exchange(has_missed_, false);
  }
  void expire(std::string_view prefix, std::int64_t time) override { unflushed_limits_[std::string(prefix)] = time; }
  void invalidate() override { is_invalid_ = true; }
  bool is_invalid() const override { return is_invalid_; }

 private:
  struct Scanner {
    std::string end;
    rocksdb::Slice bound;
    std::unique_ptr<rocksdb::Iterator> iterator;
  };

  rocksdb::ReadOptions read_options() const {
    rocksdb::ReadOptions options;
    if (avoids_disk_) options.read_tier = rocksdb::kBlockCacheTier;
    return options;
  }
  bool misses_database() { return avoids_disk_ && !database_ && (has_missed_ = true); }
  bool misses(const rocksdb::Status& status) { return avoids_disk_ && status.IsIncomplete() && (has_missed_ = true); }
  Result<void> check(const rocksdb::Status& status) {
    if (status.ok()) return {};
    if (status.IsCorruption() || status.IsPathNotFound()) is_invalid_ = true;
    return failure(Error::Kind::damaged, "RocksDB in " + directory_ + ": " + status.ToString());
  }
  Result<void> open_database() {
    if (database_) return {};
    rocksdb::Options options = database_options(cache_, compaction_interval_ms_);
    options.compaction_filter = &expiry_;
    // A directory that was deleted meanwhile must not pass for empty state.
    options.create_if_missing = !exists_;
    rocksdb::DB* opened = nullptr;
    const rocksdb::Status status = rocksdb::DB::Open(options, directory_, &opened);
    database_.reset(opened);
    if (database_) ++open_databases;
    if (exists_ && status.IsInvalidArgument()) is_invalid_ = true;
    return check(status);
  }
  void drop_scanners() {
    key_scanner_.reset();
    range_scanner_.reset();
    memory_scanner_.reset();
  }
  Result<void> wipe() {
    drop_scanners();
    database_.reset();
    is_invalid_ = exists_ = false;
    std::error_code error;
    std::filesystem::remove_all(directory_, error);
    if (error) return failure(Error::Kind::config, "Cannot delete " + directory_ + ": " + error.message());
    return {};
  }

  std::string directory_;
  std::string identity_;
  BlockCache cache_;
  std::int64_t compaction_interval_ms_;
  ExpiryFilter expiry_;
  std::map<std::string, std::int64_t> unflushed_limits_;
  std::unique_ptr<rocksdb::DB, CloseDatabase> database_;
  std::unique_ptr<Scanner> key_scanner_;
  std::unique_ptr<Scanner> range_scanner_;
  std::unique_ptr<Scanner> memory_scanner_;  // for avoid_disk()
  rocksdb::WriteBatch batch_;
  rocksdb::Status staged_;
  bool exists_ = false;  // on disk, whether open or not
  bool was_read_ = false;
  bool avoids_disk_ = false;
  bool has_missed_ = false;
  bool is_invalid_ = false;
};

}  // namespace

BlockCache create_block_cache(std::size_t bytes) { return rocksdb::NewLRUCache(bytes); }

Result<std::unique_ptr<DiskStorage>> DiskStorage::open(std::string directory, std::string identity,
                                                       const BlockCache& cache, std::int64_t compaction_interval_ms) {
  auto storage =
      std::make_unique<RocksStorage>(std::move(directory), std::move(identity), cache, compaction_interval_ms);
  if (const Result<void> opened = storage->open_existing(); !opened) return std::unexpected(opened.error());
  return storage;
}

}  // namespace highwater::streams
