// A broker's side of its lease: until when no other broker has taken over its partitions, and in which topics it may
// acknowledge writes before they are replicated. Pure; one per broker. See docs/dev/decisions/0012.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "broker/machines/liveness/lease_request.h"

namespace highwater::liveness {

class Lease {
 public:
  // What the probes of one other node have shown.
  struct Contact {
    bool is_absent = false;  // it refuses connections or does not support probes, so it replaces nobody early
    Instant confirmed_until;
    std::int64_t stored_version = 0;  // of the topics; voters only
  };
  struct Contacts {
    bool is_voter = false;
    bool leads_quorum = false;
    bool is_controller_absent = false;  // the active one, as far as it is known
    std::vector<Contact> voters;        // the others
    std::vector<Contact> brokers;       // the other unfenced ones
  };

  struct Times {
    Duration length;     // of the lease of a broker that nobody can replace early
    Duration valid_for;  // how long a voter may rely on a request
  };

  explicit Lease(Times times) : times_(times) {}

  // Replaces the topics that take acks=1 writes on one core. They must be ascending.
  void set_topics(std::size_t core, std::vector<Uuid> topics, Instant now);
  // Call when the broker is unfenced, which may be before the first update().
  void begin(Instant now);
  void update(const Contacts& contacts, Instant now);

  LeaseRequest request(BrokerId sender, Offset metadata_offset) const;
  std::int64_t version() const { return version_; }
  // Instant::never() before the lease begins, and for the only voter.
  Instant end() const { return end_; }
  // Those topics of the core that no voter will move early: all have stored them, or older requests have expired.
  std::vector<Uuid> protected_topics(std::size_t core, Instant now) const;

 private:
  struct Declared {
    std::int64_t version = 0;  // the first that has the topic
    Instant since;
  };

  Times times_;
  std::map<std::size_t, std::vector<Uuid>> by_core_;
  std::map<Uuid, Declared> declared_;  // the union of by_core_
  std::int64_t version_ = 1;
  std::int64_t stored_version_ = 0;  // by all voters
  Instant end_ = Instant::never();
  std::optional<Instant> updated_at_;
  Instant contacts_current_at_;  // after a pause of this process
};

}  // namespace highwater::liveness
