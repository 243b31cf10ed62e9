// bare_replica: the least that one of three durable replicas must do for the steady load of producers.py, as the floor
// that Highwater is measured against. One thread verifies each batch, appends it to its partition's file, and makes all
// waiting batches durable with one direct, synced write to a journal. A leader pushes its batches to both followers,
// one message at a time. When all three have them, it answers the producer and serves the consumer from memory.
// One topic, one consumer, blocking sends, no recovery: never a product, only a yardstick.
//   bare_replica serve node=1 port1=P port2=P port3=P partitions=N directory=DIR    prints "ok"; ends with SIGTERM
#include <fcntl.h>
#include <liburing.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <deque>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "arguments.h"
#include "common/foundation/crypto/crc32c.h"
#include "latencies.h"
#include "wire.h"

namespace bench {
namespace {

constexpr int node_count = 3;
constexpr std::size_t page_bytes = 4096;
constexpr std::size_t block_bytes_max = std::size_t{8} << 20;
constexpr std::size_t journal_bytes = 2 * block_bytes_max;
constexpr std::size_t input_bytes = std::size_t{8} << 20;
constexpr int fetch_wait_ms = 500;
constexpr std::size_t crc_at = 17, attributes_at = 21, last_offset_delta_at = 23, batch_header_bytes = 61;

constexpr int produce_key = 0, fetch_key = 1, metadata_key = 3, api_versions_key = 18, init_producer_id_key = 22;
constexpr int copy_key = -1;  // from a leader to a follower: partition, length and bytes of each batch
constexpr int unsupported_version = 35;
constexpr std::array<std::pair<int, int>, 5> versions = {
    {{produce_key, 3}, {fetch_key, 4}, {metadata_key, 4}, {api_versions_key, 0}, {init_producer_id_key, 0}}};

void require(bool holds, const char* what) {
  if (!holds) fail(std::string(what) + " failed: " + std::strerror(errno));
}

Writer begin_frame() {
  Writer frame;
  frame.i32(0);
  return frame;
}

std::string end_frame(Writer& frame) {
  frame.patch_i32(0, static_cast<std::uint32_t>(frame.size() - 4));
  return frame.take();
}

void send_all(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = ::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0 && (errno == EPIPE || errno == ECONNRESET)) return;  // the next read tells
    require(sent >= 0 || errno == EINTR, "send");
    if (sent > 0) bytes.remove_prefix(static_cast<std::size_t>(sent));
  }
}

sockaddr_in loopback(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

// A ring of blocks in a file that was written before, so that a sync has no metadata to write.
class Journal {
 public:
  explicit Journal(const std::string& path)
      : fd_(::open(path.c_str(), O_CREAT | O_WRONLY | O_DIRECT | O_DSYNC | O_CLOEXEC, 0600)) {
    require(fd_ >= 0 && io_uring_queue_init(4, &ring_, 0) == 0, "opening the journal");
    for (std::size_t at = 0; at < journal_bytes; at += block_bytes_max)
      require(::pwrite(fd_, filling_->bytes.data(), block_bytes_max, static_cast<off_t>(at)) > 0, "writing zeros");
  }

  int ring_fd() const { return ring_.ring_fd; }
  // Blocks are numbered from 1. This one will hold what is added now.
  std::uint64_t next_block() const { return submitted_ + 1; }
  std::uint64_t durable_block() const { return durable_; }

  void add(std::string_view batch) {
    if (filled_ + batch.size() > block_bytes_max) fail("the disk does not keep up");
    std::memcpy(filling_->bytes.data() + filled_, batch.data(), batch.size());
    filled_ += batch.size();
  }

  void submit() {
    if (filled_ == 0 || durable_ != submitted_) return;
    writing_bytes_ = (std::exchange(filled_, 0) + page_bytes - 1) / page_bytes * page_bytes;
    if (end_ + writing_bytes_ > journal_bytes) end_ = 0;
    std::swap(filling_, writing_);
    io_uring_prep_write(io_uring_get_sqe(&ring_), fd_, writing_->bytes.data(), static_cast<unsigned>(writing_bytes_),
                        end_);
    require(io_uring_submit(&ring_) == 1, "io_uring_submit");
    end_ += writing_bytes_;
    ++submitted_;
  }

  void collect() {
    io_uring_cqe* completion = nullptr;
    if (io_uring_peek_cqe(&ring_, &completion) != 0) return;
    if (std::cmp_not_equal(completion->res, writing_bytes_)) fail("writing the journal failed");
    io_uring_cqe_seen(&ring_, completion);
    ++durable_;
  }

 private:
  struct alignas(page_bytes) Block {
    std::array<char, block_bytes_max> bytes;
  };

  int fd_;
  io_uring ring_{};
  std::unique_ptr<Block> filling_ = std::make_unique<Block>();
  std::unique_ptr<Block> writing_ = std::make_unique<Block>();
  std::size_t filled_ = 0;
  std::size_t writing_bytes_ = 0;
  std::size_t end_ = 0;
  std::uint64_t submitted_ = 0;
  std::uint64_t durable_ = 0;
};

// Reached when this node's journal has so many blocks, and both followers have so many of its batches.
struct Progress {
  std::uint64_t block = 0;
  std::uint64_t batches = 0;
};

struct Batch {
  Progress committed_at;
  std::int64_t end = 0;
  std::string bytes;
};

struct Partition {
  int fd = -1;
  std::int64_t end = 0;
  std::deque<Batch> unread;  // on its leader
};

struct Fetch {
  std::int32_t correlation = 0;
  std::int64_t deadline_ns = 0;
  std::vector<std::int32_t> partitions;  // empty: no fetch waits
};

struct Peer {
  int fd = -1;
  std::unique_ptr<char[]> input = std::make_unique_for_overwrite<char[]>(input_bytes);
  std::size_t received = 0;
  std::deque<std::pair<Progress, std::string>> responses;
  Fetch fetch;
};

struct Follower {
  int port = 0;
  int fd = -1;
  std::uint64_t sent = 0;
  std::uint64_t acknowledged = 0;
  Writer unsent;
};

class Replica {
 public:
  Replica(int node, const std::array<int, node_count>& ports, int partitions, const std::string& directory);
  [[noreturn]] void run();

 private:
  void watch(int fd) const;
  void add_peer(int fd);
  void receive(Peer& peer);
  void serve(Peer& peer, Reader request);
  void describe_cluster(Reader& request, Writer& response);
  Progress produce(Reader& request, Writer& response);
  Progress copy(Reader& request);
  void begin_fetch(Reader& request, Fetch& fetch);
  void end_fetch(Peer& peer);
  void store(std::int32_t partition, std::string_view batch);
  void push(Follower& follower);
  void respond(Peer& peer, std::int64_t now);
  bool is_reached(Progress progress) const;
  Partition& partition_at(std::int32_t index) { return partitions_.at(static_cast<std::size_t>(index)); }

  std::array<int, node_count> ports_;
  std::string topic_;
  int epoll_ = ::epoll_create1(EPOLL_CLOEXEC);
  int listener_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  Journal journal_;
  std::vector<Partition> partitions_;
  std::vector<Follower> followers_;
  std::map<int, Peer> peers_;
  std::uint64_t batches_ = 0;  // that this node has taken as a leader
};

Replica::Replica(int node, const std::array<int, node_count>& ports, int partitions, const std::string& directory)
    : ports_(ports), journal_(directory + "/journal") {
  for (int index = 0; index < partitions; ++index) {
    const std::string path = directory + "/" + std::to_string(index) + ".log";
    partitions_.emplace_back().fd = ::open(path.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
    require(partitions_.back().fd >= 0, "open");
  }
  const int own_port = ports.at(static_cast<std::size_t>(node - 1));
  for (const int port : ports)
    if (port != own_port) followers_.emplace_back().port = port;
  const int on = 1;
  ::setsockopt(listener_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const sockaddr_in address = loopback(own_port);
  require(::bind(listener_, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0, "bind");
  require(::listen(listener_, 64) == 0, "listen");
  watch(listener_);
  watch(journal_.ring_fd());
}

void Replica::watch(int fd) const {
  epoll_event event{.events = EPOLLIN, .data = {.fd = fd}};
  require(::epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) == 0, "epoll_ctl");
}

void Replica::add_peer(int fd) {
  require(fd >= 0, "connecting");
  const int on = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  // Two nodes that send to each other could otherwise block for ever.
  const timeval patience{.tv_sec = 10, .tv_usec = 0};
  ::setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
  peers_[fd].fd = fd;
  watch(fd);
}

void Replica::run() {
  std::array<epoll_event, 64> events{};
  for (;;) {
    const int ready = ::epoll_wait(epoll_, events.data(), static_cast<int>(events.size()), fetch_wait_ms);
    journal_.collect();
    for (int i = 0; i < ready; ++i) {
      const int fd = events[static_cast<std::size_t>(i)].data.fd;
      if (fd == listener_) {
        add_peer(::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC));
      } else if (fd != journal_.ring_fd()) {
        receive(peers_.at(fd));
      }
    }
    for (Follower& follower : followers_) push(follower);
    journal_.submit();
    const std::int64_t now = now_ns();
    for (auto& [fd, peer] : peers_) respond(peer, now);
  }
}

void Replica::receive(Peer& peer) {
  const int fd = peer.fd;
  const ssize_t got = ::recv(fd, peer.input.get() + peer.received, input_bytes - peer.received, 0);
  if (got <= 0) {
    peers_.erase(fd);
    ::close(fd);
    return;
  }
  const auto follower = std::ranges::find(followers_, fd, &Follower::fd);
  std::string_view rest(peer.input.get(), peer.received + static_cast<std::size_t>(got));
  while (rest.size() >= 4) {
    const auto size = static_cast<std::size_t>(Reader(rest).i32());
    if (size > input_bytes - 4) fail("a request is too large");
    if (rest.size() - 4 < size) break;
    if (follower != followers_.end()) {
      follower->acknowledged = follower->sent;
    } else {
      serve(peer, Reader(rest.substr(4, size)));
    }
    rest.remove_prefix(4 + size);
  }
  std::memmove(peer.input.get(), rest.data(), rest.size());
  peer.received = rest.size();
}

void Replica::serve(Peer& peer, Reader request) {
  if (!peer.fetch.partitions.empty()) end_fetch(peer);  // responses keep the order of the requests
  const int key = request.i16();
  const int version = request.i16();
  const std::int32_t correlation = request.i32();
  request.string();  // client id
  if (key == fetch_key) {
    peer.fetch.correlation = correlation;
    return begin_fetch(request, peer.fetch);
  }
  Writer response = begin_frame();
  response.i32(correlation);
  Progress due;
  if (key == produce_key) {
    due = produce(request, response);
  } else if (key == copy_key) {
    due = copy(request);
  } else if (key == metadata_key) {
    describe_cluster(request, response);
  } else if (key == api_versions_key) {
    response.i16(version == 0 ? 0 : unsupported_version);
    response.i32(std::ssize(versions));
    for (const auto& [api, only] : versions)
      for (const int field : {api, only, only}) response.i16(field);
  } else if (key == init_producer_id_key) {
    response.raw(std::string(4 + 2 + 8 + 2, '\0'));  // throttle time, error, producer id, epoch
  } else {
    fail("a request that the load programs do not send");
  }
  peer.responses.emplace_back(due, end_frame(response));
}

// Leaders are spread as producers.py spreads them.
void Replica::describe_cluster(Reader& request, Writer& response) {
  if (request.i32() > 0) topic_ = request.string();
  response.i32(0);  // throttle time
  response.i32(node_count);
  for (int node = 1; node <= node_count; ++node) {
    response.i32(node);
    response.string("127.0.0.1");
    response.i32(ports_.at(static_cast<std::size_t>(node - 1)));
    response.i16(-1);  // rack
  }
  response.string("bare");  // cluster id
  response.i32(1);          // controller
  response.i32(topic_.empty() ? 0 : 1);
  if (topic_.empty()) return;
  response.i16(0);
  response.string(topic_);
  response.u8(0);  // not internal
  response.i32(std::ssize(partitions_));
  for (int index = 0; index < std::ssize(partitions_); ++index) {
    response.i16(0);
    // Then the replicas and the ISR.
    for (const int field : {index, index % node_count + 1, node_count, 1, 2, 3, node_count, 1, 2, 3})
      response.i32(field);
  }
}

void Replica::store(std::int32_t partition, std::string_view batch) {
  if (batch.size() < batch_header_bytes) fail("a batch is too short");
  const auto expected = static_cast<std::uint32_t>(Reader(batch.substr(crc_at)).i32());
  if (highwater::crypto::crc32c(highwater::as_bytes(batch.substr(attributes_at))) != expected) fail("a wrong checksum");
  require(std::cmp_equal(::write(partition_at(partition).fd, batch.data(), batch.size()), batch.size()), "write");
  journal_.add(batch);
}

Progress Replica::produce(Reader& request, Writer& response) {
  request.string();      // transactional id
  request.bytes(2 + 4);  // acks, timeout
  if (request.i32() != 1) fail("more than one topic");
  response.i32(1);
  response.string(request.string());
  const std::int32_t count = request.i32();
  response.i32(count);
  for (std::int32_t i = 0; i < count; ++i) {
    const std::int32_t index = request.i32();
    Partition& partition = partition_at(index);
    std::string batch(request.bytes(static_cast<std::size_t>(request.i32())));
    const std::int64_t base = partition.end;
    const std::int64_t stamp = std::byteswap(base);
    batch.replace(0, sizeof stamp, reinterpret_cast<const char*>(&stamp), sizeof stamp);
    store(index, batch);
    partition.end += Reader(std::string_view(batch).substr(last_offset_delta_at)).i32() + 1;
    for (Follower& follower : followers_) {
      follower.unsent.i32(index);
      follower.unsent.i32(std::ssize(batch));
      follower.unsent.raw(batch);
    }
    partition.unread.push_back({{journal_.next_block(), ++batches_}, partition.end, std::move(batch)});
    response.i32(index);
    response.i16(0);
    response.i64(base);
    response.i64(-1);  // log append time
  }
  response.i32(0);  // throttle time
  return {journal_.next_block(), batches_};
}

void Replica::push(Follower& follower) {
  if (follower.sent == batches_ || follower.acknowledged != follower.sent) return;
  if (follower.fd < 0) {
    follower.fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const sockaddr_in address = loopback(follower.port);
    require(::connect(follower.fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0, "connect");
    add_peer(follower.fd);
  }
  Writer request = begin_frame();
  request.i16(copy_key);
  request.i16(0);
  request.i32(0);
  request.string("");
  request.i32(static_cast<std::int64_t>(batches_ - std::exchange(follower.sent, batches_)));
  request.raw(std::exchange(follower.unsent, {}).bytes());
  send_all(follower.fd, end_frame(request));
}

Progress Replica::copy(Reader& request) {
  for (std::int32_t count = request.i32(); count > 0; --count) {
    const std::int32_t index = request.i32();
    store(index, request.bytes(static_cast<std::size_t>(request.i32())));
  }
  return {journal_.next_block(), 0};
}

void Replica::begin_fetch(Reader& request, Fetch& fetch) {
  request.bytes(4 + 4 + 4 + 4 + 1);  // replica, wait, fewest and most bytes, isolation
  if (request.i32() != 1) fail("more than one topic");
  topic_ = request.string();
  for (std::int32_t count = request.i32(); count > 0; --count) {
    fetch.partitions.push_back(request.i32());
    const std::int64_t offset = request.i64();
    request.i32();
    std::deque<Batch>& unread = partition_at(fetch.partitions.back()).unread;
    while (!unread.empty() && unread.front().end <= offset) unread.pop_front();
  }
  fetch.deadline_ns = now_ns() + std::int64_t{fetch_wait_ms} * 1'000'000;
}

void Replica::end_fetch(Peer& peer) {
  Writer response = begin_frame();
  response.i32(peer.fetch.correlation);
  response.i32(0);  // throttle time
  response.i32(1);
  response.string(topic_);
  response.i32(std::ssize(peer.fetch.partitions));
  for (const std::int32_t index : peer.fetch.partitions) {
    const Partition& partition = partition_at(index);
    response.i32(index);
    response.i16(0);
    response.i64(partition.end);  // for the consumer's lag only
    response.i64(partition.end);
    response.i32(0);  // aborted transactions
    const std::size_t length_at = response.size();
    response.i32(0);
    for (const Batch& batch : partition.unread)
      if (is_reached(batch.committed_at)) response.raw(batch.bytes);
    response.patch_i32(length_at, static_cast<std::uint32_t>(response.size() - length_at - 4));
  }
  peer.fetch.partitions.clear();
  peer.responses.emplace_back(Progress{}, end_frame(response));
}

bool Replica::is_reached(Progress progress) const {
  return journal_.durable_block() >= progress.block &&
         std::ranges::all_of(followers_, [&](const Follower& one) { return one.acknowledged >= progress.batches; });
}

void Replica::respond(Peer& peer, std::int64_t now) {
  const auto has_records = [this](std::int32_t index) {
    const std::deque<Batch>& unread = partition_at(index).unread;
    return !unread.empty() && is_reached(unread.front().committed_at);
  };
  const Fetch& fetch = peer.fetch;
  if (!fetch.partitions.empty() && (now >= fetch.deadline_ns || std::ranges::any_of(fetch.partitions, has_records)))
    end_fetch(peer);
  std::string due;
  for (; !peer.responses.empty() && is_reached(peer.responses.front().first); peer.responses.pop_front()) {
    std::string& response = peer.responses.front().second;
    due = due.empty() ? std::move(response) : std::move(due) + response;
  }
  send_all(peer.fd, due);
}

}  // namespace
}  // namespace bench

int main(int count, char** words) {
  int node = 1;
  int partitions = 1;
  std::array<int, bench::node_count> ports{};
  std::string directory = ".";
  bench::parse_words(count, words,
                     {{"node", &node},
                      {"port1", &ports.at(0)},
                      {"port2", &ports.at(1)},
                      {"port3", &ports.at(2)},
                      {"partitions", &partitions},
                      {"directory", &directory}});
  bench::Replica replica(node, ports, partitions, directory);
  std::cout << "ok\n" << std::flush;
  replica.run();
}
