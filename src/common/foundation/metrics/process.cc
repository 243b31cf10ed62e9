#include "common/foundation/metrics/process.h"

#include <dirent.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fstream>

#include "common/foundation/base/allocator.h"

namespace highwater::metrics {
namespace {

std::optional<std::int64_t> open_descriptors() {
  constexpr const char* path = "/proc/self/fd";
  if (struct stat status{}; stat(path, &status) == 0 && status.st_size > 0) return status.st_size;  // Linux 6.2
  DIR* directory = opendir(path);
  if (directory == nullptr) return std::nullopt;
  std::int64_t count = -3;  // ".", ".." and the directory's own descriptor
  while (readdir(directory) != nullptr) ++count;
  closedir(directory);
  return count;
}

}  // namespace

double cpu_seconds(int who) {
  rusage usage{};
  getrusage(who, &usage);
  return static_cast<double>(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
         static_cast<double>(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

void write_process_metrics(TextWriter& out) {
  out.counter("process_cpu_seconds_total", "User and system CPU time.").add(cpu_seconds(RUSAGE_SELF));
  if (const auto count = open_descriptors()) out.gauge("process_open_fds", "Open file descriptors.").add(*count);
  if (rlimit limit{}; getrlimit(RLIMIT_NOFILE, &limit) == 0)
    out.gauge("process_max_fds", "Maximum number of open file descriptors.").add(limit.rlim_cur);
  if (std::int64_t mapped = 0, resident = 0; std::ifstream("/proc/self/statm") >> mapped >> resident)
    out.gauge("process_resident_memory_bytes", "Resident memory.").add(resident * sysconf(_SC_PAGESIZE));
}

void write_allocator_metrics(TextWriter& out) {
  std::uint64_t epoch = 1;  // writing it refreshes the statistics
  if (mallctl == nullptr || mallctl("epoch", nullptr, nullptr, &epoch, sizeof epoch) != 0) return;
  const auto write = [&](const char* statistic, const char* name, const char* help) {
    std::size_t bytes = 0;
    std::size_t size = sizeof bytes;
    if (mallctl(statistic, &bytes, &size, nullptr, 0) == 0) out.gauge(name, help).add(bytes);
  };
  write("stats.allocated", "highwater_allocator_allocated_bytes", "Memory that the process has allocated.");
  write("stats.resident", "highwater_allocator_resident_bytes",
        "Upper bound of the allocator's resident memory, including pages kept for reuse.");
}

}  // namespace highwater::metrics
