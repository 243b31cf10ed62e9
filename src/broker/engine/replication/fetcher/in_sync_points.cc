#include "broker/engine/replication/fetcher/in_sync_points.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::engine {

namespace {

constexpr std::string_view in_sync_file_name = "highwater-in-sync";
constexpr std::size_t in_sync_file_bytes_max = 256;
constexpr Duration note_interval = Duration::from_seconds(2);
constexpr Duration failed_write_pause = Duration::from_seconds(60);
constexpr std::int64_t stored_age_ms_max = 3'600'000;
constexpr std::int64_t stored_retention_ms_min = 60'000;  // a shorter one hardly outlasts a restart

// Two logs with the same epoch at an offset are equal up to there.
bool reaches(const LogStore& store, const InSyncPoint& point) {
  return point.end <= store.start() ||
         (point.end <= store.end() && store.admission().epochs().epoch_at(point.end - 1) == point.last_epoch);
}

}  // namespace

std::string InSyncPoint::text() const {
  const std::string fields = fmt::format("1 {} {} {} {} {}", end, last_epoch, complete.time.ms,
                                         complete.metadata_offset, complete.retention_ms);
  return fmt::format("{} {}\n", fields, crypto::crc32c(as_bytes(fields)));
}

std::optional<InSyncPoint> InSyncPoint::parse(std::string_view text) {
  std::array<std::int64_t, 6> numbers{};
  std::string_view rest = text;
  for (std::int64_t& number : numbers) {
    const std::size_t space = rest.find(' ');
    if (space == std::string_view::npos) return std::nullopt;
    number = whole_number<std::int64_t>(rest.substr(0, space)).value_or(0);
    rest.remove_prefix(space + 1);
  }
  const InSyncPoint point{numbers[1], static_cast<Epoch>(numbers[2]), {WallTime{numbers[3]}, numbers[4], numbers[5]}};
  if (point.text() != text || point.complete.time.ms < 0) return std::nullopt;
  return point;
}

void InSyncPoints::begin(BrokerEpoch epoch) {
  broker_epoch_ = epoch;
  if (tasks_.has_value()) return;
  tasks_.emplace(reactor_.ready());
  tasks_->spawn(run());
}

io::Task<void> InSyncPoints::run() {
  for (;;) {
    std::erase_if(notes_, [this](const auto& entry) { return host_.hosted().find(entry.first) == nullptr; });
    std::vector<TopicPartition> due;
    for (const TopicPartition& id : host_.hosted().compacted()) {
      const HostedPartition& hosted = *host_.hosted().find(id);
      if (hosted.assignment.replicas.size() > 1 && is_in_sync(hosted) && note(*hosted.partition)) due.push_back(id);
    }
    for (const TopicPartition& id : due) co_await store(id);
    co_await reactor_.sleep_until(reactor_.now() + note_interval);
  }
}

// An ISR from before this process registered says nothing about the files that it found.
bool InSyncPoints::is_in_sync(const HostedPartition& hosted) const {
  if (!hosted.is_online() || hosted.is_suspect()) return false;
  const metadata::BrokerImage* const broker = image_->find_broker(self_);
  const metadata::PartitionImage* const state = image_->find_partition(hosted.partition->identity().id);
  return broker != nullptr && broker->epoch == broker_epoch_ && !broker->fenced && state != nullptr &&
         state->replicas.size() > 1 && std::ranges::find(state->isr, self_) != state->isr.end();
}

bool InSyncPoints::note(const Partition& partition) {
  const LogStore& log = partition.store();
  Notes& notes = notes_[partition.identity().id];
  const auto promote = [&] {
    if (notes.pending.has_value() && notes.pending->end <= partition.high_watermark())
      notes.newest = std::exchange(notes.pending, std::nullopt);
  };
  if (notes.pending.has_value() && !reaches(log, *notes.pending)) notes.pending.reset();
  promote();
  // The image may be old: this node may be cut off.
  const WallTime time{std::min(image_->timestamp_ms(), reactor_.wall_now().ms)};
  const std::int64_t retention_ms = log.settings().delete_retention_ms;
  if (!notes.pending.has_value())
    notes.pending =
        InSyncPoint{log.end(), partition.fetch_position().last_epoch, {time, image_->offset(), retention_ms}};
  promote();

  if (!notes.newest.has_value() || retention_ms < stored_retention_ms_min || reactor_.now() < notes.next_write)
    return false;
  if (!notes.stored.has_value() || !reaches(log, *notes.stored)) return true;
  const Completeness& stored = notes.stored->complete;
  const Completeness& newest = notes.newest->complete;
  return stored.retention_ms != newest.retention_ms ||
         newest.time.ms - stored.time.ms >= std::min(retention_ms / 8, stored_age_ms_max);
}

io::Task<void> InSyncPoints::store(TopicPartition id) {
  HostedPartition* const hosted = host_.hosted().find(id);
  Notes& notes = notes_.at(id);
  const std::optional<InSyncPoint> point = notes.newest;
  if (hosted == nullptr || !hosted->is_online() || !point.has_value()) co_return;
  // The folder must not be renamed meanwhile. stop() destroys this frame while it waits.
  const auto release = [](io::WaitGroup* users) { users->end(); };
  hosted->users.begin();
  const std::unique_ptr<io::WaitGroup, decltype(release)> use(&hosted->users, release);
  std::string path = join_path(hosted->partition->identity().path, in_sync_file_name);
  Slice text = Slice::copy_of(as_bytes(point->text()));
  const auto written = co_await reactor_.files().replace_file(std::move(path), std::move(text));
  if (written.has_value()) {
    notes.stored = point;
  } else {
    notes.next_write = reactor_.now() + failed_write_pause;
  }
}

io::Task<std::optional<Completeness>> InSyncPoints::find(TopicPartition id) {
  const Partition* partition = host_.find(id);
  if (partition == nullptr) co_return std::nullopt;
  const auto notes = notes_.find(id);
  std::optional<InSyncPoint> point = notes == notes_.end() ? std::nullopt : notes->second.newest;
  if (!point.has_value() || !reaches(partition->store(), *point)) {
    std::string path = join_path(partition->identity().path, in_sync_file_name);
    const auto text = co_await reactor_.files().read_file(std::move(path), in_sync_file_bytes_max);
    point = text.has_value() ? InSyncPoint::parse(as_text(text->view())) : std::nullopt;
    partition = host_.find(id);
  }
  if (!point.has_value() || partition == nullptr || !reaches(partition->store(), *point)) co_return std::nullopt;
  co_return point->complete;
}

}  // namespace highwater::engine
