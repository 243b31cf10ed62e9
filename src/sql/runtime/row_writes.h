// Writes the records of INSERT and DELETE statements. Calls block, and return the offsets after the last records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "common/foundation/base/time.h"
#include "sql/runtime/cluster.h"

namespace highwater::sql {

struct RowRecord {
  std::optional<std::string> key = {};
  std::optional<std::string> value = {};
  std::optional<std::int32_t> partition = {};
  std::optional<std::int64_t> timestamp = {};
  std::string key_schema_header = {};
};

// Of one statement.
struct TopicWrite {
  std::string topic;
  std::vector<RowRecord> records;
  std::string topic_id = {};  // when the statement ran, if it is written later
};

// Without a transaction, so a failure may leave some of the records.
SqlResult<kafka::Offsets> write_change(Clients& clients, const TopicWrite& change);

// Thread-safe.
class AtomicWriter {
 public:
  AtomicWriter(const std::string& prefix, ClientsPtr server);

  // Writes all records or none. Several need a Kafka transaction, which the server makes with its own credentials if
  // the user may not. So the caller must check the user's right to write the topics.
  SqlResult<kafka::Offsets> write(const ClientsPtr& user, std::span<const TopicWrite> changes);
  void stop();

 private:
  using Layouts = std::map<std::string, std::pair<std::string, std::size_t>>;  // the id and partition count by topic
  // Its number completes a transactional id. Numbers are used again, because brokers keep each id for days.
  struct Slot {
    std::size_t number = 0;
    std::weak_ptr<Clients> owner = {};
    std::unique_ptr<kafka::Producer> producer = {};
    Layouts layouts = {};  // as the producer knows them
  };

  kafka::Result<kafka::Offsets> write_as(const ClientsPtr& clients, const Layouts& layouts,
                                         std::span<const TopicWrite> changes);
  kafka::Result<void> open(Slot& slot, const ClientsPtr& clients) const;
  Slot take_slot(const ClientsPtr& clients);
  void return_slot(Slot slot);
  bool is_denied(const ClientsPtr& user);

  const std::string id_prefix_;
  const ClientsPtr server_;
  Mutex mutex_;
  std::vector<Slot> idle_ HW_GUARDED_BY(mutex_);         // with producers, the least recently used first
  std::set<std::size_t> numbers_ HW_GUARDED_BY(mutex_);  // of the slots that are idle or in use
  // Until when a user is not tried again.
  std::map<std::weak_ptr<Clients>, Instant, std::owner_less<>> denied_ HW_GUARDED_BY(mutex_);
};

}  // namespace highwater::sql
