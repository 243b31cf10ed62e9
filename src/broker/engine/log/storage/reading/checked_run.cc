#include "broker/engine/log/storage/reading/checked_run.h"

#include <algorithm>
#include <cstddef>

#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

namespace {

// The buffer stays in the processor's cache.
constexpr std::size_t run_window_bytes = std::size_t{256} << 10;
// The first batch may be one to skip. A window of small batches ends within one, whose bytes are read twice.
constexpr std::size_t small_batch_bytes_max = std::size_t{32} << 10;
// A damaged length must not take much memory.
constexpr std::size_t run_batch_bytes_max = std::size_t{16} << 20;

class RunChecker {
 public:
  explicit RunChecker(const RunRequest& request) : request_(request), limits_(request.limits) {}

  CheckedRun check(const io::ReadableFileHandle& file) {
    Slice buffer;
    std::uint64_t position = request_.position;
    for (std::size_t wanted = small_batch_bytes_max; wanted != 0 && position < request_.end;) {
      const std::size_t length = std::min<std::uint64_t>(wanted, request_.end - position);
      if (buffer.size() < length) buffer = Slice::allocate(std::max(length + (length / 8), run_window_bytes));
      const ByteView window = buffer.view().first(file.read(position, buffer.writable().first(length)));
      records::BatchScanner scanner(window);
      while (const auto batch = scanner.next())
        if (!add(*batch, position + batch->position)) return run_;
      const bool is_stuck = scanner.position() == 0 && window.size() < wanted;
      if (is_stuck || scanner.end() > records::ScanEnd::truncated) break;
      position += scanner.position();
      wanted = plan_window(window.subspan(scanner.position()), position);
    }
    return run_;
  }

 private:
  bool fits(std::size_t bytes) const {
    return taken_ + bytes <= limits_.max_bytes || (taken_ == 0 && limits_.first == ReadLimits::FirstBatch::whole);
  }

  bool add(const records::RawBatch& batch, std::uint64_t position) {
    if (fault_of(batch, 0, framing_).has_value()) return false;
    const log::BatchFacts facts = log::facts_of(batch);
    if (taken_ == 0 && facts.last_offset < limits_.from) return true;
    if (facts.base_offset >= limits_.upper || !fits(batch.bytes.size())) return false;
    if (taken_ == 0) run_ = {position, facts.base_offset, {}};
    taken_ += batch.bytes.size();
    return run_.batches.add(batch, request_.rules);
  }

  // The bytes to read at `position`, where `rest` begins, or 0 at the end of the run. It may skip that batch.
  std::size_t plan_window(ByteView rest, std::uint64_t& position) const {
    const std::size_t room = limits_.max_bytes - std::min(taken_, limits_.max_bytes);
    const std::size_t usual = std::clamp(room, small_batch_bytes_max + records::batch_header_size, run_window_bytes);
    if (rest.size() < records::batch_header_size) return usual;
    const records::BatchView header(rest);
    const std::size_t size = records::log_overhead + static_cast<std::size_t>(header.declared_length());
    if (taken_ == 0 && header.magic() == records::current_magic && header.last_offset() < limits_.from) {
      position += size;
      return small_batch_bytes_max;
    }
    if (!fits(size) || size > run_batch_bytes_max) return 0;
    return size > small_batch_bytes_max ? size + records::batch_header_size : usual;
  }

  const RunRequest& request_;
  const ReadLimits& limits_;
  const BatchRules framing_ = framing_only();
  CheckedRun run_;
  std::size_t taken_ = 0;
};

}  // namespace

CheckedRun check_run(const io::ReadableFileHandle& file, const RunRequest& request) {
  return RunChecker(request).check(file);
}

}  // namespace highwater::engine
