// For tests of this room: the door of a test node to others, which answers as far as followers ask. One session per
// connection.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "broker/engine/test_node/test_node.h"
#include "common/foundation/wire/writer.h"
#include "common/io/socket.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"

namespace highwater::engine {

inline constexpr std::uint16_t test_port = 9092;

class TestListener {
 public:
  // Listens from now on; the node outlives it.
  explicit TestListener(TestNode& node);

  bool reads_ahead = true;                 // else it skips those tags, as Apache Kafka does
  std::int32_t partition_bytes_asked = 0;  // the last time
  std::uint64_t fetches = 0;
  std::uint64_t partitions_named = 0;  // in all requests
  std::uint64_t delays_allowed = 0;    // fetches that let a new high watermark wait

 private:
  struct Wish {
    messages::FetchRequest::FetchPartition asked;
    Offset told_watermark = no_offset;
    Offset told_start = no_offset;
  };
  struct Session {
    std::int32_t id = 0;
    std::int32_t epoch = 0;
    std::map<TopicPartition, Wish> wishes;
  };

  io::Task<void> accept();
  io::Task<void> serve(std::unique_ptr<io::Socket> socket);
  io::Task<wire::Writer> answer(Slice frame, Session& session);
  io::Task<messages::FetchResponse> fetch(messages::FetchRequest request, Session& session);

  TestNode& node_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
