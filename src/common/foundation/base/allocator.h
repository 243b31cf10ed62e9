// jemalloc's controls.
#pragma once

#include <cstddef>
#include <string>

// Null in a program with another allocator.
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old, std::size_t* old_size, void* value, std::size_t size);

namespace highwater {

// Empties this thread's cache, and releases the pages that have been free for long. jemalloc does the latter only when
// an arena is used, so those of idle threads would stay.
inline void release_idle_memory() {
  if (mallctl == nullptr) return;
  mallctl("thread.tcache.flush", nullptr, nullptr, nullptr, 0);
  mallctl("arena.4096.decay", nullptr, nullptr, nullptr, 0);  // 4096: MALLCTL_ARENAS_ALL
}

// Empties this thread's cache, and releases all free pages of its arena.
inline void release_thread_memory() {
  unsigned arena = 0;
  std::size_t size = sizeof arena;
  if (mallctl == nullptr || mallctl("thread.arena", &arena, &size, nullptr, 0) != 0) return;
  mallctl("thread.tcache.flush", nullptr, nullptr, nullptr, 0);
  mallctl(("arena." + std::to_string(arena) + ".purge").c_str(), nullptr, nullptr, nullptr, 0);
}

// For a thread that mostly waits. Over hours, its cache would fill with megabytes of blocks of all sizes.
inline void disable_thread_cache() {
  bool is_enabled = false;
  if (mallctl != nullptr) mallctl("thread.tcache.enabled", nullptr, nullptr, &is_enabled, sizeof is_enabled);
}

}  // namespace highwater
