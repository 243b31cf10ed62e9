#include "broker/engine/log/dirs/folder_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"

namespace highwater::engine {

namespace {

constexpr std::size_t topic_file_bytes_max = 4096;
// Waiting for the file thread costs more than a read.
constexpr std::size_t topic_reads_at_once = 256;
constexpr std::size_t sizes_per_call = 64;
constexpr std::size_t size_calls_at_once = 256;  // enough for several file threads to share them

std::string unknown_topic_text(const std::string& path, std::string_view problem) {
  return fmt::format(
      "{}: {}; only this file identifies the log's topic, and nothing was changed. To repair the file, write two lines "
      "to it, `version: 0` and `topic_id: <id>` with the id that kafka-topics --describe shows, and restart the broker",
      path, problem);
}

io::Future<io::IoResult<Slice>> read_topic_file(io::FileSystem& files, const FoundLog& log) {
  return files.read_file(join_path(log.path, partition_metadata_name), topic_file_bytes_max);
}

io::Task<io::IoStatus> note_topic_id(io::FileSystem& files, FoundLog& log, io::IoResult<Slice> text) {
  const std::string path = join_path(log.path, partition_metadata_name);
  if (!text.has_value() && text.error() == io::IoError::not_found) {
    auto listed = co_await files.list(log.path);
    if (!listed.has_value()) co_return std::unexpected(listed.error());
    log.is_incomplete = segment_bases(*listed).empty();
    if (!log.is_incomplete && log.listed_id.has_value()) log.damage = unknown_topic_text(path, "it is missing");
    co_return io::IoStatus{};
  }
  const bool is_too_long = !text.has_value() && text.error() == io::IoError::other;
  if (!text.has_value() && !is_too_long) co_return std::unexpected(text.error());
  const Result<Uuid> id =
      is_too_long ? failure(fmt::format("it is longer than {} bytes, or is not a file", topic_file_bytes_max))
                  : parse_partition_metadata(as_text(text->view()));
  if (!id.has_value()) {
    log.damage = unknown_topic_text(path, id.error().text);
  } else if (log.listed_id.has_value() && *id != *log.listed_id && is_same_topic(*id, *log.listed_id)) {
    log.damage = unknown_topic_text(path, "its topic id is damaged");
  } else {
    log.topic_id = *id;
  }
  co_return io::IoStatus{};
}

struct SizeCall {
  std::vector<std::pair<FoundLog*, const ClosedLog*>> logs;
  io::Future<std::vector<std::optional<std::uint64_t>>> sizes;
};

// Takes logs from the front of `rest`.
SizeCall ask_for_sizes(io::FileSystem& files, const ClosedLogs& closed, std::span<FoundLog>& rest) {
  std::vector<std::pair<FoundLog*, const ClosedLog*>> logs;
  std::vector<std::string> paths;
  for (; !rest.empty() && logs.size() < sizes_per_call; rest = rest.subspan(1)) {
    FoundLog& log = rest.front();
    const auto noted = closed.find(log.path.substr(log.path.rfind('/') + 1));
    if (noted == closed.end() || !log.listed_id.has_value()) continue;
    logs.emplace_back(&log, &noted->second);
    paths.push_back(join_path(log.path, offset_file_name(noted->second.last_segment, suffix::log)));
  }
  return {std::move(logs), files.sizes(std::move(paths))};
}

}  // namespace

io::Task<void> match_closed_logs(io::FileSystem& files, const ClosedLogs& closed, std::span<FoundLog> logs) {
  if (closed.empty()) co_return;
  std::deque<SizeCall> calls;
  while (!logs.empty() || !calls.empty()) {
    while (!logs.empty() && calls.size() < size_calls_at_once) calls.push_back(ask_for_sizes(files, closed, logs));
    const auto sizes = co_await std::move(calls.front().sizes);
    for (std::size_t i = 0; i < sizes.size(); ++i) {
      const auto [log, noted] = calls.front().logs[i];
      if (sizes[i] != noted->last_segment_bytes) continue;
      log->closed = *noted;
      log->topic_id = log->listed_id;
    }
    calls.pop_front();
  }
}

io::Task<Result<void>> read_topic_ids(io::FileSystem& files, std::span<FoundLog> logs) {
  std::deque<io::Future<io::IoResult<Slice>>> reads;
  std::size_t begun = 0;
  for (FoundLog& log : logs) {
    if (log.closed.has_value()) continue;
    for (; begun < logs.size() && reads.size() < topic_reads_at_once; ++begun)
      if (!logs[begun].closed.has_value()) reads.push_back(read_topic_file(files, logs[begun]));
    auto text = co_await std::move(reads.front());
    reads.pop_front();
    const auto noted = co_await note_topic_id(files, log, std::move(text));
    if (!noted.has_value())
      co_return failure(
          fmt::format("{}: {}", join_path(log.path, partition_metadata_name), io::io_error_text(noted.error())));
  }
  co_return Result<void>{};
}

io::Task<io::IoStatus> confirm_topic_id(io::FileSystem& files, FoundLog& log) {
  auto text = co_await read_topic_file(files, log);
  log.topic_id.reset();
  const auto noted = co_await note_topic_id(files, log, std::move(text));
  // A folder that has gone since the start is refused like one that was emptied.
  if (!noted.has_value() && noted.error() != io::IoError::not_found) co_return noted;
  log.closed.reset();
  if (log.damage.has_value() || log.topic_id == log.listed_id) co_return io::IoStatus{};
  const std::string path = join_path(log.path, partition_metadata_name);
  if (!log.topic_id.has_value()) {
    log.damage = unknown_topic_text(path, "it is missing");
    co_return io::IoStatus{};
  }
  log.damage = fmt::format("{} has the id {} of another topic; restore the correct partition directory and start again",
                           path, log.topic_id->to_text());
  log.topic_id.reset();
  log.listed_id.reset();
  co_return io::IoStatus{};
}

}  // namespace highwater::engine
