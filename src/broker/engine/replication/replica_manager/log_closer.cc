#include "broker/engine/replication/replica_manager/log_closer.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/engine/log/dirs/directory_manifest.h"

namespace highwater::engine {

namespace {

// Limits on concurrent flushes and on a batch of final files, so that large indexes do not pile up in memory.
constexpr std::size_t closers_max = 32;
constexpr std::size_t waiting_files_max = 16'384;
constexpr std::size_t waiting_bytes_max = std::size_t{32} << 20;

ClosedLog closed_log_of(const Partition& partition) {
  const LogStore& store = partition.store();
  const Offset last_segment = store.segment_base_of(store.end());
  return {.last_segment = last_segment,
          .last_segment_bytes = store.segments().bytes_of(last_segment),
          .bytes = store.segments().size_bytes(),
          .stable_end = partition.last_stable_offset() == store.end() ? store.end() : no_offset};
}

}  // namespace

LogCloser::LogCloser(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, LogDirHealth& health,
                     LogDirsProxy& log_dirs)
    : reactor_(reactor),
      logger_(std::move(logger)),
      partitions_(partitions),
      health_(health),
      log_dirs_(log_dirs),
      closed_lines_(health.count()),
      tasks_(reactor.ready()) {}

void LogCloser::note(const HostedPartition& hosted, std::size_t directory, const ClosedLog& log) {
  add_closed_line(closed_lines_[directory], hosted.assignment.topic, hosted.assignment.partition.index, log);
}

void LogCloser::close_all() {
  for (const auto& [id, hosted] : partitions_.all()) {
    if (hosted.state == HostedPartition::State::deferred) {
      note(hosted, hosted.found.log->directory, *hosted.closed);
    } else {
      to_close_.push_back(id);
    }
  }
  closers_ = std::min(closers_max, to_close_.size());
  for (std::size_t left = closers_; left > 0; --left) {
    partitions_.operations().begin();
    tasks_.spawn(close_some());
  }
}

io::Task<void> LogCloser::close_some() {
  while (!to_close_.empty()) {
    const TopicPartition id = to_close_.back();
    to_close_.pop_back();
    co_await close_one(id);
    if (closed_.files.size() >= waiting_files_max || closed_.bytes >= waiting_bytes_max) co_await finish_closed();
  }
  if (--closers_ == 0) co_await finish_closed();
  partitions_.operations().end();
}

io::Task<void> LogCloser::finish_closed() {
  Closed some = std::exchange(closed_, {});
  if (some.files.empty()) co_return;
  auto replaced = co_await reactor_.files().replace_files(std::move(some.files));
  if (replaced.has_value()) co_return;
  for (const std::size_t directory : some.directories) health_.note_unclean(directory);
  logger_.error("Closing {} logs failed: {}; their files are left as after a crash", some.logs,
                io::io_error_text(replaced.error()));
}

io::Task<void> LogCloser::close_one(TopicPartition id) {
  HostedPartition& hosted = partitions_.at(id);
  co_await hosted.users.wait(reactor_);
  for (const FoundLog& duplicate : hosted.found.duplicates) health_.note_unclean(duplicate.directory);
  const std::size_t directory = hosted.partition->identity().directory;
  if (!hosted.partition->online()) {
    // A refused log was never open, so the stop has not failed. The next start must still recover it.
    if (hosted.state == HostedPartition::State::failed && hosted.is_suspect()) {
      LogDirs::LogName name{directory, hosted.assignment.topic, id.index};
      co_await log_dirs_.note_unopened(std::move(name));
    } else {
      health_.note_unclean(directory);
    }
    co_return;
  }
  // The final commit acknowledges what it can; resign() fails the remaining appends.
  std::vector<io::NewFile> last;
  auto done = co_await hosted.partition->close(last);
  hosted.partition->resign();
  if (!done.has_value()) {
    health_.note_unclean(directory);
    logger_.error("Closing {} failed: its files are left as after a crash", hosted.partition->identity().path);
    co_return;
  }
  const bool is_ordinary =
      !hosted.is_suspect() && hosted.partition->integrity.damaged.empty() && !hosted.partition->store().is_tiered();
  if (is_ordinary) note(hosted, directory, closed_log_of(*hosted.partition));
  closed_.logs += 1;
  closed_.directories.insert(directory);
  for (const io::NewFile& file : last) closed_.bytes += file.content.size();
  std::ranges::move(last, std::back_inserter(closed_.files));
}

}  // namespace highwater::engine
