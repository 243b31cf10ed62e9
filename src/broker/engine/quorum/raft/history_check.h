// Whether a leader's log holds what this broker knows as committed. Controllers that were emptied or restored keep
// their cluster id and use offsets and epochs again, so Raft's own rules would truncate the broker's copy or continue
// it with unrelated records. Used on core 0. docs/dev/formats/metadata-log.md, "Controllers that lost metadata".
#pragma once

#include <cstdint>
#include <memory>

#include "broker/engine/quorum/metadata_log/metadata_log.h"
#include "broker/engine/quorum/raft/controller_link.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::engine {

class HistoryCheck {
 public:
  enum class Finding : std::uint8_t {
    follow,     // the response may be handled
    ask_again,  // the leader cannot tell yet
    lost,       // the leader's log lacks committed records
  };
  HistoryCheck(io::Reactor& reactor, MetadataLog& metadata_log, ControllerLink& link)
      : reactor_(reactor), metadata_log_(metadata_log), link_(link) {}

  // `request` is a fetch to which the controller on `channel` has answered with `error` in `epoch`. A leader is sent
  // one more fetch per connection.
  io::Task<Finding> check(std::shared_ptr<link::Channel> channel, messages::FetchRequest request, api::ErrorCode error,
                          Epoch epoch);

 private:
  io::Task<Finding> compare_last_committed(std::shared_ptr<link::Channel> channel, messages::FetchRequest request);
  io::Task<Finding> watch_older_leader(std::shared_ptr<link::Channel> channel, messages::FetchRequest request,
                                       Epoch epoch);

  // A leader of an epoch before that of this log's last record.
  struct OlderLeader {
    Epoch epoch = no_epoch;
    Instant first_seen;
    Offset high_watermark = no_offset;
    int advances = 0;  // of the high watermark, since first_seen
  };

  io::Reactor& reactor_;
  MetadataLog& metadata_log_;
  ControllerLink& link_;
  std::weak_ptr<link::Channel> checked_;  // a process does not lose committed records while it keeps a connection
  OlderLeader older_;
};

}  // namespace highwater::engine
