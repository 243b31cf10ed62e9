// The connection and metadata settings of clients, for the library and the tools; the others are read in the producer,
// consumer and admin modules. setting_keys.h lists all keys. Kafka: CommonClientConfigs.
#pragma once

#include <optional>
#include <string_view>

#include "client/cluster/cluster.h"
#include "common/foundation/base/setting_reader.h"

namespace highwater::client {

// `host:port`, also with a listener's name before it, and an IPv6 address in brackets.
std::optional<io::Address> parse_server(std::string_view text);

// security.protocol, client.id and the timeouts of connections and requests.
void read_channel(SettingReader& reader, link::ChannelOptions& channel);
// read_channel(), and the settings about metadata and reconnecting. The bootstrap list is the caller's.
void read_cluster(SettingReader& reader, ClusterOptions& cluster);
}  // namespace highwater::client
