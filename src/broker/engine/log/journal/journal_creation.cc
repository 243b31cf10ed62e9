// Creates the files of a journal. Journal 0 also decides how many journals its log directory gets.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/log/journal/journal.h"
#include "broker/engine/log/journal/journal_group.h"
#include "broker/engine/log/journal/journal_spares.h"

namespace highwater::engine {

namespace {

constexpr std::uint64_t file_bytes_min = std::uint64_t{32} << 10;
constexpr std::uint64_t volume_share = 16;  // the journals take at most this part of a small volume
// A disk is fast if one of a few durable writes takes less than this. On any other disk, two messages between cores
// cost little beside a sync, and the syncs per second are what is scarce.
constexpr Duration fast_write_max = Duration::from_us(250);
// With more cores than journals, most logs send those messages anyway.
constexpr Duration fast_write_max_for_many = Duration::from_us(100);
constexpr int timed_writes_max = 8;
constexpr std::string_view notice_text =
    "This directory holds acknowledged records that the partitions' files may lack. Highwater removes it when it "
    "starts\n"
    "or stops cleanly. Before you start Apache Kafka or copy a partition's folder, run: highwater journal replay\n";

}  // namespace

void Journal::begin_creation() {
  if (state_ == State::absent && !is_working_ && reactor_.now() >= no_space_until_ && !is_stopping_)
    tasks_.spawn(create());
}

io::Task<void> Journal::create() {
  is_working_ = true;
  writing_.begin();
  const auto journals = co_await create_files();
  if (state_ == State::absent && journals.has_value()) {
    state_ = State::ready;
    if (options_.group != nullptr) options_.group->set_journals(*journals);
    logger_.info("Journal {} of {} in {} is written by core {}, and may grow to {} bytes", number_, *journals,
                 log_directory_, options_.core, 2 * capacity_);
  }
  if (!journals.has_value()) {
    no_space_until_ = reactor_.now() + no_space_pause;
    if (!std::exchange(has_warned_, true))
      logger_.warn(
          "The journal in {} cannot be created: {}. Each log syncs its own writes until the journal can be created",
          log_directory_, io::io_error_text(journals.error()));
  }
  is_working_ = false;
  writing_.end();
}

// Returns the number of journals in the log directory.
io::Task<io::IoResult<std::size_t>> Journal::create_files() {
  io::FileSystem& files = reactor_.files();
  const auto space = co_await files.space(log_directory_);
  if (!space.has_value()) co_return std::unexpected(space.error());
  const std::string directory = fmt::format("{}/{}", log_directory_, journal_directory_name);
  auto done = co_await create_end_file();
  if (done.has_value()) done = co_await files.make_directories(directory);
  if (done.has_value()) done = co_await files.sync_directory(log_directory_);
  const std::uint64_t journal_id = reactor_.random().next();
  for (std::size_t number = 0; number < files_.size() && done.has_value(); ++number)
    done = co_await create_file(number, journal_id);
  if (!done.has_value()) co_return std::unexpected(done.error());

  const auto journals = co_await count_journals();
  if (!journals.has_value()) co_return journals;
  if (number_ == 0) co_await remove_spares(files, log_directory_, *journals);
  const std::uint64_t share = std::min(options_.bytes, space->total_bytes / volume_share) / *journals / 2;
  capacity_ = std::max(file_bytes_min, share - (share % journal_page_bytes));
  for (File& file : files_)
    if (done.has_value()) done = co_await take_allocated_space(file);

  std::string notice = fmt::format("{}/{}", directory, journal_notice_name(number_));
  if (done.has_value()) done = co_await files.replace_file(std::move(notice), Slice::copy_of(as_bytes(notice_text)));
  // Last, so that a guard without any file shows that the journal was lost.
  std::string guard = fmt::format("{}/{}", log_directory_, journal_guard_name);
  if (done.has_value()) done = co_await files.make_directories(std::move(guard));
  if (done.has_value()) done = co_await files.sync_directory(log_directory_);
  if (!done.has_value()) co_return std::unexpected(done.error());
  co_return journals;
}

io::Task<io::IoStatus> Journal::create_file(std::size_t number, std::uint64_t journal_id) {
  io::FileSystem& files = reactor_.files();
  File& file = files_[number];
  file.header = {.generation = number + 1, .salt = journal_id + number + 1};
  file.first_sequence = sequence_;
  Slice header = Slice::allocate(journal_header_bytes);
  encode_journal_header(file.header, header.writable());
  const std::string path =
      fmt::format("{}/{}/{}", log_directory_, journal_directory_name, journal_file_name(number_, number));
  auto done = co_await reuse_spare(files, log_directory_, number_, number, header);
  if (!done.has_value()) done = co_await files.replace_file(path, std::move(header));
  if (!done.has_value()) co_return done;
  auto opened = co_await files.open(path, io::OpenMode::read_write);
  if (!opened.has_value()) co_return std::unexpected(opened.error());
  file.handle = std::move(*opened);
  file.handle->begin_direct_writes();  // otherwise the writes go through the page cache
  co_return done;
}

// The timed writes repeat one copy of a header, so the other survives a power cut.
io::Task<io::IoResult<std::size_t>> Journal::count_journals() {
  if (options_.group == nullptr) co_return std::size_t{1};
  if (number_ != 0) co_return options_.group->journals();
  Slice header = io::aligned_slice(journal_header_bytes);
  encode_journal_header(current().header, header.writable());
  const std::size_t cores = options_.group->cores();
  const Duration limit = cores > journals_max ? fast_write_max_for_many : fast_write_max;
  for (int i = 0; i < timed_writes_max; ++i) {
    std::vector<Slice> copy(1, header.part(0, journal_page_bytes));
    const Instant started = reactor_.precise_now();
    const io::IoStatus done = co_await current().handle->write_durably(0, std::move(copy));
    if (!done.has_value()) co_return std::unexpected(done.error());
    if (reactor_.precise_now() - started < limit) co_return std::min(cores, journals_max);
  }
  co_return std::size_t{1};
}

// A spare file may be larger than the journal may now grow.
io::Task<io::IoStatus> Journal::take_allocated_space(File& file) {
  const auto size = co_await file.handle->size();
  if (!size.has_value()) co_return std::unexpected(size.error());
  file.allocated = std::min(capacity_, *size - (*size % journal_page_bytes));
  if (*size > journal_header_bytes) file.handle->drop_cached(0, *size);  // a replay has read it
  if (*size == file.allocated) co_return io::IoStatus{};
  auto done = co_await file.handle->truncate(file.allocated);
  if (done.has_value()) done = co_await file.handle->sync(io::SyncKind::data);
  co_return done;
}

}  // namespace highwater::engine
