#include "broker/recovery/integrity/direct_reads.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/reading/log_send.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

namespace {

constexpr std::size_t direct_files_max = 32;  // each takes a second descriptor
constexpr Duration unfetched_lifetime = Duration::from_seconds(2);
// A direct read may hold the file's lock against appends, so an active segment must have had none for so long.
constexpr Duration active_quiet_time = Duration::from_ms(20);

}  // namespace

DirectReads::Source* DirectReads::find(const PooledFile& file) const {
  const auto known = sources_.find(&file);
  return known == sources_.end() ? nullptr : known->second.get();
}

void DirectReads::prepare(const LogStore& store, const Segment& segment) {
  const Instant now = reactor_.now();
  if (Source* const source = find(segment.log)) {
    source->prepared_at = now;
    const bool has_grown = source->end != segment.written;
    if (has_grown) source->readable_at = Instant::never();
    if (source->cuts == store.cuts() && !(has_grown && segment.sealed)) return;
    forget(segment.log);
  }
  // During a truncation the bytes change, and during a replacement the path may name another file.
  const bool is_stable = store.ready() && !store.is_replacing() && store.segment_at(segment.base) == &segment;
  if (!is_stable || sources_.size() == direct_files_max) return;
  const auto source = std::make_shared<Source>();
  source->cuts = store.cuts();
  source->end = segment.written;
  source->readable_at = segment.sealed ? now : now + active_quiet_time;
  source->prepared_at = now;
  sources_.emplace(&segment.log, source);
  tasks_.spawn(open(source, segment.log.path()));
  if (!std::exchange(is_expiring_, true)) tasks_.spawn(expire());
}

io::Task<void> DirectReads::open(std::weak_ptr<Source> source, std::string path) {
  auto file = co_await reactor_.files().open(std::move(path), io::OpenMode::read);
  const std::shared_ptr<Source> alive = source.lock();
  if (alive != nullptr && file.has_value() && (*file)->begin_direct_writes()) alive->file = std::move(*file);
}

bool DirectReads::can_read(const PooledFile& file, ByteSpan span) const {
  const Source* const source = find(file);
  return source != nullptr && source->file != nullptr && source->prepared_at >= source->readable_at &&
         span.end <= source->end && span.begin % io::direct_unit == 0 && span.end % io::direct_unit == 0 &&
         held_bytes_ + unsent_bytes_ + span.size() <= share_.direct_bytes();
}

io::Future<io::IoResult<Slice>> DirectReads::read(const PooledFile& file, ByteSpan span) {
  HW_CHECK(can_read(file, span));
  const std::shared_ptr<Source>& source = sources_.at(&file);
  auto [promise, future] = reactor_.make_future<io::IoResult<Slice>>();
  held_bytes_ += span.size();
  tasks_.spawn(keep(source, span, source->file->read(span.begin, span.size()), std::move(promise)));
  return std::move(future);
}

io::Task<void> DirectReads::keep(std::weak_ptr<Source> source, ByteSpan span, io::Future<io::IoResult<Slice>> reading,
                                 io::Promise<io::IoResult<Slice>> done) {
  auto bytes = co_await std::move(reading);
  const std::shared_ptr<Source> alive = source.lock();
  const bool is_whole = bytes.has_value() && bytes->size() == span.size();
  const bool is_kept =
      alive != nullptr && is_whole && alive->pieces.emplace(span.end, Piece{span, *bytes, reactor_.now()}).second;
  if (!is_kept) held_bytes_ -= span.size();
  if (alive != nullptr && !is_whole) alive->file.reset();
  done.complete(std::move(bytes));
}

bool DirectReads::holds(const PooledFile& file, std::uint64_t position) const {
  const Source* const source = find(file);
  if (source == nullptr) return false;
  const auto piece = source->pieces.upper_bound(position);
  return piece != source->pieces.end() && piece->second.span.begin <= position;
}

// What lies between the pieces comes from the page cache.
std::optional<Slice> DirectReads::copy(const LogStore& store, const Segment& segment, std::uint64_t position,
                                       std::size_t length) {
  const Source* const source = find(segment.log);
  if (source == nullptr || source->cuts != store.cuts()) return std::nullopt;
  const std::uint64_t end = position + length;
  auto next = source->pieces.upper_bound(position);
  if (next == source->pieces.end() || next->second.span.begin >= end) return std::nullopt;
  const bool is_large = length >= sent_from_file_min;
  if (is_large) release_sent();
  if (is_large && unsent_bytes_ + length > share_.direct_bytes()) return std::nullopt;

  Slice whole = Slice::allocate(length);
  for (std::uint64_t at = position; at < end;) {
    const std::uint64_t gap_end = next == source->pieces.end() ? end : std::min(next->second.span.begin, end);
    Slice part;
    if (at < gap_end) {
      part = segment.log.if_open()->try_read(at, gap_end - at).value_or(std::nullopt).value_or(Slice());
      if (part.size() != gap_end - at) return std::nullopt;
    } else {
      const Piece& piece = (next++)->second;
      part = piece.bytes.part(at - piece.span.begin, std::min(piece.span.end, end) - at);
    }
    std::copy_n(part.data(), part.size(), whole.writable().data() + (at - position));
    at += part.size();
  }
  if (is_large) {
    unsent_.push_back(whole);
    unsent_bytes_ += length;
  }
  return whole;
}

template <class Predicate>
void DirectReads::release_if(Source& source, Predicate is_due) {
  std::erase_if(source.pieces, [&](const auto& entry) {
    if (!is_due(entry.second)) return false;
    held_bytes_ -= entry.second.span.size();
    return true;
  });
}

void DirectReads::release(const PooledFile& file, ByteSpan passed) {
  Source* const source = find(file);
  if (source == nullptr) return;
  release_if(*source,
             [&](const Piece& piece) { return passed.begin < piece.span.end && piece.span.end <= passed.end; });
  release_sent();
}

void DirectReads::forget(const PooledFile& file) {
  release(file, {0, UINT64_MAX});
  sources_.erase(&file);
}

void DirectReads::release_sent() {
  std::erase_if(unsent_, [](const Slice& one) { return one.sole_owner(); });
  unsent_bytes_ = 0;
  for (const Slice& one : unsent_) unsent_bytes_ += one.size();
}

io::Task<void> DirectReads::expire() {
  while (!sources_.empty() || !unsent_.empty()) {
    const Instant before = reactor_.now();
    co_await reactor_.sleep_until(before + unfetched_lifetime);
    std::erase_if(sources_, [&](const auto& entry) {
      Source& source = *entry.second;
      release_if(source, [before](const Piece& piece) { return piece.read_at <= before; });
      return source.pieces.empty() && source.prepared_at <= before;
    });
    release_sent();
  }
  is_expiring_ = false;
}

}  // namespace highwater::engine
