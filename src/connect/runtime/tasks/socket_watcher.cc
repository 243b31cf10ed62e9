#include "connect/runtime/tasks/socket_watcher.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <utility>

#include "common/io/linux/start_thread.h"

namespace highwater::connect {
namespace {

bool watch_once(int epoll, int socket) {
  epoll_event event{.events = EPOLLIN | EPOLLONESHOT, .data = {.fd = socket}};
  return ::epoll_ctl(epoll, EPOLL_CTL_MOD, socket, &event) == 0 ||
         ::epoll_ctl(epoll, EPOLL_CTL_ADD, socket, &event) == 0;
}

}  // namespace

SocketWatcher::~SocketWatcher() {
  if (!is_running_) return;
  ::eventfd_write(stop_.get(), 1);
  pthread_join(thread_, nullptr);
}

bool SocketWatcher::watch(int socket, std::function<void()> wake) {
  const std::lock_guard lock(mutex_);
  if (!is_running_ && !start()) return false;
  wakers_[socket] = std::move(wake);
  return watch_once(epoll_.get(), socket);
}

bool SocketWatcher::start() {
  epoll_ = io::Descriptor(::epoll_create1(EPOLL_CLOEXEC));
  stop_ = io::Descriptor(::eventfd(0, EFD_CLOEXEC));
  if (!watch_once(epoll_.get(), stop_.get())) return false;
  const auto body = [](void* watcher) -> void* {
    static_cast<SocketWatcher*>(watcher)->run();
    return nullptr;
  };
  is_running_ = io::start_thread(thread_, body, this);
  return is_running_;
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
