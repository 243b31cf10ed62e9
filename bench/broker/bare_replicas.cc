// bare_replicas DIRECTORY: the least that three replicas can do for a batch. A leader and two followers, each a
// process, pass Kafka's messages over loopback without parsing them, and make one durable write each. This process is
// their producer and consumer. Each line on standard input is answered with "ok JSON":
//   pids             of the three
//   steady SECONDS   the timeline of one batch every 6 ms, from when it is due until it is consumed
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>

#include "timeline.h"

namespace bench {
namespace {

// What a linger of 5 ms makes of 1,000 records of 1 KiB a second.
constexpr std::int64_t interval_ns = 6'000'000;
constexpr std::size_t batch_bytes = 6 << 10;
constexpr std::size_t control_bytes = 100;  // a fetch request or an acknowledgement
constexpr std::size_t file_bytes = 16 << 20;

struct alignas(4'096) Block {
  std::array<std::int64_t, 1'024> words{};
};

void require(bool holds, const char* what) {
  if (holds) return;
  std::cout << "FAIL " << what << std::endl;
  std::_Exit(1);
}

struct Link {
  int leader;
  int peer;
};

Link connect_to_leader() {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  auto* const name = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
  const int peer = ::socket(AF_INET, SOCK_STREAM, 0);
  require(::bind(listener, name, size) == 0 && ::listen(listener, 1) == 0 &&
              ::getsockname(listener, name, &size) == 0 && ::connect(peer, name, size) == 0,
          "no connection");
  const Link link{::accept(listener, nullptr, nullptr), peer};
  ::close(listener);
  const int on = 1;
  for (const int fd : {link.leader, link.peer}) ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return link;
}

void send_message(int fd, const Block& block, std::size_t bytes) {
  require(::send(fd, &block, bytes, 0) == static_cast<ssize_t>(bytes), "a send failed");
}

// Waits first, as an event loop does.
void receive_message(int fd, Block& block, std::size_t bytes) {
  pollfd readable{fd, POLLIN, 0};
  require(::poll(&readable, 1, -1) == 1 && ::recv(fd, &block, bytes, MSG_WAITALL) == static_cast<ssize_t>(bytes),
          "a receive failed");
}

// Overwrites allocated blocks, so that no write changes metadata.
class DurableFile {
 public:
  explicit DurableFile(const std::string& path) {
    const int filling = ::open(path.c_str(), O_WRONLY | O_CREAT, 0600);
    const std::string filler(file_bytes, 'x');
    require(::write(filling, filler.data(), file_bytes) == std::ssize(filler) && ::fsync(filling) == 0, "no file");
    ::posix_fadvise(filling, 0, 0, POSIX_FADV_DONTNEED);
    ::close(filling);
    fd_ = ::open(path.c_str(), O_WRONLY | O_DIRECT | O_DSYNC);
    ::unlink(path.c_str());
  }
  void write(const Block& block) {
    require(::pwrite(fd_, &block, sizeof block, static_cast<off_t>(at_)) == sizeof block, "a direct write failed");
    at_ = (at_ + sizeof block) % file_bytes;
  }

 private:
  int fd_;
  std::size_t at_ = 0;
};

// A process that repeats `step` until this one ends.
template <class Step>
std::string start_replica(const std::string& directory, Step step) {
  DurableFile file(directory + "/bare-replica");
  const pid_t pid = ::fork();
  require(pid >= 0, "no process");
  if (pid > 0) return std::to_string(pid);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  for (Block batch, control;;) step(file, batch, control);
}

std::string steady(Link producer, Link consumer, double seconds) {
  Timeline timeline;
  Block batch, received;
  const std::int64_t began = now_ns();
  for (std::int64_t due = began; static_cast<double>(due - began) < seconds * 1e9; due += interval_ns) {
    std::this_thread::sleep_for(std::chrono::nanoseconds(due - now_ns()));
    batch.words[0] = due;
    send_message(producer.peer, batch, batch_bytes);
    receive_message(producer.peer, received, control_bytes);
    receive_message(consumer.peer, received, batch_bytes);
    require(received.words[0] == due, "another batch arrived than was sent");
    timeline.add(now_ns() - due);
    send_message(consumer.peer, received, control_bytes);
  }
  return timeline.json();
}

void serve(const std::string& directory) {
  const Link producer = connect_to_leader();
  const Link consumer = connect_to_leader();
  const std::array followers{connect_to_leader(), connect_to_leader()};
  std::string pids = start_replica(directory, [&](DurableFile& file, Block& batch, Block& control) {
    receive_message(producer.leader, batch, batch_bytes);
    for (const Link follower : followers) send_message(follower.leader, batch, batch_bytes);
    file.write(batch);
    for (const Link follower : followers) receive_message(follower.leader, control, control_bytes);
    send_message(producer.leader, control, control_bytes);
    send_message(consumer.leader, batch, batch_bytes);
    receive_message(consumer.leader, control, control_bytes);
  });
  for (const Link follower : followers)
    pids += "," + start_replica(directory, [&](DurableFile& file, Block& batch, Block& control) {
              receive_message(follower.peer, batch, batch_bytes);
              file.write(batch);
              send_message(follower.peer, control, control_bytes);
            });
  std::cout << "ok" << std::endl;
  for (std::string command; std::cin >> command;) {
    double seconds = 0;
    require(command == "pids" || (command == "steady" && std::cin >> seconds), "an unknown command");
    const std::string answer = command == "pids" ? "[" + pids + "]" : "{" + steady(producer, consumer, seconds) + "}";
    std::cout << "ok " << answer << std::endl;
  }
}

}  // namespace
}  // namespace bench

int main(int count, char** words) {
  bench::require(count == 2, "usage: bare_replicas DIRECTORY");
  bench::serve(words[1]);
  return 0;
}
