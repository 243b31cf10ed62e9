// The records of topics as a tool reads them: a partition, whole topics, or whatever a group gives to this member. It
// looks for new partitions, keeps the group's heartbeats and commits what the tool has taken. The session must outlive
// it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/consumer/consumer.h"
#include "client/consumer/group_member.h"
#include "tools/frame/session.h"
#include "tools/questions/catalog.h"
#include "tools/questions/topic_filter.h"

namespace highwater::tools {

struct InboxOptions {
  client::ConsumerOptions consumer;
  std::optional<std::string> topic;       // or:
  std::optional<TopicFilter> filter;      // all topics that it takes
  std::optional<std::int32_t> partition;  // of the topic alone, from `offset` on
  Offset offset = no_offset;              // no_offset: where consumer.reset says
  std::optional<client::GroupOptions> group;
  bool commits = true;  // by itself, every commit_interval and at the end
  Duration commit_interval = Duration::from_seconds(5);
  Duration metadata_age_max = Duration::from_seconds(300);
};

class Inbox {
 public:
  Inbox(Session& session, InboxOptions options);

  struct Polled {
    client::PollResult result;
    client::GroupChange change;  // of a member, since the last poll
  };
  io::Task<Polled> poll();
  // The tool has taken everything below `offset`.
  void take(const PartitionName& partition, Offset offset) { taken_[partition] = offset; }
  // The code of each partition whose offset was to be committed.
  using Committed = std::map<PartitionName, api::ErrorCode>;
  io::Task<client::ClientResult<Committed>> commit();
  // Commits, and leaves the group.
  io::Task<bool> close();
  client::Consumer& consumer() { return consumer_; }

 private:
  io::Task<void> look_for_partitions();
  io::Task<void> keep_membership(client::GroupChange& change);
  io::Task<void> begin(client::GroupPartitions added);
  io::Task<void> join();
  io::Task<std::vector<std::string>> matching_topics();

  Session* session_;
  InboxOptions options_;
  client::Consumer consumer_;
  std::unique_ptr<client::GroupMember> member_;
  std::map<PartitionName, Offset> taken_;
  std::map<PartitionName, Offset> committed_;
  PartitionNames assigned_;  // without a group
  Instant next_look_;
  Instant next_commit_;
};

}  // namespace highwater::tools
