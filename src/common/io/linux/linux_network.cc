#include "common/io/linux/linux_network.h"

#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

#include "common/io/linux/addresses.h"
#include "common/io/linux/kernel_errors.h"
#include "common/io/linux/linux_listener.h"
#include "common/io/linux/linux_socket.h"
#include "common/io/staggered_attempts.h"

namespace highwater::io {

namespace {

constexpr std::size_t lookup_limit = 1024;
constexpr Duration next_address_delay = Duration::from_ms(250);

// One connection on its way: it is over when the kernel or the clock says so, whoever is first.
class Attempt final : public EventTarget {
 public:
  explicit Attempt(Descriptor fd, Promise<IoStatus> over) : fd_(std::move(fd)), over_(std::move(over)) {}

  int fd() const { return fd_.get(); }
  Descriptor take() { return std::move(fd_); }
  void finish(IoStatus status) {
    if (over_.pending()) over_.complete(status);
  }
  void on_events(std::uint32_t) override {
    int error = 0;
    socklen_t length = sizeof error;
    getsockopt(fd_.get(), SOL_SOCKET, SO_ERROR, &error, &length);
    if (error != 0) return finish(std::unexpected(io_error_of(error)));
    finish({});
  }

 private:
  Descriptor fd_;
  Promise<IoStatus> over_;
};

Task<void> expire(Future<Done> deadline, Attempt& attempt) {
  co_await std::move(deadline);
  attempt.finish(std::unexpected(IoError::timed_out));
}

struct Lookup {
  Promise<std::vector<SocketAddress>> over;
};

Task<void> answer(Future<std::vector<SocketAddress>> found, Lookup& lookup) {
  std::vector<SocketAddress> addresses = co_await std::move(found);
  if (lookup.over.pending()) lookup.over.complete(std::move(addresses));
}

Task<void> answer_at(Future<Done> deadline, std::vector<SocketAddress> known, Lookup& lookup) {
  co_await std::move(deadline);
  if (lookup.over.pending()) lookup.over.complete(std::move(known));
}

}  // namespace

LinuxNetwork::LinuxNetwork(Reactor& reactor, Poller& poller, Inbox& inbox, PortSharing sharing)
    : reactor_(&reactor), poller_(&poller), inbox_(&inbox), sharing_(sharing), dialling_(reactor.ready()) {}

// All addresses of a name, so that it does not matter which of them a client takes. Where only some can be had, those
// are it; the first one decides what port 0 becomes.
IoResult<std::unique_ptr<Listener>> LinuxNetwork::listen(Address address, ListenOptions options) {
  IoError error = IoError::unreachable;
  std::vector<Descriptor> sockets;
  for (SocketAddress& candidate : listening_addresses(address, resolver_->wait_for(address.host))) {
    if (!sockets.empty()) set_port(candidate, local_address(sockets.front().get()).port);
    IoResult<Descriptor> fd = open_listening_socket(candidate, options, sharing_, DualStack::yes);
    if (fd) {
      sockets.push_back(std::move(*fd));
      if (address.host.empty()) break;  // one socket for every interface
    } else if (sockets.empty()) {
      error = fd.error();
      if (error == IoError::address_in_use) break;
    }
  }
  if (sockets.empty()) return std::unexpected(error);
  if (address.host == "0.0.0.0") {
    // Optional: the machine may lack IPv6, or another listener may have that side of the port.
    for (const SocketAddress& any :
         resolve({"::", local_address(sockets.front().get()).port}, NameLookup::numeric_only))
      if (auto fd = open_listening_socket(any, options, sharing_, DualStack::no)) sockets.push_back(std::move(*fd));
  }
  return LinuxListener::adopt(std::move(sockets), *poller_, reactor_->ready());
}

Future<IoResult<std::unique_ptr<Socket>>> LinuxNetwork::connect(Address address, Duration timeout) {
  auto [promise, future] = reactor_->make_future<Connected>();
  dialling_.spawn(dial(std::move(address), timeout, std::move(promise)));
  return std::move(future);
}

IoStatus LinuxNetwork::adopt(Socket& detached) {
  return static_cast<LinuxSocket&>(detached).attach(*poller_, reactor_->ready());
}

Task<void> LinuxNetwork::dial(Address address, Duration timeout, Promise<Connected> promise) {
  if (dial_options_.timeouts) timeout = backoff_.timeout(address, *dial_options_.timeouts);
  const Instant deadline = reactor_->now() + timeout;
  Candidates candidates = resolve(address, NameLookup::numeric_only);
  if (candidates.empty()) candidates = co_await look_up(address, deadline);
  const bool late = candidates.empty() && reactor_->now() >= deadline;
  Connected result = std::unexpected(late ? IoError::timed_out : IoError::unreachable);
  if (!candidates.empty()) result = co_await connect_any(std::move(candidates), deadline);
  if (result) backoff_.on_connected(address);
  if (!result && result.error() == IoError::timed_out) backoff_.on_timeout(address);
  promise.complete(std::move(result));
}

Task<LinuxNetwork::Connected> LinuxNetwork::connect_any(Candidates candidates, Instant deadline) {
  const std::size_t count = candidates.size();
  // A short timeout is shared, so that the last address is tried too.
  const Duration share{(deadline - reactor_->now()).nanoseconds / static_cast<std::int64_t>(count)};
  auto start = [this, all = std::move(candidates), deadline](std::size_t index) {
    return dial_one(all[index], deadline);
  };
  const auto is_connected = [](const Connected& result) { return result.has_value(); };
  return run_staggered<Connected>(*reactor_,
                                  {count, std::min(share, next_address_delay), std::move(start), is_connected});
}

// Many clients dial the same broker at once, and one lookup serves them all.
Future<LinuxNetwork::Candidates> LinuxNetwork::join_lookup(const std::string& host) {
  const bool is_new = !lookups_.contains(host);
  if (is_new && lookups_.size() >= lookup_limit) return Future<Candidates>::ready(resolver_->known(host).addresses);
  auto [promise, future] = reactor_->make_future<Candidates>();
  std::erase_if(lookups_[host], [](const Promise<Candidates>& waiter) { return !waiter.wanted(); });
  lookups_[host].push_back(std::move(promise));
  if (is_new) {
    resolver_->look_up(host, *inbox_, [this, host](const Candidates& found) {
      const auto lookup = lookups_.extract(host);
      for (Promise<Candidates>& waiter : lookup.mapped()) waiter.complete(found);
    });
  }
  return std::move(future);
}

// Empty when nothing was found in time. The lookup goes on, and the resolver keeps its answer.
Task<LinuxNetwork::Candidates> LinuxNetwork::look_up(Address address, Instant deadline) {
  Resolver::Known known = resolver_->known(address.host);
  if (!known.addresses.empty())
    deadline = reactor_->now() + std::min(known.wait, Duration{(deadline - reactor_->now()).nanoseconds / 4});
  auto [promise, future] = reactor_->make_future<Candidates>();
  Lookup lookup{std::move(promise)};
  TaskGroup racers(reactor_->ready());
  racers.spawn(answer(join_lookup(address.host), lookup));
  racers.spawn(answer_at(reactor_->sleep_until(deadline), std::move(known.addresses), lookup));
  Candidates found = co_await std::move(future);
  for (SocketAddress& each : found) set_port(each, address.port);
  co_return found;
}

Task<LinuxNetwork::Connected> LinuxNetwork::dial_one(SocketAddress address, Instant deadline) {
  Descriptor fd(::socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd.valid()) co_return std::unexpected(io_error_of(errno));
  // Before connect(), which fixes the window scale.
  if (const int bytes = dial_options_.receive_buffer_bytes; bytes >= 0)
    setsockopt(fd.get(), SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes);
  if (::connect(fd.get(), address.get(), address.length) != 0 && errno != EINPROGRESS) {
    co_return std::unexpected(io_error_of(errno));
  }
  auto [promise, future] = reactor_->make_future<IoStatus>();
  Attempt attempt(std::move(fd), std::move(promise));
  if (!poller_->add(attempt.fd(), EPOLLOUT | EPOLLET, attempt)) co_return std::unexpected(io_error_of(errno));
  TaskGroup clock(reactor_->ready());
  Future<Done> over = reactor_->sleep_until(deadline);
  clock.spawn(expire(std::move(over), attempt));
  const IoStatus status = co_await std::move(future);
  if (!status) co_return std::unexpected(status.error());

  // The attempt is done with it: the same descriptor enters epoll anew, with the socket as its target.
  Descriptor connected = attempt.take();
  poller_->remove(connected.get());
  std::unique_ptr<Socket> socket = LinuxSocket::adopt(std::move(connected), *poller_, reactor_->ready());
  if (socket == nullptr) co_return std::unexpected(io_error_of(errno));
  co_return socket;
}

}  // namespace highwater::io
