#include "broker/engine/replication/replica_manager/set_aside.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/files/file_names.h"

namespace highwater::engine {

namespace {

constexpr std::string_view unfinished_ending = ".tmp";
constexpr std::size_t chunk_bytes = std::size_t{1} << 20;
constexpr std::uint64_t reserve_bytes_max = std::uint64_t{5} << 30;
constexpr std::uint64_t deleted_bytes_max = std::uint64_t{1} << 30;
// The fetcher's other partitions wait meanwhile.
constexpr Duration wait_max = Duration::from_ms(100);
constexpr Duration poll_interval = Duration::from_ms(5);
constexpr Duration retry_delay = Duration::from_seconds(10);
constexpr Duration sweep_interval = Duration::from_seconds(600);

std::string root_of(const Partition& partition) {
  const std::string& path = partition.identity().path;
  return path.substr(0, path.rfind('/'));
}

std::string file_name(const Partition::Identity& identity, Offset from, WallTime now) {
  return set_aside_file_name(identity.topic, identity.id.index, from, now.ms);
}

// Nothing for any other file.
std::optional<WallTime> time_in_name(std::string_view name) {
  if (name.ends_with(unfinished_ending)) name.remove_suffix(unfinished_ending.size());
  if (!name.ends_with(set_aside_ending) || !parse_offset_file_name(name).has_value()) return std::nullopt;
  name.remove_suffix(set_aside_ending.size());
  name.remove_prefix(name.rfind('.') + 1);
  WallTime time;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), time.ms);
  return error == std::errc() && end == name.data() + name.size() ? std::optional(time) : std::nullopt;
}

// Of the segments that lie wholly at or above `from`.
std::uint64_t least_bytes_from(const LogStore& store, Offset from) {
  std::uint64_t bytes = 0;
  for (Offset end = store.end(); end > from;) {
    end = store.segment_base_of(end - 1);
    if (end >= from) bytes += store.segments().bytes_of(end);
  }
  return bytes;
}

// What a file that has `written` bytes may grow by.
std::uint64_t room_for(SetAside::Reason reason, bool may_fail, const io::DiskSpace& space, std::uint64_t written) {
  const bool is_deleted = reason == SetAside::Reason::deleted;
  const std::uint64_t reserve = may_fail ? space.total_bytes / 2 : std::min(space.total_bytes / 20, reserve_bytes_max);
  const std::uint64_t room = space.usable_bytes - std::min(space.usable_bytes, reserve);
  return is_deleted ? std::min(room, deleted_bytes_max - std::min(written, deleted_bytes_max)) : room;
}

bool is_optional(SetAside::Reason reason, const HostedPartition& hosted) {
  const NodeId self = hosted.partition->identity().self;
  const auto others = std::ranges::count_if(hosted.assignment.in_sync, [self](NodeId node) { return node != self; });
  return reason == SetAside::Reason::deleted || (reason == SetAside::Reason::outdated && others >= 2);
}

auto io_failure(std::string_view what, io::IoError error) {
  return failure(fmt::format("{} failed: {}", what, io::io_error_text(error)));
}

}  // namespace

SetAside::SetAside(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, Options options)
    : reactor_(reactor),
      logger_(std::move(logger)),
      partitions_(partitions),
      options_(std::move(options)),
      tasks_(reactor.ready()) {
  if (options_.retention > Duration{}) tasks_.spawn(sweep());
}

bool SetAside::is_needed(const Partition& partition, Offset from) const {
  return options_.retention > Duration{} && partition.online() && !partition.leads() && from >= 0 &&
         std::max(from, partition.store().local_start()) < partition.high_watermark();
}

io::Task<bool> SetAside::secure(TopicPartition id, Epoch leader_epoch, Offset from, Reason reason) {
  const HostedPartition* const hosted = partitions_.find(id);
  if (hosted == nullptr || !hosted->is_online() || hosted->partition->leader_epoch() != leader_epoch) co_return false;
  const Partition& partition = *hosted->partition;
  from = std::max(from, partition.store().local_start());
  if (take_if_done(id, from)) co_return true;
  if (const auto known = copies_.find(id); known != copies_.end()) {
    const Copy& copy = known->second;
    if (copy.state == Copy::State::pending) co_return false;
    if (copy.state == Copy::State::failed && reactor_.now() < copy.finished + retry_delay) co_return false;
  }
  copies_[id] = {from, partition.store().end(), leader_epoch, reason};
  copies_[id].is_optional = is_optional(reason, *hosted);
  queue_.push_back(id);
  if (queue_.size() == 1) tasks_.spawn(work());
  for (const Instant limit = reactor_.now() + wait_max; reactor_.now() < limit;) {
    co_await reactor_.sleep_until(reactor_.now() + poll_interval);
    const auto copy = copies_.find(id);
    if (copy == copies_.end() || copy->second.state != Copy::State::pending) break;
  }
  const auto copy = copies_.find(id);
  co_return copy != copies_.end() && copy->second.leader_epoch == leader_epoch&& take_if_done(id, from);
}

bool SetAside::is_current(const TopicPartition& id, const Copy& copy) const {
  const auto serving = partitions_.serving(id);
  if (!serving.has_value() || !(*serving)->is_online()) return false;
  const Partition& partition = *(*serving)->partition;
  return copy.end == partition.store().end() && copy.leader_epoch == partition.leader_epoch();
}

bool SetAside::take_if_done(const TopicPartition& id, Offset from) {
  const auto known = copies_.find(id);
  if (known == copies_.end() || known->second.state != Copy::State::done) return false;
  const Copy copy = known->second;
  copies_.erase(known);
  return copy.from <= from && is_current(id, copy);
}

io::Task<void> SetAside::work() {
  for (; !queue_.empty(); queue_.pop_front()) {
    const TopicPartition id = queue_.front();
    if (!is_current(id, copies_.at(id))) {
      copies_.erase(id);
      continue;
    }
    HostedPartition& hosted = partitions_.at(id);
    hosted.users.begin();
    co_await run(hosted, copies_.at(id));
    hosted.users.end();
  }
}

io::Task<void> SetAside::run(HostedPartition& hosted, Copy& copy) {
  const Partition& partition = *hosted.partition;
  const std::string path =
      join_path(root_of(partition), file_name(partition.identity(), copy.from, reactor_.wall_now()));
  const std::string records = fmt::format("offsets {} to {} of {}-{}", copy.from, copy.end - 1,
                                          partition.identity().topic, partition.identity().id.index);
  const auto written = co_await write_file(hosted, copy, path);
  copy.finished = reactor_.now();
  copy.state = Copy::State::done;
  if (copy.reason == Reason::deleted) {
    logger_.warn("The leader has deleted {}. This replica's copies of these records are {}", records,
                 written ? fmt::format("set aside in {}", path) : "not set aside: " + written.error().text);
    co_return;
  }
  if (copy.reason == Reason::mirrored) {
    if (!written) copy.state = Copy::State::failed;
    logger_.warn(
        "A mirror is replacing {}. {}", records,
        written ? fmt::format("They are set aside in {} for {} ms", path, options_.retention.ms())
                : "The mirror waits until these records can be saved to a set-aside file: " + written.error().text);
    co_return;
  }
  const bool may_drop = copy.is_optional || partition.store().settings().unclean_leader_election;
  if (copy.reason == Reason::outdated && (written || may_drop)) {
    logger_.warn(
        "This follower replaces {} with the leader's compacted log. The replaced records may include keys whose "
        "tombstones this follower missed, and are {}",
        records, written ? fmt::format("set aside in {}", path) : "not set aside: " + written.error().text);
    co_return;
  }
  ++(written ? counters_.truncations : counters_.failures);
  if (written) {
    logger_.error(
        "The leader lacks {}, although they were committed (this replica's high watermark is {}). This replica "
        "truncates them after saving them to a file. They are set aside in {} for {} ms; `highwater produce TOPIC "
        "--segment FILE` writes "
        "them to the topic again",
        records, partition.high_watermark(), path, options_.retention.ms());
  } else if (may_drop) {
    logger_.error(
        "The leader lacks {}, and they cannot be set aside: {}. They are dropped, as "
        "unclean.leader.election.enable allows",
        records, written.error().text);
  } else {
    copy.state = Copy::State::failed;
    logger_.error(
        "The leader {} {}, and they cannot be set aside: {}. This replica keeps them and stays out of sync. Free "
        "space in {}, or set unclean.leader.election.enable for the topic to drop them",
        copy.reason == Reason::outdated ? "must replace" : "lacks", records, written.error().text, root_of(partition));
  }
}

io::Task<Result<std::uint64_t>> SetAside::write_file(HostedPartition& hosted, Copy copy, std::string path) {
  io::FileSystem& files = reactor_.files();
  const std::string unfinished = path + std::string(unfinished_ending);
  auto file = co_await files.open(unfinished, io::OpenMode::create_truncate);
  if (!file) co_return io_failure("creating " + unfinished, file.error());
  auto written = co_await write_batches(hosted, copy, **file);
  io::IoStatus status;
  if (written) status = co_await (*file)->sync(io::SyncKind::data_and_metadata);
  file->reset();
  if (written && status) status = co_await files.rename(unfinished, path);
  if (written && status) status = co_await files.sync_directory(root_of(*hosted.partition));
  if (written && status) co_return written;
  (void)co_await files.remove(unfinished);
  if (!written) co_return written;
  co_return io_failure("syncing " + path, status.error());
}

io::Task<Result<std::uint64_t>> SetAside::write_batches(HostedPartition& hosted, Copy copy, io::File& file) {
  LogStore& store = hosted.partition->store();
  const std::string root = root_of(*hosted.partition);
  const std::uint64_t expected = least_bytes_from(store, std::max(copy.from, store.local_start()));
  std::uint64_t written = 0;
  for (Offset next = copy.from; next < copy.end;) {
    const auto space = co_await reactor_.files().space(root);
    if (!space) co_return io_failure("measuring " + root, space.error());
    if (!hosted.is_online() || partitions_.is_stopping()) co_return failure("the log is being closed");
    ReadLimits limits;
    limits.from = std::max(next, store.local_start());  // retention goes on meanwhile
    limits.upper = copy.end;
    limits.max_bytes = chunk_bytes;
    limits.first = ReadLimits::FirstBatch::whole;
    auto read = co_await store.read(limits);
    if (!read) co_return failure(fmt::format("offset {} cannot be read", limits.from));
    if (read->bytes == 0) break;
    if (read->next_offset <= limits.from) co_return failure(fmt::format("offset {} is damaged", limits.from));
    const std::uint64_t needed = std::max<std::uint64_t>(read->bytes, expected - std::min(expected, written));
    // No deletion of records frees this file, so it must not keep producers refused.
    DiskBudget* const budget = store.disk().budget;
    const bool takes_reserve = budget != nullptr && !budget->has_room_for(needed);
    if (takes_reserve || needed > room_for(copy.reason, copy.is_optional, *space, written))
      co_return failure(
          fmt::format("{} bytes or more exceed the space available for set-aside files (copies of records that are "
                      "saved before truncation)",
                      written + needed));
    if (budget != nullptr) budget->charge(read->bytes);
    const auto status = co_await file.write(written, std::move(read->slices));
    if (!status) co_return io_failure("writing to " + root, status.error());
    written += read->bytes;
    next = read->next_offset;
  }
  co_return written;
}

io::Task<void> SetAside::sweep() {
  for (;;) {
    co_await reactor_.sleep_until(reactor_.now() + sweep_interval);
    std::erase_if(copies_, [this](const auto& entry) {
      return entry.second.state != Copy::State::pending && partitions_.find(entry.first) == nullptr;
    });
    for (const std::string& root : options_.swept_directories) {
      const auto entries = co_await reactor_.files().list(root);
      if (!entries) continue;
      for (const io::DirectoryEntry& entry : *entries) {
        const auto time = entry.is_directory ? std::nullopt : time_in_name(entry.name);
        if (!time.has_value() || time->ms > reactor_.expiry_now().ms - options_.retention.ms()) continue;
        const std::string path = join_path(root, entry.name);
        const auto removed = co_await reactor_.files().remove(path);
        if (removed) logger_.info("Removed {}, which is older than highwater.set.aside.retention.ms", path);
      }
    }
  }
}

}  // namespace highwater::engine
