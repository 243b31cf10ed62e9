// A consumer of API v2, which lives in the proxy between requests. A record counts as read, and so can be committed,
// only once it is part of a response. Thread-safe: requests for one instance take turns.
#pragma once

#include <highwater/client.h>
#include <highwater/serde/serializer.h>

#include <atomic>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "rest/routes.h"

namespace highwater::rest {

class ConsumerInstance : public std::enable_shared_from_this<ConsumerInstance> {
 public:
  struct Options {
    Embedding embedding = Embedding::binary;
    Duration timeout;                // of a request for records that names none
    std::size_t prefetch_bytes = 0;  // what the consumer may hold of records that no poll has returned
  };
  struct Fetch {
    Duration timeout;
    std::size_t max_bytes = 0;                  // of keys and values; at least one record is returned
    std::shared_ptr<serde::Registry> registry;  // with the caller's credentials, if the embedding has a format
    // Only on request, because clients that are written for Confluent's proxy may refuse unknown members.
    bool with_headers = false;
    bool with_timestamps = false;
  };
  struct Fetched {
    std::string json;  // an array
    std::size_t records = 0;
  };

  ConsumerInstance(kafka::Consumer consumer, const Options& options);

  Embedding embedding() const { return embedding_; }
  Duration timeout() const { return timeout_; }

  Outcome<void> subscribe(const std::vector<std::string>& topics);
  Outcome<void> subscribe_pattern(const std::string& pattern);
  Outcome<void> assign(const kafka::Partitions& partitions);
  // The consumer has new credentials, so its errors about the old ones no longer count.
  void note_renewal() { is_renewed_ = true; }
  // The size of the request that named its topics.
  std::size_t name_bytes() const { return name_bytes_; }
  void set_name_bytes(std::size_t bytes) { name_bytes_ = bytes; }
  Outcome<void> unsubscribe();
  std::vector<std::string> subscription();
  kafka::Partitions assignment() const { return consumer_.assignment(); }

  // Call it after a change of the assignment: from then on, the consumer fetches ahead if there is memory for that.
  void reserve_prefetch(const http::Request& request);
  // Does nothing during a request.
  void drop_prefetched();
  // Returns as soon as there are records. With little memory it returns fewer, or fails with 413, 429 or 503.
  Outcome<Fetched> fetch(const Fetch& wanted, http::Exchange& exchange);
  Instant last_fetch_end() const { return last_fetch_end_; }
  // Also to kafka::earliest or kafka::latest.
  Outcome<void> seek(const kafka::Offsets& offsets);
  // Of assigned partitions. One without a record at or after the time is missing.
  Outcome<kafka::Offsets> offsets_at(const kafka::Partitions& partitions, std::int64_t timestamp);
  Outcome<void> commit(const kafka::Offsets& offsets);
  Outcome<void> commit_positions();
  Outcome<kafka::Offsets> committed(const kafka::Partitions& partitions);
  // Ends a waiting fetch(), commits if that is automatic, and leaves the group.
  void close();

 private:
  enum class Mode : std::uint8_t { none, topics, pattern, assigned };
  Outcome<void> check_mode(Mode next) const;
  Outcome<kafka::Records> wait_for_records(Duration timeout, http::Exchange& exchange);
  Outcome<Fetched> encode(const kafka::Records& records, const Fetch& wanted, const http::Exchange& exchange);
  std::size_t expected_fetch_bytes() const;
  void keep_or_drop_prefetched(const http::Request& request);
  // Also discards their fetched records and errors.
  kafka::Partitions pause_all();
  Outcome<void> append_record(const kafka::Received& record, const Fetch& wanted, std::string& out,
                              http::Reservation& scratch);
  Outcome<void> append_data(const kafka::Received& record, serde::RecordPart part, std::string& out,
                            http::Reservation& scratch);
  void rewind(std::span<const kafka::Received> unsent);

  Embedding embedding_;
  Duration timeout_;
  std::size_t prefetch_bytes_max_;
  std::atomic<Instant> last_fetch_end_;
  std::atomic<std::size_t> name_bytes_ = 0;
  std::atomic<bool> is_closing_ = false;
  std::atomic<bool> is_renewed_ = false;  // since the last fetch began
  std::mutex mutex_;
  kafka::Consumer consumer_;
  // Covers what the consumer fetches ahead. Without it, the partitions are paused between requests.
  http::Reservation prefetched_;
  Instant stale_refusals_end_;    // until then, a refused login is taken to concern the old credentials
  std::size_t record_bytes_ = 0;  // the average of the last poll with records
  std::shared_ptr<serde::Registry> registry_;
  std::optional<serde::Deserializer> deserializer_;  // uses registry_
  Mode mode_ = Mode::none;
  std::vector<std::string> topics_;
};

}  // namespace highwater::rest
