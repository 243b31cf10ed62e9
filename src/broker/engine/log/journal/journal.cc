#include "broker/engine/log/journal/journal.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/engine/log/journal/journal_link.h"
#include "common/foundation/base/planted.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/io/huge_slice.h"

namespace highwater::engine {

namespace {

constexpr std::uint64_t largest_block_bytes = std::uint64_t{2} << 20;
// A file grows by zeros ahead of small blocks, so that most syncs have no metadata to write. For large blocks, the
// zeros would cost more than that saves. The acknowledgements of one block wait for each step.
constexpr std::uint64_t growth_bytes_max = std::uint64_t{256} << 10;
constexpr std::uint64_t large_block_bytes = std::uint64_t{128} << 10;
// A file that is too small for the rate grows by one step for so many bytes of blocks, so zeros add a sixteenth.
constexpr std::uint64_t growth_interval_bytes = 16 * growth_bytes_max;
constexpr Duration age_min = Duration::from_ms(100);

io::Future<JournalOutcome> at_once(JournalOutcome outcome) { return io::Future<JournalOutcome>::ready(outcome); }

// One small buffer is repeated, because a large one would cost page faults.
void append_zeros(std::vector<Slice>& slices, std::uint64_t bytes) {
  if (bytes == 0) return;
  Slice zeros = io::aligned_slice(std::min(bytes, growth_bytes_max / 8));
  std::ranges::fill(zeros.writable(), 0);
  for (; bytes > 0; bytes -= slices.back().size())
    slices.push_back(zeros.part(0, std::min<std::size_t>(bytes, zeros.size())));
}

}  // namespace

JournalCounters& JournalCounters::operator+=(const JournalCounters& other) {
  blocks += other.blocks;
  entries += other.entries;
  bytes += other.bytes;
  overflows += other.overflows;
  messages += other.messages;
  encoded_bytes += other.encoded_bytes;
  return *this;
}

JournaledLog::JournaledLog(Journal& journal, const TopicPartition& partition, std::function<void()> request_sync)
    : journal_(journal), partition_(partition), request_sync_(std::move(request_sync)) {}

JournaledLog::~JournaledLog() { is_forwarded() ? journal_.link_->forget(*this) : journal_.forget(*this); }

void JournaledLog::note_synced() { is_forwarded() ? journal_.link_->note_synced(*this) : journal_.note_synced(*this); }

void JournaledLog::note_request_synced() {
  is_forwarded() ? journal_.link_->note_request_synced(*this) : journal_.note_request_synced(*this);
}

bool JournaledLog::has_entries() const {
  return is_forwarded() ? journal_.link_->has_entries(*this) : journal_.is_live(generation_);
}

// Runs on the log's core, so the core that writes a shared journal only copies.
io::Future<JournalOutcome> JournaledLog::append(JournalEntry entry, std::vector<Slice> batches) {
  entry.partition = partition_;
  for (const Slice& piece : batches) {
    entry.length += static_cast<std::uint32_t>(piece.size());
    entry.crc = crypto::crc32c(piece.view(), entry.crc);
  }
  journal_.counters_.encoded_bytes += entry.length;
  return journal_.submit(*this, encode_journal_entry(entry), std::move(batches));
}

void JournaledLog::note_fenced() {
  if (is_forwarded()) return journal_.link_->note_fenced(*this);
  if (is_unsynced() || has_request_)
    journal_.fail("a log with entries in the journal was fenced (closed to writes after an error)");
}

io::Future<JournalOutcome> JournaledLog::release() {
  if (!has_entries() || HW_PLANTED("journal_release_skipped")) return at_once(JournalOutcome::durable);
  return journal_.submit(*this, encode_journal_entry({.partition = partition_}), {});
}

Journal::Journal(io::Reactor& reactor, Logger logger, std::string log_directory, JournalOptions options)
    : reactor_(reactor),
      logger_(std::move(logger)),
      log_directory_(std::move(log_directory)),
      options_(std::move(options)),
      number_(options_.group != nullptr ? options_.group->number_of(options_.core) : 0),
      tasks_(reactor.ready()) {
  options_.age_max = std::max(options_.age_max, age_min);
  if (options_.group != nullptr) link_ = std::make_unique<JournalLink>(*this, options_.group, options_.core);
}

Journal::~Journal() = default;

io::Task<void> Journal::stop() { return link_ != nullptr ? link_->stop() : close(); }

io::Task<void> Journal::close() {
  fail("the broker has stopped");
  co_await writing_.wait(reactor_);
  for (File& file : files_) file.handle.reset();
  end_file_.reset();
}

bool Journal::is_live(std::uint64_t generation) const {
  return std::ranges::any_of(files_,
                             [&](const File& file) { return file.is_used && file.header.generation == generation; });
}

// Of a block's own table and batches. With the previous block's table, it then fits into an empty file.
std::uint64_t Journal::block_bytes_max() const {
  return std::min(largest_block_bytes, (capacity_ - journal_header_bytes - journal_block_header_bytes) / 2);
}

io::Future<JournalOutcome> Journal::submit(JournaledLog& log, const EncodedJournalEntry& entry,
                                           std::vector<Slice> batches) {
  if (link_ != nullptr && link_->forwards()) return link_->submit(log, entry, std::move(batches));
  if (state_ == State::failed) return at_once(JournalOutcome::failed);
  const bool lacks_space = reactor_.now() < no_space_until_;
  if (state_ == State::absent) {
    begin_creation();
    return at_once(JournalOutcome::unavailable);
  }
  auto [promise, future] = reactor_.make_future<JournalOutcome>();
  log.has_request_ = true;
  Request request{&log, entry, std::move(batches), std::move(promise)};
  const bool fits = entry.length <= journal_append_bytes_max && journal_entry_bytes + entry.length <= block_bytes_max();
  if (is_full_ || lacks_space || !fits) {
    refuse(std::move(request));
  } else {
    pending_.push_back(std::move(request));
  }
  wake();
  return std::move(future);
}

// An append is then made durable by its segment. A release is unnecessary once the log's entries are recycled.
void Journal::refuse(Request request) {
  if (!request.entry.is_release()) {
    ++counters_.overflows;
    finish(request, JournalOutcome::unavailable);
  } else if (request.log->has_entries()) {
    awaiting_recycling_.push_back(std::move(request));
    request_syncs();
  } else {
    finish(request, JournalOutcome::durable);
  }
}

void Journal::refuse_pending() {
  for (Request& request : std::exchange(pending_, {})) refuse(std::move(request));
  request_syncs();
}

void Journal::finish(Request& request, JournalOutcome outcome) {
  if (request.log != nullptr) request.log->has_request_ = false;
  request.promise.complete(outcome);
}

// A failure empties the queues.
void Journal::forget(JournaledLog& log) {
  log.note_fenced();
  note_synced(log);
  if (!log.has_request_) return;
  for (Request& request : in_flight_)
    if (request.log == &log) request.log = nullptr;
}

void Journal::fail(std::string reason) {
  if (state_ == State::failed) return;
  state_ = State::failed;
  failure_ = std::move(reason);
  if (link_ != nullptr) link_->note_failed();
  for (Request& request : std::exchange(pending_, {})) finish(request, JournalOutcome::failed);
  for (Request& request : std::exchange(awaiting_recycling_, {})) finish(request, JournalOutcome::failed);
}

void Journal::wake() {
  if (!is_working_ && state_ == State::ready) reactor_.request_turn_end(*this);
}

// Logs append from their own hooks, so the block is begun behind all the hooks that are requested now.
void Journal::at_turn_end() {
  if (is_working_ || state_ != State::ready) return;
  is_deferred_ = !is_deferred_;
  if (is_deferred_) return reactor_.request_turn_end(*this);
  if (may_recycle() || wants_switch() || !pending_.empty()) tasks_.spawn(work());
}

io::Task<void> Journal::work() {
  is_working_ = true;
  writing_.begin();
  if (wants_switch()) switch_files();
  if (may_recycle()) {
    co_await recycle();
  } else if (!pending_.empty()) {
    co_await write_block();
    if (is_growth_due()) co_await grow();
  }
  is_working_ = false;
  writing_.end();
  wake();
}

// How many of the pending requests the next block takes, and its size.
std::size_t Journal::count_next_block(std::uint64_t& bytes) const {
  std::size_t count = 0;
  bytes = 0;
  for (const Request& request : pending_) {
    const std::uint64_t more = journal_entry_bytes + request.entry.length;
    if (bytes + more > block_bytes_max()) break;
    bytes += more;
    ++count;
  }
  bytes = journal_pages(bytes + journal_block_header_bytes + (previous_entries_.size() * journal_entry_bytes));
  return count;
}

io::Task<void> Journal::write_block() {
  std::uint64_t bytes = 0;
  const auto count = static_cast<std::ptrdiff_t>(count_next_block(bytes));
  if (current().end + bytes > wanted_bytes() && !older().is_used) switch_files();
  is_full_ = current().end + bytes > capacity_;
  if (is_full_ || reactor_.now() < no_space_until_) {
    refuse_pending();
    co_return;
  }
  File& file = current();
  note_used(file);
  in_flight_.assign(std::make_move_iterator(pending_.begin()), std::make_move_iterator(pending_.begin() + count));
  pending_.erase(pending_.begin(), pending_.begin() + count);
  // Before the write: a replay may find even a block whose write has failed.
  for (const Request& request : in_flight_)
    if (!request.entry.is_release()) note_entry(*request.log);

  std::vector<Slice> slices(1, assemble_block(bytes));
  std::uint64_t allocated = file.allocated;
  if (file.end + bytes > allocated) {
    const std::uint64_t growth = bytes < large_block_bytes ? std::min(file.end + bytes, growth_bytes_max) : 0;
    // Zeros beyond the wanted size would keep the files from changing roles there.
    const std::uint64_t limit = file.end + bytes <= wanted_bytes() ? wanted_bytes() : capacity_;
    allocated = std::min(limit, file.end + bytes + growth);
    append_zeros(slices, allocated - file.end - bytes);
  }
  const io::IoStatus done = co_await file.handle->write_durably(file.end, std::move(slices));

  if (done.has_value()) {
    file.end += bytes;
    file.allocated = allocated;
    ++counters_.blocks;
    counters_.entries += entries_.size();
    counters_.bytes += bytes;
    previous_entries_.swap(entries_);
    // Before any acknowledgement, so that the file names all acknowledged blocks after the process is killed.
    const JournalEnd end{file.header, sequence_++};
    co_await write_end(end);
  } else {
    note_write_error(done.error());
  }
  for (Request& request : in_flight_) {
    if (request.log == nullptr) continue;
    if (done.has_value()) {
      if (request.entry.is_release()) request.log->generation_ = 0;
      finish(request, JournalOutcome::durable);
    } else if (state_ == State::failed) {
      finish(request, JournalOutcome::failed);
    } else {
      refuse(std::move(request));
    }
  }
  in_flight_.clear();
  request_syncs();
}

// From in_flight_. A direct write needs aligned memory, so the batches are copied. The buffer stays as large as the
// largest block has made it, which is at most two huge pages.
Slice Journal::assemble_block(std::size_t bytes) {
  if (buffer_.size() < bytes)
    buffer_ =
        bytes < large_block_bytes ? io::aligned_slice(std::max(bytes, 2 * buffer_.size())) : io::huge_slice(bytes);
  const MutableBytes to = buffer_.writable().first(bytes);
  entries_.clear();
  for (const Request& request : in_flight_) entries_.push_back(request.entry.bytes);
  const JournalBlockId id{current().header.salt, sequence_, current().first_sequence, previous_first_sequence_};
  const std::size_t tables_end = encode_journal_block(id, current().allocated, entries_, previous_entries_, to);
  auto at = to.begin() + static_cast<std::ptrdiff_t>(tables_end);
  for (Request& request : in_flight_)
    for (const Slice& piece : std::exchange(request.batches, {})) at = std::ranges::copy(piece.view(), at).out;
  std::fill(at, to.end(), 0);
  return buffer_.part(0, bytes);
}

void Journal::note_write_error(io::IoError error) {
  if (error == io::IoError::no_space) {
    no_space_until_ = reactor_.now() + no_space_pause;
  } else {
    fail(fmt::format("writing the journal in {} failed: {}", log_directory_, io::io_error_text(error)));
  }
}

// Only between blocks, so a saturated disk gets no zeros. A file below its wanted size still grows with its blocks.
bool Journal::is_growth_due() {
  const File& file = current();
  return state_ == State::ready && pending_.empty() && file.end >= grows_at_ && file.allocated == wanted_bytes() &&
         file.allocated < capacity_;
}

io::Task<void> Journal::grow() {
  File& file = current();
  const std::uint64_t bytes = std::min(growth_bytes_max, capacity_ - file.allocated);
  std::vector<Slice> zeros;
  append_zeros(zeros, bytes);
  grows_at_ = UINT64_MAX;
  const io::IoStatus done = co_await file.handle->write_durably(file.allocated, std::move(zeros));
  if (done.has_value()) {
    file.allocated += bytes;
    grows_at_ = file.end + growth_interval_bytes;
  } else if (done.error() != io::IoError::no_space) {  // the allocated space stays usable
    note_write_error(done.error());
  }
}

}  // namespace highwater::engine
