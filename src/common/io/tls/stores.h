// Loads the key store and trust store that the settings name. The format is detected from the content. These functions
// block on files and on key derivation. A failure names the key and the cause. Kafka: DefaultSslEngineFactory.
#pragma once

#include <cstddef>
#include <string>

#include "common/io/tls/settings.h"
#include "common/io/tls/store_formats.h"

namespace highwater::io::tls {

inline constexpr std::size_t store_bytes_max = 16 << 20;

// Either half is empty only if that store is not configured.
Result<Store> load_stores(const Settings& settings);

// A value that changes when a store file is written, replaced or removed.
std::string store_file_stamp(const Settings& settings);

}  // namespace highwater::io::tls
