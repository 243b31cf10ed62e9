#include "services/connect/tasks/socket_watcher.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <utility>

namespace highwater::connect {
namespace {

bool watch_once(int epoll, int socket) {
  epoll_event event{.events = EPOLLIN | EPOLLONESHOT, .data = {.fd = socket}};
  return ::epoll_ctl(epoll, EPOLL_CTL_MOD, socket, &event) == 0 ||
         ::epoll_ctl(epoll, EPOLL_CTL_ADD, socket, &event) == 0;
}

}  // namespace

SocketWatcher::~SocketWatcher() {
  if (!thread_.joinable()) return;
  ::eventfd_write(stop_.get(), 1);
  thread_.join();
}

bool SocketWatcher::watch(int socket, std::function<void()> wake) {
  const std::lock_guard lock(mutex_);
  if (!thread_.joinable() && !start()) return false;
  wakers_[socket] = std::move(wake);
  return watch_once(epoll_.get(), socket);
}

bool SocketWatcher::start() {
  epoll_ = io::Descriptor(::epoll_create1(EPOLL_CLOEXEC));
  stop_ = io::Descriptor(::eventfd(0, EFD_CLOEXEC));
  if (!watch_once(epoll_.get(), stop_.get())) return false;
  thread_ = std::thread([this] { run(); });
  return true;
}

void SocketWatcher::run() {
  for (epoll_event event{};;) {
    if (::epoll_wait(epoll_.get(), &event, 1, -1) != 1) continue;
    const int socket = event.data.fd;
    if (socket == stop_.get()) return;
    std::unique_lock lock(mutex_);
    const auto waker = wakers_.extract(socket);
    lock.unlock();
    if (waker) waker.mapped()();
  }
}

}  // namespace highwater::connect
