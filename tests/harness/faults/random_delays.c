// Pauses threads at random system calls, as a loaded machine does, so that races between a test and its servers show.
// Loaded with LD_PRELOAD by with_product.sh when HIGHWATER_DELAYS is set.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <liburing.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { calls_per_delay = 40, shortest_us = 500, doublings = 10, allowance_us = 30000, lifetime_per_delay = 3 };

static __thread uint64_t state;
static __thread int64_t born_us, delayed_us;

static int64_t now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (now.tv_sec * 1000000) + (now.tv_nsec / 1000);
}

static uint64_t next_random(void) {
  if (state == 0) {
    born_us = now_us();
    state = ((uint64_t)born_us * 0x9E3779B97F4A7C15U) | 1U;
  }
  state ^= state << 13U;
  state ^= state >> 7U;
  state ^= state << 17U;
  return state;
}

// From 0.5 to 256 ms, and for about a third of a thread's life at most, so that tests still end.
static void maybe_delay(void) {
  if (next_random() % calls_per_delay != 0) return;
  const int64_t delay_us = (int64_t)shortest_us << (next_random() % doublings);
  if (delayed_us + (delay_us / 4) > allowance_us + ((now_us() - born_us) / lifetime_per_delay)) return;
  delayed_us += delay_us;
  const int error = errno;
  usleep((useconds_t)delay_us);
  errno = error;
}

#define DELAYED(type, name, parameters, arguments)                       \
  type name parameters {                                                 \
    static __thread __typeof__(&name) real;                              \
    if (real == NULL) real = (__typeof__(&name))dlsym(RTLD_NEXT, #name); \
    maybe_delay();                                                       \
    const type result = real arguments;                                  \
    maybe_delay();                                                       \
    return result;                                                       \
  }

DELAYED(ssize_t, write, (int fd, const void* data, size_t size), (fd, data, size))
DELAYED(ssize_t, writev, (int fd, const struct iovec* parts, int count), (fd, parts, count))
DELAYED(ssize_t, send, (int fd, const void* data, size_t size, int flags), (fd, data, size, flags))
DELAYED(ssize_t, sendmsg, (int fd, const struct msghdr* message, int flags), (fd, message, flags))
DELAYED(ssize_t, recv, (int fd, void* data, size_t size, int flags), (fd, data, size, flags))
DELAYED(int, epoll_wait, (int fd, struct epoll_event* events, int count, int timeout), (fd, events, count, timeout))
DELAYED(int, io_uring_submit_and_wait, (struct io_uring * ring, unsigned count), (ring, count))
DELAYED(int, fdatasync, (int fd), (fd))
DELAYED(int, fsync, (int fd), (fd))
DELAYED(int, rename, (const char* from, const char* to), (from, to))
DELAYED(int, listen, (int fd, int backlog), (fd, backlog))
DELAYED(int, shutdown, (int fd, int how), (fd, how))

// Python signals while it holds the mutex of its interpreter lock. A pause there stops all its threads, so that three
// of them stall it.
extern int Py_IsInitialized(void) __attribute__((weak));

int pthread_cond_signal(pthread_cond_t* condition) {
  static __thread __typeof__(&pthread_cond_signal) real;
  if (real == NULL) real = (__typeof__(&pthread_cond_signal))dlsym(RTLD_NEXT, "pthread_cond_signal");
  if (Py_IsInitialized != NULL) return real(condition);
  maybe_delay();
  const int result = real(condition);
  maybe_delay();
  return result;
}
