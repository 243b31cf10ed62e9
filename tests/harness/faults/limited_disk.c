// The device of limited_disk.py: a FUSE server for one file, which backs a loop device. Every request of the kernel
// passes here, so the limits also hold for write-back and for reads.
//
//   limited_disk FUSE_DESCRIPTOR IMAGE_DESCRIPTOR BYTES MOUNT_POINT
//
// Each line on standard input is a command, and is answered with the counts of reads, writes, syncs, bytes read and
// bytes written.
//   limit OPERATIONS_PER_SECOND BYTES_PER_SECOND SYNC_NS   0: no limit
//   cut SEED   loses the unsynced blocks, or a random half of them if SEED is not 0, and fails all requests
//   cut SEED REQUESTS MAGIC   the same when that many further requests have arrived. Unless MAGIC is 0, only writes
//                             that begin with these four bytes count.
//   hang       answers no request until `resume`
//   restore    serves requests again
//   uncached SETTING   from now on a write is durable when it is answered, and every request takes SYNC_NS. SETTING is
//                      the loop device's queue/write_cache, which the parent has set to "write through".
//   cached     the parent has reset that setting
//   count
// At the end of the input it unmounts MOUNT_POINT and resets SETTING, in case its parent was killed.
//
// The image has two places for each block. The first write after a sync goes to the other one, so a cut copies nothing.
// An image of only BYTES has one place, and a cut loses nothing.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { block_bytes = 4096, operation_bytes_max = 256 << 10, queue_max = 1024 };
enum { in_second_place = 1, is_unsynced = 2 };
static const int64_t ns_per_second = 1000000000;
// An idle device saves up this much of each limit.
static const int64_t burst_ns = 10000000;

struct request {
  uint64_t unique;
  uint32_t opcode, size;
  uint64_t offset;
  int error;
  int64_t due_ns;
};

static int fuse, image;
static uint64_t device_bytes;
static uint8_t* block_flags;
static uint32_t* unsynced;
static size_t unsynced_count;
static bool has_power = true, has_cache = true, has_two_places, is_hung;
static unsigned cut_seed, requests_until_cut, cut_magic;
static char cache_setting[128];
static long operations_per_second, bytes_per_second, sync_ns;
static int64_t operations_used_until, bytes_used_until;
static unsigned long reads, writes, syncs, bytes_read, bytes_written;
// Requests are answered in the order of their arrival.
static struct request queue[queue_max];
static size_t queue_begin, queue_end;
// The data of a write request begins at the second block, as direct I/O requires.
static _Alignas(block_bytes) char buffer[block_bytes + operation_bytes_max + block_bytes];
static char* const data = buffer + block_bytes;

static int64_t now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * ns_per_second + now.tv_nsec;
}

static int64_t later(int64_t one, int64_t other) { return one > other ? one : other; }

static void reply(uint64_t unique, int error, const void* body, size_t size) {
  struct fuse_out_header header = {.len = sizeof header + (error == 0 ? size : 0), .error = -error, .unique = unique};
  const struct iovec parts[] = {{&header, sizeof header}, {(void*)body, size}};
  if (writev(fuse, parts, error == 0 ? 2 : 1) < 0 && errno != ENOENT) perror("limited_disk: reply");
}

// Between `data` and the current places of the blocks.
static int transfer(const struct request* request) {
  const uint64_t first = request->offset / block_bytes, end = first + request->size / block_bytes;
  for (uint64_t begin = first, next; begin < end; begin = next) {
    const int place = block_flags[begin] & in_second_place;
    for (next = begin + 1; next < end && (block_flags[next] & in_second_place) == place;) ++next;
    char* const memory = data + (begin - first) * block_bytes;
    const size_t size = (next - begin) * block_bytes;
    const off_t at = begin * block_bytes + (place ? device_bytes : 0);
    const ssize_t done = request->opcode == FUSE_READ ? pread(image, memory, size, at) : pwrite(image, memory, size, at);
    if (done != (ssize_t)size) return EIO;
  }
  return 0;
}

static int store(const struct request* request) {
  if (!has_two_places) return transfer(request);
  for (uint64_t block = request->offset / block_bytes; block < (request->offset + request->size) / block_bytes; ++block) {
    if (block_flags[block] & is_unsynced) continue;
    block_flags[block] ^= in_second_place | is_unsynced;
    if (has_cache) unsynced[unsynced_count++] = block;
  }
  return transfer(request);
}

static void keep_unsynced(void) {
  while (unsynced_count > 0) block_flags[unsynced[--unsynced_count]] &= ~is_unsynced;
}

// Without a cache, only the writes in the queue are unsynced. `are_at_risk` moves their blocks to the list.
static void settle(const struct request* request, bool are_at_risk) {
  for (uint64_t block = request->offset / block_bytes; block < (request->offset + request->size) / block_bytes; ++block) {
    if (are_at_risk && (block_flags[block] & is_unsynced)) unsynced[unsynced_count++] = block;
    block_flags[block] &= ~is_unsynced;
  }
}

static void cut_power(unsigned seed) {
  requests_until_cut = 0;
  if (!has_power) return;
  const bool loses_all = seed == 0;
  for (size_t i = queue_begin; !has_cache && i < queue_end; ++i)
    if (queue[i % queue_max].opcode == FUSE_WRITE) settle(&queue[i % queue_max], true);
  for (size_t i = 0; i < unsynced_count; ++i)
    if (loses_all || rand_r(&seed) % 2 == 0) block_flags[unsynced[i]] ^= in_second_place;
  keep_unsynced();
  has_power = false;
}

static void enqueue(struct request request) {
  const bool is_valid = (request.offset | request.size) % block_bytes == 0 && request.size <= operation_bytes_max &&
                        request.offset + request.size <= device_bytes;
  const bool counts = cut_magic == 0 || (request.opcode == FUSE_WRITE && memcmp(data, &cut_magic, 4) == 0);
  if (counts && requests_until_cut > 0 && --requests_until_cut == 0) cut_power(cut_seed);
  if (!has_power || !is_valid) return reply(request.unique, EIO, NULL, 0);
  const int64_t now = now_ns();
  operations_used_until = later(operations_used_until, now - burst_ns);
  bytes_used_until = later(bytes_used_until, now - burst_ns);
  if (operations_per_second > 0) operations_used_until += ns_per_second / operations_per_second;
  if (bytes_per_second > 0) bytes_used_until += request.size * ns_per_second / bytes_per_second;
  request.due_ns = later(now, later(operations_used_until, bytes_used_until));
  if (request.opcode == FUSE_FSYNC || !has_cache) request.due_ns += sync_ns;
  if (request.opcode == FUSE_WRITE) request.error = store(&request);
  queue[queue_end++ % queue_max] = request;
}

static void complete(const struct request* request) {
  if (!has_power) return reply(request->unique, EIO, NULL, 0);
  if (request->opcode == FUSE_READ) {
    ++reads;
    bytes_read += request->size;
    reply(request->unique, transfer(request), data, request->size);
  } else if (request->opcode == FUSE_WRITE) {
    ++writes;
    bytes_written += request->size;
    if (!has_cache) settle(request, false);
    const struct fuse_write_out written = {.size = request->size};
    reply(request->unique, request->error, &written, sizeof written);
  } else {
    ++syncs;
    keep_unsynced();
    reply(request->unique, 0, NULL, 0);
  }
}

// False when the file system is gone.
static bool receive(void) {
  struct fuse_in_header header;
  char* const message = data - sizeof(struct fuse_write_in) - sizeof header;
  if (read(fuse, message, buffer + sizeof buffer - message) < 0) return errno != ENODEV;
  memcpy(&header, message, sizeof header);
  struct fuse_write_in range;  // that of a read has the same layout
  memcpy(&range, message + sizeof header, sizeof range);
  switch (header.opcode) {
    case FUSE_INIT: {
      const struct fuse_init_out init = {.major = FUSE_KERNEL_VERSION,
                                         .minor = FUSE_KERNEL_MINOR_VERSION,
                                         .flags = FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES,
                                         .max_background = queue_max / 2,
                                         .congestion_threshold = queue_max / 2,
                                         .max_write = operation_bytes_max,
                                         .max_pages = operation_bytes_max / block_bytes};
      reply(header.unique, 0, &init, sizeof init);
      break;
    }
    case FUSE_GETATTR: {
      const struct fuse_attr_out facts = {
          .attr_valid = UINT32_MAX, .attr = {.ino = 1, .size = device_bytes, .mode = S_IFREG | 0600, .nlink = 1}};
      reply(header.unique, 0, &facts, sizeof facts);
      break;
    }
    case FUSE_OPEN: {
      const struct fuse_open_out opened = {.open_flags = FOPEN_DIRECT_IO};
      reply(header.unique, 0, &opened, sizeof opened);
      break;
    }
    case FUSE_READ:
    case FUSE_WRITE:
      enqueue((struct request){header.unique, header.opcode, range.size, range.offset, 0, 0});
      break;
    case FUSE_FSYNC:
      enqueue((struct request){header.unique, header.opcode, 0, 0, 0, 0});
      break;
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_INTERRUPT:
      break;
    default:
      reply(header.unique, ENOSYS, NULL, 0);
  }
  return true;
}

// False at the end of the input. The parent waits for each answer, so a read returns one line.
static bool obey(void) {
  char line[128] = {0};
  if (read(STDIN_FILENO, line, sizeof line - 1) <= 0) return false;
  if (sscanf(line, "cut %u %u %u", &cut_seed, &requests_until_cut, &cut_magic) == 1) cut_power(cut_seed);
  if (strcmp(line, "hang\n") == 0) is_hung = true;
  if (strcmp(line, "resume\n") == 0) is_hung = false;
  if (strcmp(line, "restore\n") == 0) has_power = true;
  if (sscanf(line, "uncached %127s", cache_setting) == 1) {
    keep_unsynced();
    has_cache = false;
  }
  if (strcmp(line, "cached\n") == 0) has_cache = true;
  sscanf(line, "limit %ld %ld %ld", &operations_per_second, &bytes_per_second, &sync_ns);
  dprintf(STDOUT_FILENO, "%lu %lu %lu %lu %lu\n", reads, writes, syncs, bytes_read, bytes_written);
  return true;
}

// The setting outlasts the detaching of the loop device, whose next user would get no syncs.
static int reset_cache_setting(void) { return !has_cache && dprintf(open(cache_setting, O_WRONLY), "write back") < 0; }

int main(int count, char** arguments) {
  if (count != 5) return 2;
  fuse = atoi(arguments[1]);
  image = atoi(arguments[2]);
  device_bytes = strtoull(arguments[3], NULL, 10);
  has_two_places = (uint64_t)lseek(image, 0, SEEK_END) > device_bytes;
  block_flags = calloc(device_bytes / block_bytes, sizeof *block_flags);
  unsynced = calloc(device_bytes / block_bytes, sizeof *unsynced);
  if (block_flags == NULL || unsynced == NULL) return 1;
  // A disk does not wait for a busy CPU, nor for the write-back that it carries out itself.
  sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1});
  prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
  for (;;) {
    while (!is_hung && queue_begin < queue_end && queue[queue_begin % queue_max].due_ns <= now_ns())
      complete(&queue[queue_begin++ % queue_max]);
    const int64_t wait_ns = later(0, queue[queue_begin % queue_max].due_ns - now_ns());
    const struct timespec wait = {wait_ns / ns_per_second, wait_ns % ns_per_second};
    struct pollfd inputs[] = {{STDIN_FILENO, POLLIN, 0}, {fuse, queue_end - queue_begin < queue_max ? POLLIN : 0, 0}};
    ppoll(inputs, 2, !is_hung && queue_begin < queue_end ? &wait : NULL, NULL);
    if (inputs[1].revents != 0 && !receive()) return reset_cache_setting();
    if (inputs[0].revents != 0 && !obey()) break;
  }
  // First, so that the unmount does not wait for this process.
  close(fuse);
  reset_cache_setting();
  umount2(arguments[4], MNT_DETACH);
  return 0;
}
