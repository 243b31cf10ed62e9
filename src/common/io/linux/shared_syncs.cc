#include "common/io/linux/shared_syncs.h"

#include <fcntl.h>
#include <unistd.h>

#include <charconv>
#include <cstring>
#include <string_view>
#include <utility>

#include "common/io/linux/clock.h"

namespace highwater::io {

namespace {

constexpr std::size_t alone_max = 4;
constexpr std::size_t together_min = 6;

// A sync of the whole file system also waits for what other programs, or logs without durability, wrote there. It is
// not begun when that may be much; when it took long, files are synced one by one for a while, unless so many wait
// that this would take longer still: each sync of one file costs several writes and a flush of the disk.
constexpr Duration long_sync = Duration::from_ms(50);
constexpr std::int64_t pause_factor = 20;
constexpr std::size_t alone_max_in_pause = 8;
constexpr std::size_t together_min_in_pause = 32;

// Of the whole machine. 0 when the kernel does not tell.
std::uint64_t dirty_bytes() {
  const Descriptor fd(::open("/proc/meminfo", O_RDONLY | O_CLOEXEC));
  char text[2048];
  const ssize_t length = fd.valid() ? ::read(fd.get(), text, sizeof text) : 0;
  const std::string_view facts(text, length > 0 ? static_cast<std::size_t>(length) : 0);
  constexpr std::string_view name = "\nDirty:";
  std::size_t at = facts.find(name);
  if (at == std::string_view::npos) return 0;
  at = facts.find_first_not_of(' ', at + name.size());
  if (at == std::string_view::npos) return 0;
  std::uint64_t kibibytes = 0;
  std::from_chars(facts.data() + at, facts.data() + facts.size(), kibibytes);
  return kibibytes * 1024;
}

}  // namespace

class SharedSyncs::WholeSync final : public Job {
 public:
  WholeSync(SharedSyncs& owner, std::shared_ptr<Volume> volume)
      : owner_(owner), volume_(std::move(volume)), operations_(std::exchange(volume_->waiting, {})) {}

  void run() override {
    if (dirty_bytes() > owner_.dirty_bytes_max_) return;
    const Instant begun = read_monotonic();
    std::vector<int> files;
    files.reserve(operations_.size());
    for (const std::unique_ptr<SyncOperation>& operation : operations_) files.push_back(operation->fd());
    (void)volume_->sync(files);  // the operations find a failure in the volume's state
    is_done_ = true;
    const Instant ended = read_monotonic();
    if (ended - begun > long_sync) pause_until_ = ended + (ended - begun) * pause_factor;
  }
  void finish() override {
    volume_->is_syncing = false;
    volume_->only_alone_until = pause_until_;
    for (std::unique_ptr<SyncOperation>& operation : operations_) {
      if (!is_done_) {
        owner_.start_alone(std::move(operation));
      } else {
        operation->finish();
      }
    }
  }

 private:
  SharedSyncs& owner_;
  std::shared_ptr<Volume> volume_;
  std::vector<std::unique_ptr<SyncOperation>> operations_;
  bool is_done_ = false;
  Instant pause_until_;
};

SharedSyncs::SharedSyncs(Inbox& inbox, Start alone, std::uint64_t dirty_bytes_max)
    : alone_(std::move(alone)), dirty_bytes_max_(dirty_bytes_max), thread_(inbox, "hw-syncs", volumes_max) {}

void SharedSyncs::add(std::unique_ptr<SyncOperation> operation) {
  const std::shared_ptr<Volume>& volume = operation->volume();
  if (stopping_ || volume == nullptr || !volume->traits().syncs_whole) return start_alone(std::move(operation));
  if (!std::exchange(volume->is_listed, true)) busy_.push_back(volume);
  volume->waiting.push_back(std::move(operation));
  ++waiting_;
}

void SharedSyncs::begin() {
  std::erase_if(busy_, [this](const std::shared_ptr<Volume>& volume) {
    begin(volume);
    volume->is_listed = !volume->waiting.empty();
    return !volume->is_listed;
  });
}

void SharedSyncs::begin(const std::shared_ptr<Volume>& volume) {
  std::vector<std::unique_ptr<SyncOperation>>& waiting = volume->waiting;
  const bool pauses = volume->only_alone_until != Instant() && read_monotonic() < volume->only_alone_until;
  if (volume->state().has_failed() || stopping_) {
    waiting_ -= waiting.size();
    for (std::unique_ptr<SyncOperation>& operation : std::exchange(waiting, {})) start_alone(std::move(operation));
    return;
  }
  if (volume->is_syncing) return;
  if (waiting.size() >= (pauses ? together_min_in_pause : together_min)) {
    waiting_ -= waiting.size();
    volume->is_syncing = true;
    ++together_;
    thread_.submit(std::make_unique<WholeSync>(*this, volume));
    return;
  }
  std::size_t count = 0;
  while (count < waiting.size() && volume->alone < (pauses ? alone_max_in_pause : alone_max))
    start_alone(std::move(waiting[count++]));
  waiting.erase(waiting.begin(), waiting.begin() + static_cast<std::ptrdiff_t>(count));
  waiting_ -= count;
}

void SharedSyncs::start_alone(std::unique_ptr<SyncOperation> operation) {
  operation->count_as_alone();
  alone_(std::move(operation));
}

void SharedSyncs::stop() {
  stopping_ = true;
  begin();
  thread_.stop();
}

}  // namespace highwater::io
