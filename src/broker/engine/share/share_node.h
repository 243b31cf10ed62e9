// What the cores of a broker share for share groups: the settings, the sessions and the way to each core's ShareLeader.
// A member may use its session on any connection and the limit holds for the broker, so there is one table, behind a
// mutex. Any core may call.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "broker/engine/routing/cores.h"
#include "broker/engine/share/share_metrics.h"
#include "broker/machines/share/sessions.h"
#include "broker/machines/share/settings.h"

namespace highwater::engine {

class SharePartitions;

class ShareNode : public std::enable_shared_from_this<ShareNode> {
 public:
  // Kept with a connection. When its last copy goes, the sessions that it opened end.
  using Connection = std::shared_ptr<const void>;

  ShareNode(Cores& cores, const configs::ConfigMap& broker);

  const share::Settings& settings() const { return settings_; }

  // Fills `connection` if it is empty; it must not come from anywhere else.
  Result<share::SessionFetch, api::ErrorCode> begin_fetch(share::SessionRequest request, Connection& connection);
  Result<share::MemberHandle, api::ErrorCode> begin_acknowledge(const share::SessionRequest& request);
  void note_error(const share::Member& member, const TopicPartition& partition);
  // Ends the session and releases its records.
  void close(const share::MemberHandle& member);
  ShareSessionSample sample() const;

  // Runs `work(SharePartitions&)` on `core` in a later turn, unless that core has shut down by then.
  template <class Work>
  void post(CoreIndex core, Work work) {
    cores_.post(core, [self = shared_from_this(), core, work = std::move(work)]() mutable {
      if (SharePartitions* there = self->on(core)) work(*there);
    });
  }
  // Only for `core` itself to read and write.
  SharePartitions*& on(CoreIndex core) { return by_core_[core]; }

 private:
  struct OpenConnection;

  void disconnect(std::uint64_t connection);
  void release_records(const share::MemberHandle& member);

  Cores& cores_;
  const share::Settings settings_;
  std::vector<SharePartitions*> by_core_;
  mutable std::mutex mutex_;  // guards the rest
  share::Sessions sessions_;
  std::uint64_t last_connection_ = 0;
};

}  // namespace highwater::engine
