#include "broker/engine/quorum/metadata_log/voter_checkpoint.h"

#include <utility>

#include "common/foundation/crypto/crc32c.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"

namespace highwater::engine {

namespace {

constexpr std::int16_t format_version = 0;
constexpr std::size_t slot_bytes = 512;
constexpr std::size_t slot_count = 2;
constexpr int read_attempts = 3;

struct Slot {
  std::int64_t sequence = 0;
  VoterState state;
};

std::vector<std::uint8_t> encode_slot(const Slot& slot, std::uint32_t crc_seed) {
  const raft::ReplicaKey voted = slot.state.election.voted.value_or(raft::ReplicaKey{});
  wire::Writer writer;
  writer.i16(format_version);
  writer.i64(slot.sequence);
  writer.i32(slot.state.election.epoch);
  writer.i32(slot.state.election.leader);
  writer.i32(voted.id);
  writer.uuid(voted.directory);
  writer.i64(slot.state.log_end.offset);
  writer.i32(slot.state.log_end.epoch);
  writer.boolean(slot.state.has_peers);
  writer.boolean(slot.state.is_log_lost);
  const std::vector<std::uint8_t> fields = writer.flatten();
  writer.u32(crypto::crc32c(fields, crc_seed));
  std::vector<std::uint8_t> bytes = writer.flatten();
  bytes.resize(slot_bytes);
  return bytes;
}

std::optional<Slot> decode_slot(ByteView bytes, std::uint32_t crc_seed) {
  wire::Reader reader(bytes);
  Slot slot;
  const std::int16_t version = reader.i16();
  slot.sequence = reader.i64();
  slot.state.election.epoch = reader.i32();
  slot.state.election.leader = reader.i32();
  const raft::ReplicaKey voted{reader.i32(), reader.uuid()};
  if (voted.id != no_node) slot.state.election.voted = voted;
  slot.state.log_end = {reader.i64(), reader.i32()};
  slot.state.has_peers = reader.boolean();
  slot.state.is_log_lost = reader.boolean();
  const std::uint32_t expected = crypto::crc32c(bytes.first(bytes.size() - reader.remaining()), crc_seed);
  if (reader.u32() != expected || !reader.ok() || version != format_version) return std::nullopt;
  return slot;
}

}  // namespace

VoterCheckpoint::VoterCheckpoint(io::Reactor& reactor, const std::string& parent_directory)
    : reactor_(reactor), path_(parent_directory + "/highwater-voter-checkpoint") {}

io::Task<io::IoStatus> VoterCheckpoint::load(std::string cluster_id, Uuid directory_id) {
  crc_seed_ = crypto::crc32c(directory_id.bytes, crypto::crc32c(as_bytes(cluster_id)));
  io::IoResult<Slice> content = std::unexpected(io::IoError::media);
  for (int left = read_attempts; left > 0 && !content.has_value() && content.error() == io::IoError::media; --left)
    content = co_await reactor_.files().read_file(path_, slot_count * slot_bytes);
  if (!content.has_value()) co_return std::unexpected(content.error());
  const ByteView bytes = content->view();
  for (std::size_t number = 0; number * slot_bytes < bytes.size(); ++number) {
    const auto slot = decode_slot(bytes.subspan(number * slot_bytes), crc_seed_);
    if (!slot.has_value() || slot->sequence <= sequence_) continue;
    sequence_ = slot->sequence;
    state_ = slot->state;
    if (bytes.size() == slot_count * slot_bytes) stable_slot_ = number;
  }
  if (sequence_ == 0) co_return std::unexpected(io::IoError::other);
  co_return io::IoStatus{};
}

io::Task<io::IoStatus> VoterCheckpoint::save() {
  while (is_writing_) {
    auto [promise, written] = reactor_.make_future<io::Done>();
    waiters_.push_back(std::move(promise));
    co_await std::move(written);
  }
  if (saved_ == state_) co_return io::IoStatus{};
  is_writing_ = true;
  const VoterState state = state_;
  saved_.reset();
  auto written = co_await write(state);
  if (written.has_value()) saved_ = state;
  is_writing_ = false;
  for (auto& waiter : std::exchange(waiters_, {})) waiter.complete({});
  co_return written;
}

io::Task<io::IoStatus> VoterCheckpoint::write(VoterState state) {
  std::vector<std::uint8_t> bytes = encode_slot({++sequence_, state}, crc_seed_);
  if (!stable_slot_.has_value()) {
    bytes.resize(slot_count * slot_bytes);
    auto created = co_await reactor_.files().replace_file(path_, Slice::copy_of(bytes));
    if (created.has_value()) stable_slot_ = 0;
    co_return created;
  }
  if (file_ == nullptr) {
    auto opened = co_await reactor_.files().open(path_, io::OpenMode::read_write);
    if (!opened.has_value()) co_return std::unexpected(opened.error());
    file_ = std::move(*opened);
  }
  const std::size_t slot = 1 - *stable_slot_;
  std::vector<Slice> slices(1, Slice::copy_of(bytes));
  auto written = co_await file_->write(slot * slot_bytes, std::move(slices));
  // A single voter has nobody to copy a lost log from, so it does not pay for a second sync per commit.
  if (!written.has_value() || !state.has_peers) co_return written;
  auto synced = co_await file_->sync(io::SyncKind::data);
  if (synced.has_value()) stable_slot_ = slot;
  co_return synced;
}

}  // namespace highwater::engine
