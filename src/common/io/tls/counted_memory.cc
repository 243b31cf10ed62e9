#include "common/io/tls/counted_memory.h"

#include <malloc.h>
#include <openssl/crypto.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "common/foundation/base/counted.h"

namespace highwater::io::tls {
namespace {

void count_block(void* block, std::int64_t sign) {
  if (block == nullptr) return;
  const auto bytes = static_cast<std::int64_t>(malloc_usable_size(block));
  counted_bytes(StateKind::connections).fetch_add(sign * bytes, std::memory_order_relaxed);
}

void* counted_malloc(std::size_t size, const char* /*file*/, int /*line*/) {
  void* const block = size != 0 ? std::malloc(size) : nullptr;
  count_block(block, 1);
  return block;
}

void counted_free(void* block, const char* /*file*/, int /*line*/) {
  count_block(block, -1);
  std::free(block);
}

void* counted_realloc(void* block, std::size_t size, const char* file, int line) {
  if (size == 0) {
    counted_free(block, file, line);
    return nullptr;
  }
  count_block(block, -1);
  void* const moved = std::realloc(block, size);
  count_block(moved != nullptr ? moved : block, 1);
  return moved;
}

}  // namespace

void count_openssl_memory() { CRYPTO_set_mem_functions(counted_malloc, counted_realloc, counted_free); }

}  // namespace highwater::io::tls
