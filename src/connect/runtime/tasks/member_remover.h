// Removes the group members of closed consumers that could not leave, as during an outage of the brokers. Otherwise the
// next consumer would wait for their sessions, which start anew with the coordinator. Thread-safe.
#pragma once

#include <highwater/runtime.h>

#include <cstdint>
#include <deque>
#include <mutex>
#include <string>

namespace highwater::connect {

class MemberRemover {
 public:
  explicit MemberRemover(kafka::Runtime runtime);

  // Tries in the background for up to a day. `client` is the consumer's configuration. If it fails, the session
  // expires.
  void remove(kafka::Config client, std::string group, std::string member_id);

 private:
  struct Member {
    kafka::Config client;
    std::string group;
    std::string id;
    std::int64_t deadline_ms = 0;
  };

  kafka::Milliseconds step();

  const kafka::Runtime runtime_;
  std::mutex mutex_;
  std::deque<Member> members_;
  kafka::Task task_;
};

}  // namespace highwater::connect
