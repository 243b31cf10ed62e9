#include "broker/server/network/listing_memory.h"

#include <algorithm>
#include <array>

namespace highwater::server {
namespace {

// What a listing takes while it is both a message and its encoding.
constexpr std::size_t bytes_per_listed_item = 256;
constexpr std::size_t bytes_per_encoded_byte = 8;
// Until an API has responded once.
constexpr std::size_t first_listing_bytes = 2 << 20;

}  // namespace

bool is_always_listing(api::ApiKey key) {
  using enum api::ApiKey;
  static constexpr std::array keys{consumer_group_describe,
                                   describe_acls,
                                   describe_client_quotas,
                                   describe_delegation_token,
                                   describe_groups,
                                   describe_log_dirs,
                                   describe_producers,
                                   describe_share_group_offsets,
                                   describe_topic_partitions,
                                   describe_transactions,
                                   describe_user_scram_credentials,
                                   list_config_resources,
                                   list_groups,
                                   list_partition_reassignments,
                                   list_transactions,
                                   share_group_describe,
                                   streams_group_describe};
  return std::ranges::find(keys, key) != keys.end();
}

io::Future<io::MemoryPool::Lease> ListingMemory::reserve(api::ApiKey key, std::size_t items) {
  const auto recent = recent_bytes_.find(key);
  io::MemoryPool& pool = key == api::ApiKey::metadata ? metadata_ : others_;
  return pool.reserve(std::max(std::max(items, listing_items_min) * bytes_per_listed_item,
                               recent != recent_bytes_.end() ? recent->second : first_listing_bytes));
}

// Rises at once and falls slowly, so that short listings between long ones do not admit too many.
void ListingMemory::note_encoded(api::ApiKey key, std::size_t bytes) {
  std::size_t& recent = recent_bytes_[key];
  recent = std::max(bytes * bytes_per_encoded_byte, recent - recent / 16);
}

}  // namespace highwater::server
