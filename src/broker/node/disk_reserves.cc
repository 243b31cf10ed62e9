#include "broker/node/disk_reserves.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/engine/log/journal/journal_format.h"
#include "common/machines/configs/values.h"

namespace highwater::node {
namespace {

constexpr Duration space_interval = Duration::from_seconds(1);
constexpr Duration low_space_interval = Duration::from_ms(250);
constexpr std::string_view full_disk_remedy =
    "To keep all data, add space, move partitions, or fix the uploads of tiered topics. Otherwise delete a topic, "
    "lower retention or delete records. Lowering retention or deleting records frees space only when a whole segment "
    "can be removed";

std::int64_t signed_bytes(std::uint64_t bytes) {
  return static_cast<std::int64_t>(std::min<std::uint64_t>(bytes, INT64_MAX / 4));
}

double in_mebibytes(std::int64_t bytes) { return static_cast<double>(bytes) / (1 << 20); }

std::string forecast_text(std::optional<Duration> left) {
  if (!left.has_value()) return "is almost full";
  const std::int64_t seconds = std::max<std::int64_t>(left->ms() / 1000, 1);
  const auto in_units = [seconds](std::int64_t unit, std::string_view name) {
    return fmt::format("will be full in about {} {}", seconds / unit, name);
  };
  if (seconds < 120) return in_units(1, "s");
  if (seconds < 7200) return in_units(60, "minutes");
  return seconds < 172'800 ? in_units(3600, "hours") : in_units(86'400, "days");
}

}  // namespace

DiskReserves::Directory::Directory(std::string where, std::int64_t configured)
    : path(std::move(where)), reserve(configured) {}

DiskReserves::DiskReserves(io::Reactor& reactor, const configs::BrokerSettings& settings, VolumeCalls calls, Logger log)
    : reactor_(reactor), settings_(settings), calls_(calls), log_(std::move(log)) {
  tasks_.emplace(reactor.ready());
}

io::Task<void> DiskReserves::start(std::vector<std::string> directories) {
  const configs::ConfigReader config(configs::Scope::broker, settings_.text);
  const std::int64_t configured = config.integer("highwater.disk.reserve.bytes");
  for (const std::string& path : directories) {
    if (configured == 0) {
      (void)co_await reactor_.files().remove(reserve_path(path));
      continue;
    }
    io::IoResult<std::uint64_t> device = 0;
    if (directories.size() > 1) device = co_await calls_.device_of(reactor_.files(), path);
    if (!device) {
      log_.warn("{} has no disk reserve: {}", path, io::io_error_text(device.error()));
      continue;
    }
    Volume& volume = volumes_[*device];
    Directory& directory = volume.emplace_back(path, configured);
    if (volume.size() > 1) directory.budget.share_disk_with(volume.front().budget);
    co_await measure(directory);
  }
  for (auto& [device, volume] : volumes_) tasks_->spawn(run(volume));
}

engine::DiskBudget* DiskReserves::budget_of(const std::string& directory) {
  for (auto& [device, volume] : volumes_)
    for (Directory& one : volume)
      if (one.path == directory) return &one.budget;
  return nullptr;
}

std::vector<ReserveSample> DiskReserves::samples() const {
  std::vector<ReserveSample> all;
  for (const auto& [device, volume] : volumes_)
    for (const Directory& one : volume)
      if (one.is_measured)
        all.push_back({one.path, one.reserve.usable_bytes(), one.reserve.file_bytes(), one.reserve.time_until_full()});
  return all;
}

io::Task<void> DiskReserves::run(Volume& volume) {
  for (Duration interval = low_space_interval;;) {
    co_await reactor_.next_tick(interval);
    interval = may_grow_ ? space_interval : low_space_interval;
    for (Directory& directory : volume) {
      co_await measure(directory);
      if (!directory.is_measured) continue;
      const bool is_resized = co_await resize(directory);
      if (is_resized) co_await measure(directory);
      directory.budget.end_growth();
      if (directory.reserve.is_low()) interval = low_space_interval;
    }
  }
}

io::Task<void> DiskReserves::measure(Directory& directory) {
  if (reactor_.now() >= directory.next_journal_check) co_await measure_journal(directory);
  const auto file_bytes = co_await size_of_file(reactor_.files(), reserve_path(directory.path));
  bool is_gone = false;
  if (file_bytes.has_value() && *file_bytes == 0) {
    // The empty mount point of an unmounted disk lies on another file system, which must not get the file.
    const auto identity = co_await reactor_.files().open(directory.path + "/meta.properties", io::OpenMode::read);
    is_gone = !identity && identity.error() == io::IoError::not_found;
  }
  const std::int64_t estimate = directory.budget.free_bytes();
  const auto space = co_await reactor_.files().space(directory.path);
  // Without a measurement, the estimate could only fall. Some file systems report no size.
  directory.is_measured = !is_gone && space && space->total_bytes != 0;
  if (!directory.is_measured) {
    directory.budget.set_floors({});
    directory.budget.stop_reclaiming();
    directory.budget.set_shortage(0);
    co_return;
  }
  const replica::DiskReserve::Sample sample{
      .time = reactor_.now(),
      .total_bytes = signed_bytes(space->total_bytes),
      .free_bytes = signed_bytes(space->usable_bytes),
      .file_bytes = file_bytes ? signed_bytes(*file_bytes) : directory.reserve.file_bytes(),
      .journal_bytes = signed_bytes(directory.journal_bytes),
      .was_refusing = directory.budget.refuses_producers()};
  const replica::DiskReserve::Report what = directory.reserve.update(sample);
  directory.budget.set_floors(directory.reserve.floors());
  directory.budget.correct_free_bytes(sample.free_bytes, estimate);
  directory.budget.set_shortage(directory.reserve.shortage_bytes());
  if (directory.reserve.is_reclaiming()) {
    directory.budget.start_reclaiming();
  } else {
    directory.budget.stop_reclaiming();
  }
  report(directory, what);
}

// A journal never shrinks while the node runs, so a file that cannot be opened just now changes nothing.
io::Task<void> DiskReserves::measure_journal(Directory& directory) {
  directory.next_journal_check = reactor_.now() + space_interval;
  const std::string folder = fmt::format("{}/{}", directory.path, engine::journal_directory_name);
  const auto entries = co_await reactor_.files().list(folder);
  if (!entries) co_return;
  std::uint64_t bytes = 0;
  for (const io::DirectoryEntry& entry : *entries) {
    if (!entry.name.ends_with(".journal")) continue;
    std::string path = folder + "/" + entry.name;
    const auto size = co_await size_of_file(reactor_.files(), std::move(path));
    bytes += size.value_or(0);
  }
  directory.journal_bytes = std::max(directory.journal_bytes, bytes);
}

// Returns whether the free space may have changed.
io::Task<bool> DiskReserves::resize(Directory& directory) {
  const std::int64_t held = directory.reserve.file_bytes();
  const std::int64_t wanted = directory.reserve.wanted_file_bytes();
  const bool may_be_sparse = held > 0 && !directory.is_allocated && !directory.reserve.is_full();
  io::IoStatus done;
  if (wanted < held) {
    done = co_await shrink_reserve(reactor_.files(), directory.path, static_cast<std::uint64_t>(wanted));
    if (done && directory.reserve.is_full())
      log_.warn("Released {:.1f} MiB of the disk reserve file {}, which now holds {:.1f} MiB",
                in_mebibytes(held - wanted), reserve_path(directory.path), in_mebibytes(wanted));
  } else if (may_grow_ && (wanted > held || may_be_sparse)) {
    directory.budget.begin_growth(wanted - held);
    done = co_await grow_reserve(reactor_, calls_, directory.path, static_cast<std::uint64_t>(wanted));
    directory.is_allocated = done.has_value();
  } else {
    co_return false;
  }
  if (!done && !directory.has_failed && done.error() != io::IoError::too_many_files)
    log_.warn(
        "{} cannot be resized to {} bytes: {}. Until it is resized, this disk reserve may not protect the node if "
        "another program fills the disk",
        reserve_path(directory.path), wanted, io::io_error_text(done.error()));
  directory.has_failed = !done;
  co_return true;
}

void DiskReserves::report(const Directory& directory, replica::DiskReserve::Report what) const {
  using Report = replica::DiskReserve::Report;
  const replica::DiskReserve& reserve = directory.reserve;
  const bool holds_logs =
      settings_.is_broker && std::ranges::find(settings_.log_dirs, directory.path) != settings_.log_dirs.end();
  switch (what) {
    case Report::none:
      break;
    case Report::filling:
      log_.warn("The disk of {} {}: {:.1f} MiB are left above its reserve. {}", directory.path,
                forecast_text(reserve.time_until_full()), in_mebibytes(reserve.usable_bytes()),
                holds_logs ? full_disk_remedy : "Free some space");
      break;
    case Report::full:
      if (holds_logs) {
        log_.error("The disk of {} is full. Producers are refused until more than {:.1f} MiB are free. {}",
                   directory.path, in_mebibytes(reserve.floors().producers), full_disk_remedy);
        log_.info(
            "While the disk is full, deletions in {} ignore file.delete.delay.ms and log.retention.check.interval.ms",
            directory.path);
      } else {
        log_.error(
            "The disk of {} is full, and the metadata log is using the disk space that the node reserved for "
            "emergencies. Free some space",
            directory.path);
      }
      break;
    case Report::writable:
      log_.info("The disk of {} is no longer full: {:.1f} MiB are left above its reserve", directory.path,
                in_mebibytes(reserve.usable_bytes()));
      break;
  }
}

}  // namespace highwater::node
