#include "common/io/linux/group_syncs.h"

#include <fcntl.h>
#include <linux/aio_abi.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <span>
#include <utility>

namespace highwater::io {

namespace {

constexpr std::size_t group_files_max = 128;
// What the files receive while their group is written goes to the disk at once, with their syncs.
constexpr std::size_t background_files_max = 32;
// So many files of a background group are written at a time, and one more for each further group that waits.
constexpr std::size_t background_depth = 2;

}  // namespace

// One group at a time. Each lane has its own thread, so that a disk that hangs holds up no other.
struct GroupSyncs::Lane {
  Lane(Inbox& inbox, const Volume* on, SyncKind of) : volume(on), kind(of), thread(inbox, "hw-group-sync", 2) {}
  Lane(const Lane&) = delete;
  Lane& operator=(const Lane&) = delete;
  ~Lane() {
    thread.stop();
    close_context();
  }

  // Waits for the calls that are under way.
  void close_context() {
    if (context != 0) ::syscall(SYS_io_destroy, std::exchange(context, 0));
  }

  const Volume* volume;
  SyncKind kind;
  std::vector<std::unique_ptr<SyncOperation>> waiting;
  Group* running = nullptr;
  // Linux AIO runs any number of syncs at once, also where io_uring is forbidden. Only the running group uses it.
  aio_context_t context = 0;
  Background thread;
};

class GroupSyncs::Group final : public Job {
 public:
  Group(GroupSyncs& owner, Lane& lane) : owner_(owner), lane_(lane) {
    const bool is_background = lane.kind == SyncKind::data_in_background;
    const std::size_t count = std::min(lane.waiting.size(), is_background ? background_files_max : group_files_max);
    for (std::size_t i = 0; i < count; ++i) members_.push_back({std::move(lane.waiting[i])});
    lane.waiting.erase(lane.waiting.begin(), lane.waiting.begin() + static_cast<std::ptrdiff_t>(count));
    depth_ = is_background ? background_depth + (lane.waiting.size() / background_files_max) : count;
  }

  // On the loop, while run() may be under way.
  void hurry(int fd) {
    for (Member& member : members_) {
      if (member.operation->fd() != fd) continue;
      member.is_awaited = true;
      ends_early_.store(true, std::memory_order_relaxed);
    }
  }

  void run() override {
    std::size_t written = 0;
    for (; begun_ < members_.size() && !ends_early_.load(std::memory_order_relaxed); ++begun_) {
      if (begun_ >= depth_) sync_range(members_[written++], SYNC_FILE_RANGE_WAIT_BEFORE);
      sync_range(members_[begun_], SYNC_FILE_RANGE_WRITE);
    }
    for (; written < begun_; ++written) sync_range(members_[written], SYNC_FILE_RANGE_WAIT_BEFORE);
    if (lane_.context != 0 || ::syscall(SYS_io_setup, group_files_max, &lane_.context) == 0) sync_at_once();
    if (lane_.volume != nullptr) (void)lane_.volume->confirm();  // for all members, which find a failure in its state
  }

  void finish() override {
    lane_.running = nullptr;
    auto place = lane_.waiting.begin();
    for (std::size_t i = 0; i < members_.size(); ++i) {
      Member& member = members_[i];
      if (member.is_done) {
        member.operation->finish();
      } else if (i < begun_ || member.is_awaited || owner_.is_stopping_) {
        owner_.alone_(std::move(member.operation));
      } else {
        place = lane_.waiting.insert(place, std::move(member.operation)) + 1;
      }
    }
  }

 private:
  struct Member {
    std::unique_ptr<SyncOperation> operation;
    bool is_done = false;
    bool is_awaited = false;  // only the loop uses it
  };

  // The kernel reports a failed write-back only once, so a failure here is the failure of the sync.
  static void sync_range(Member& member, unsigned flags) {
    if (member.is_done || ::sync_file_range(member.operation->fd(), 0, 0, flags) == 0) return;
    const int error = errno;
    const bool is_unsupported = error == ENOSYS || error == EPERM || error == EOPNOTSUPP;
    if (!is_unsupported) member.is_done = member.operation->advance(-error);
  }

  void sync_at_once() {
    std::array<iocb, group_files_max> calls{};
    std::vector<iocb*> pointers;
    for (std::size_t i = 0; i < begun_; ++i) {
      if (members_[i].is_done) continue;
      calls[i].aio_data = i;
      calls[i].aio_lio_opcode = IOCB_CMD_FDSYNC;
      calls[i].aio_fildes = static_cast<std::uint32_t>(members_[i].operation->fd());
      pointers.push_back(&calls[i]);
    }
    const long submitted = ::syscall(SYS_io_submit, lane_.context, pointers.size(), pointers.data());
    std::array<io_event, group_files_max> events{};
    for (long left = submitted; left > 0;) {
      const long count = ::syscall(SYS_io_getevents, lane_.context, left, left, events.data(), nullptr);
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return give_up(std::span(pointers).first(static_cast<std::size_t>(submitted)));
      for (const io_event& event : std::span(events).first(static_cast<std::size_t>(count)))
        members_[event.data].is_done = event.res == 0 || members_[event.data].operation->advance(event.res);
      left -= count;
    }
  }

  // Their results are lost, and a second sync would prove nothing.
  void give_up(std::span<iocb* const> calls) {
    lane_.close_context();
    for (const iocb* call : calls) {
      Member& member = members_[call->aio_data];
      if (!member.is_done) member.is_done = member.operation->advance(-EIO);
    }
  }

  GroupSyncs& owner_;
  Lane& lane_;
  std::vector<Member> members_;
  std::size_t depth_ = 0;
  std::size_t begun_ = 0;  // the first members, whose write-back was started
  std::atomic<bool> ends_early_ = false;
};

GroupSyncs::GroupSyncs(Inbox& inbox, SharedSyncs::Start alone) : inbox_(inbox), alone_(std::move(alone)) {}

GroupSyncs::~GroupSyncs() = default;

void GroupSyncs::add(std::unique_ptr<SyncOperation> operation, SyncKind kind) {
  if (is_stopping_) return alone_(std::move(operation));
  const Volume* const volume = operation->volume().get();
  auto lane = std::ranges::find_if(lanes_, [&](const auto& one) { return one->volume == volume && one->kind == kind; });
  if (lane == lanes_.end()) lane = lanes_.insert(lane, std::make_unique<Lane>(inbox_, volume, kind));
  (*lane)->waiting.push_back(std::move(operation));
}

void GroupSyncs::hurry(int fd) {
  if (is_stopping_) return;  // a group may have been destroyed without finish()
  for (const std::unique_ptr<Lane>& lane : lanes_) {
    if (lane->kind != SyncKind::data_in_background) continue;
    if (lane->running != nullptr) lane->running->hurry(fd);
    const auto found = std::ranges::find(lane->waiting, fd, &SyncOperation::fd);
    if (found == lane->waiting.end()) continue;
    std::unique_ptr<SyncOperation> operation = std::move(*found);
    lane->waiting.erase(found);
    alone_(std::move(operation));
  }
}

void GroupSyncs::begin() {
  for (const std::unique_ptr<Lane>& lane : lanes_) {
    if (lane->running != nullptr || lane->waiting.empty()) continue;
    auto group = std::make_unique<Group>(*this, *lane);
    lane->running = group.get();
    lane->thread.submit(std::move(group));
  }
}

void GroupSyncs::stop() {
  is_stopping_ = true;
  for (const std::unique_ptr<Lane>& lane : lanes_) {
    for (std::unique_ptr<SyncOperation>& operation : std::exchange(lane->waiting, {})) alone_(std::move(operation));
    lane->thread.stop();
  }
}

}  // namespace highwater::io
