// The log of a client that is the only one to write to it, and whose beginning goes away: what was acknowledged and
// lies at or above its start is there, with the same bytes. Whoever owns it says what a start may be.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "workloads/admin_calls.h"
#include "workloads/admin_client.h"

namespace highwater::sim {

class OwnLog {
 public:
  // One partition. `client` may be made later, and outlives every call.
  OwnLog(AdminClient& client, client::admin::NewTopic topic);
  virtual ~OwnLog() = default;
  OwnLog(const OwnLog&) = delete;
  OwnLog& operator=(const OwnLog&) = delete;

  // Makes the topic when there is none, and finds its leader.
  io::Task<bool> is_there();
  bool was_there() const { return there_; }
  io::Task<void> write();
  // True when everything was seen up to the end.
  io::Task<bool> read();
  // Until that succeeds, in a healed world.
  io::Task<void> read_at_last();

  const std::string& topic() const { return topic_.name; }
  std::string start_key() const { return topic_.name + "-0 log start"; }

 protected:
  struct Sent {
    std::string value;
    Instant at;  // of the world
  };
  // Where somebody was told that the log begins; `floor_then` was certain before the question.
  virtual void saw_start(Offset start, Offset floor_then) = 0;
  const std::map<Offset, Sent>& acknowledged() const { return acked_; }
  // Of what may be in the log, nobody knows where.
  std::uint64_t bytes_in_doubt() const { return bytes_in_doubt_; }
  AdminClient& client() { return *client_; }

 private:
  void compare(const std::map<Offset, Sent>& expected, const std::map<Offset, std::string>& found, Offset from);

  AdminClient* client_;
  client::admin::NewTopic topic_;
  bool there_ = false;
  std::uint64_t next_number_ = 0;
  std::uint64_t bytes_in_doubt_ = 0;
  std::map<Offset, Sent> acked_;
};

}  // namespace highwater::sim
