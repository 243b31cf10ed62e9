// Producer::send_all(): waits on the producer's loop, instead of the caller's thread, for the topic and for memory.
#pragma once

#include <highwater/client.h>

#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "client/producer/producer.h"

namespace highwater::kafka {

// One call. It reports when every record has a result, or else when it is destroyed: the rest then end as closed.
class BulkSend {
 public:
  BulkSend(std::span<const Record> records, BadRecord policy, std::function<void(Deliveries)> done);
  ~BulkSend();
  BulkSend(const BulkSend&) = delete;
  BulkSend& operator=(const BulkSend&) = delete;

  // Valid until it has reported.
  std::span<const Record> records() const { return records_; }
  BadRecord policy() const { return policy_; }
  bool is_settled(std::size_t index) const { return is_settled_[index]; }
  // Once for each record.
  void settle(std::size_t index, Result<Delivered> result);
  void report(Deliveries deliveries);

 private:
  std::span<const Record> records_;
  BadRecord policy_;
  std::function<void(Deliveries)> done_;  // empty after the report
  std::vector<Result<Delivered>> results_;
  std::vector<bool> is_settled_;
  std::size_t unsettled_;  // the number of false entries in is_settled_
};

// Lives on the loop, and is destroyed before the producer.
class BulkSender {
 public:
  using Send = std::function<Result<void>(const Record&, OnDelivery)>;

  BulkSender(client::Cluster& cluster, client::Producer& producer, Send send);

  void start(std::shared_ptr<BulkSend> call);

 private:
  io::Task<void> run(std::shared_ptr<BulkSend> call);
  // Returns the number of partitions. Asks a broker unless the topic is known to have partition `highest`.
  io::Task<Result<std::int32_t>> load_topic(std::string topic, std::int32_t highest);
  std::int32_t partition_count(const std::string& topic) const;
  Result<void> check(const Record& record, std::int32_t partitions) const;

  client::Cluster& cluster_;
  client::Producer& producer_;
  Send send_;
  std::set<std::string> loaded_topics_;  // the producer has their partitions
  io::TaskGroup tasks_;
};

}  // namespace highwater::kafka
