// Disk faults for one process, loaded with LD_PRELOAD by faulty_disk.py. A fault is on while the file of its name
// exists in the directory $FAULTY_DISK. That file holds "NUMBER PATH", and applies to paths that begin with PATH.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

enum { block_bytes = 4096, poll_us = 10000 };

struct fault {
  long long number;
  char path[PATH_MAX];
};

static bool read_fault(const char* name, struct fault* fault) {
  const char* directory = getenv("FAULTY_DISK");
  char path[PATH_MAX];
  if (directory == NULL) return false;
  snprintf(path, sizeof path, "%s/%s", directory, name);
  FILE* file = fopen(path, "re");
  if (file == NULL) return false;
  const bool is_read = fscanf(file, "%lld %4095[^\n]", &fault->number, fault->path) == 2;
  fclose(file);
  return is_read;
}

static bool covers(const struct fault* fault, const char* path) {
  return strncmp(path, fault->path, strlen(fault->path)) == 0;
}

static bool applies(const char* name, int fd, struct fault* fault) {
  if (!read_fault(name, fault)) return false;
  char link[64];
  char path[PATH_MAX] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  return readlink(link, path, sizeof path - 1) > 0 && covers(fault, path);
}

static int fail_with(int error) {
  errno = error;
  return -1;
}

static void delay_sync(int fd) {
  struct fault fault;
  while (applies("hung", fd, &fault)) usleep(poll_us);
  if (applies("slow", fd, &fault)) usleep((useconds_t)(fault.number * 1000));
}

static int write_error(int fd) {
  struct fault fault;
  if (fd <= STDERR_FILENO) return 0;  // tests read the log of the process
  if (applies("full", fd, &fault)) return ENOSPC;
  return applies("unwritable", fd, &fault) ? EIO : 0;
}

// The number of the fault is a position in the file. A file that was renamed over the bad one is sound.
static bool is_unreadable(int fd, const struct iovec* parts, int count, off_t start) {
  struct fault fault;
  struct stat file;
  struct stat bad;
  if (!read_fault("unreadable", &fault) || fstat(fd, &file) != 0 || stat(fault.path, &bad) != 0) return false;
  off_t end = start;
  for (int i = 0; i < count; ++i) end += (off_t)parts[i].iov_len;
  const off_t block = fault.number - fault.number % block_bytes;
  return file.st_ino == bad.st_ino && file.st_dev == bad.st_dev && start < block + block_bytes && end > block;
}

int fsync(int fd) {
  delay_sync(fd);
  return REAL(fsync)(fd);
}

int fdatasync(int fd) {
  delay_sync(fd);
  return REAL(fdatasync)(fd);
}

int syncfs(int fd) {
  delay_sync(fd);
  return REAL(syncfs)(fd);
}

ssize_t write(int fd, const void* bytes, size_t size) {
  const int error = write_error(fd);
  return error != 0 ? fail_with(error) : REAL(write)(fd, bytes, size);
}

ssize_t pwritev(int fd, const struct iovec* parts, int count, off_t start) {
  const int error = write_error(fd);
  return error != 0 ? fail_with(error) : REAL(pwritev)(fd, parts, count, start);
}

ssize_t preadv(int fd, const struct iovec* parts, int count, off_t start) {
  return is_unreadable(fd, parts, count, start) ? fail_with(EIO) : REAL(preadv)(fd, parts, count, start);
}

ssize_t pread(int fd, void* bytes, size_t size, off_t start) {
  const struct iovec part = {bytes, size};
  return preadv(fd, &part, 1, start);
}

// An unreadable block is never in the page cache.
ssize_t preadv2(int fd, const struct iovec* parts, int count, off_t start, int flags) {
  if (is_unreadable(fd, parts, count, start)) return fail_with((flags & RWF_NOWAIT) != 0 ? EAGAIN : EIO);
  return REAL(preadv2)(fd, parts, count, start, flags);
}

int statvfs(const char* path, struct statvfs* facts) {
  struct fault fault;
  const int result = REAL(statvfs)(path, facts);
  if (result == 0 && read_fault("full", &fault) && covers(&fault, path)) facts->f_bavail = facts->f_bfree = 0;
  return result;
}

// io_uring would go past the functions above.
int io_uring_queue_init(unsigned entries, void* ring, unsigned flags) { return -ENOSYS; }

// So would sendfile, which is used only for what mincore or cachestat finds in the page cache.
int mincore(void* start, size_t length, unsigned char* pages) { return fail_with(ENOSYS); }

long syscall(long number, ...) {
  enum { cachestat_number = 451, arguments_max = 6 };
  if (number == cachestat_number) return fail_with(ENOSYS);
  long argument[arguments_max];
  va_list list;
  va_start(list, number);
  for (int i = 0; i < arguments_max; ++i) argument[i] = va_arg(list, long);
  va_end(list);
  return REAL(syscall)(number, argument[0], argument[1], argument[2], argument[3], argument[4], argument[5]);
}
