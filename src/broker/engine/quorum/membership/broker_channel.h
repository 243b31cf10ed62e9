// A connection to another broker, at the address that the metadata gives for a listener.
#pragma once

#include <string>

#include "common/io/task.h"
#include "common/link/peers.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

// The arguments must outlive the task.
io::Task<link::Peers::Dialled> broker_channel(link::Peers& peers, const metadata::ImageHandle& image,
                                              const std::string& listener, NodeId node);

}  // namespace highwater::engine
