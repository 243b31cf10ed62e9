// What the archive's programs and libraries use, and glibc 2.28 lacks. This library follows libc in the search order,
// so a definition here is used only where the system has none.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <link.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

char __libc_single_threaded = 0;

pid_t gettid(void) { return (pid_t)syscall(SYS_gettid); }

void arc4random_buf(void* buffer, size_t size) {
  for (size_t filled = 0; filled < size;) {
    const ssize_t count = getrandom((char*)buffer + filled, size - filled, 0);
    if (count < 0 && errno != EINTR) abort();
    if (count > 0) filled += (size_t)count;
  }
}

uint32_t arc4random(void) {
  uint32_t value = 0;
  arc4random_buf(&value, sizeof value);
  return value;
}

// A kernel before 5.11 responds with ENOSYS, as it does through a newer glibc.
int epoll_pwait2(int epoll, struct epoll_event* events, int count, const struct timespec* timeout,
                 const sigset_t* mask) {
  return (int)syscall(SYS_epoll_pwait2, epoll, events, count, timeout, mask, (size_t)(NSIG / 8));
}

// On x86-64 and arm64, struct stat and struct stat64 are the kernel's.
static int stat_at(int folder, const char* path, void* status, int flags) {
  return (int)syscall(SYS_newfstatat, folder, path, status, flags);
}
#define DEFINE_STAT(suffix)                                                                                          \
  int stat##suffix(const char* path, void* status) { return stat_at(AT_FDCWD, path, status, 0); }                    \
  int lstat##suffix(const char* path, void* status) { return stat_at(AT_FDCWD, path, status, AT_SYMLINK_NOFOLLOW); } \
  int fstat##suffix(int file, void* status) { return (int)syscall(SYS_fstat, file, status); }                        \
  int fstatat##suffix(int folder, const char* path, void* status, int flags) {                                       \
    return stat_at(folder, path, status, flags);                                                                     \
  }
DEFINE_STAT()
DEFINE_STAT(64)

// Before glibc 2.34, libresolv has it under another name.
int res_search(const char* name, int class, int type, unsigned char* answer, int size) {
  int (*const search)(const char*, int, int, unsigned char*, int) = dlsym(RTLD_DEFAULT, "__res_search");
  return search(name, class, type, answer, size);
}

// For the crash report.
const char* sigabbrev_np(int number) {
  static const char* const names[NSIG] = {
      [SIGHUP] = "HUP",   [SIGINT] = "INT",   [SIGQUIT] = "QUIT", [SIGILL] = "ILL",
      [SIGTRAP] = "TRAP", [SIGABRT] = "ABRT", [SIGBUS] = "BUS",   [SIGFPE] = "FPE",
      [SIGKILL] = "KILL", [SIGSEGV] = "SEGV", [SIGPIPE] = "PIPE", [SIGTERM] = "TERM"};
  return number > 0 && number < NSIG && names[number] != NULL ? names[number] : "NAL";
}

static const int64_t second = 1000000000;

// The older functions wait by the wall clock, which may be set meanwhile. The result is at most an hour ahead.
static struct timespec by_wall_clock(clockid_t clock, const struct timespec* deadline) {
  struct timespec now;
  clock_gettime(clock, &now);
  const int64_t seconds = deadline->tv_sec < now.tv_sec ? -1 : deadline->tv_sec - now.tv_sec;
  const int64_t left = seconds > 3600 ? 3600 * second : (seconds * second) + deadline->tv_nsec - now.tv_nsec;
  clock_gettime(CLOCK_REALTIME, &now);
  const int64_t nanoseconds = now.tv_nsec + (left > 0 ? left : 0);
  return (struct timespec){now.tv_sec + (nanoseconds / second), nanoseconds % second};
}

static int is_ahead(clockid_t clock, const struct timespec* deadline) {
  struct timespec now;
  clock_gettime(clock, &now);
  return now.tv_sec < deadline->tv_sec || (now.tv_sec == deadline->tv_sec && now.tv_nsec < deadline->tv_nsec);
}

// An early end is a spurious wake-up.
int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const struct timespec* deadline) {
  if (clock != CLOCK_MONOTONIC && clock != CLOCK_REALTIME) return EINVAL;
  const struct timespec end = by_wall_clock(clock, deadline);
  const int result = pthread_cond_timedwait(condition, mutex, &end);
  return result == ETIMEDOUT && is_ahead(clock, deadline) ? 0 : result;
}

int pthread_mutex_clocklock(pthread_mutex_t* mutex, clockid_t clock, const struct timespec* deadline) {
  if (clock != CLOCK_MONOTONIC && clock != CLOCK_REALTIME) return EINVAL;
  for (;;) {
    const struct timespec end = by_wall_clock(clock, deadline);
    const int result = pthread_mutex_timedlock(mutex, &end);
    if (result != ETIMEDOUT || !is_ahead(clock, deadline)) return result;
  }
}

struct Search {
  uintptr_t address;
  struct dl_find_object* result;
};

static int match_object(struct dl_phdr_info* object, size_t size, void* argument) {
  (void)size;
  const struct Search* const search = argument;
  uintptr_t start = UINTPTR_MAX;
  uintptr_t end = 0;
  void* frames = NULL;
  for (int i = 0; i < object->dlpi_phnum; ++i) {
    const ElfW(Phdr)* const segment = &object->dlpi_phdr[i];
    const uintptr_t address = object->dlpi_addr + segment->p_vaddr;
    if (segment->p_type == PT_GNU_EH_FRAME) frames = (void*)address;
    if (segment->p_type != PT_LOAD) continue;
    if (address < start) start = address;
    if (address + segment->p_memsz > end) end = address + segment->p_memsz;
  }
  if (search->address < start || search->address >= end) return 0;
  *search->result =
      (struct dl_find_object){.dlfo_map_start = (void*)start, .dlfo_map_end = (void*)end, .dlfo_eh_frame = frames};
  return 1;
}

// For the unwinder of libgcc, which does not read dlfo_link_map.
int _dl_find_object(void* address, struct dl_find_object* result) {
  struct Search search = {(uintptr_t)address, result};
  return dl_iterate_phdr(match_object, &search) != 0 ? 0 : -1;
}

// Before 2.34, libresolv has these only with a prefix. Kerberos and LDAP use them to find servers.
typedef const unsigned char* Message;

int dn_expand(Message start, Message end, Message name, char* text, int size) {
  int (*const old)(Message, Message, Message, char*, int) = dlsym(RTLD_DEFAULT, "__dn_expand");
  return old(start, end, name, text, size);
}

int res_query(const char* name, int class, int type, unsigned char* response, int size) {
  int (*const old)(const char*, int, int, unsigned char*, int) = dlsym(RTLD_DEFAULT, "__res_query");
  return old(name, class, type, response, size);
}

int res_nsearch(void* state, const char* name, int class, int type, unsigned char* response, int size) {
  int (*const old)(void*, const char*, int, int, unsigned char*, int) = dlsym(RTLD_DEFAULT, "__res_nsearch");
  return old(state, name, class, type, response, size);
}
