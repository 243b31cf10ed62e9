// A tool's view of client::Producer for one topic: results arrive in the order of sending, and errors are worded as
// Apache's tools word them. The session must outlive it.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "cli/record_io/producer_settings.h"
#include "client/producer/producer.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

class Outbox {
 public:
  // What is known of a message when its end is told.
  struct Sent {
    std::size_t key_bytes = 0;
    std::size_t value_bytes = 0;
    std::size_t serialized_bytes = 0;
    std::int32_t partition = 0;
    Instant at;
    std::uint64_t number = 0;  // of the message, from 0
  };
  // Hears of every message once. An offset is no_offset where no answer was asked for.
  class Listener {
   public:
    virtual void ended(const Sent& sent, const Outcome<Offset>& offset) = 0;

   protected:
    ~Listener() = default;
  };

  Outbox(Session& session, std::string topic, const ProducerSettings& settings, Listener& listener);

  // What a message's timestamp of 0 means.
  enum class ZeroTime : std::uint8_t { now, kept };
  // Waits for the topic and for memory. By default the producer chooses the partition.
  io::Task<void> send(client::Message message, std::int32_t partition = client::any_partition,
                      ZeroTime zero = ZeroTime::now);
  // Until every message had its end told.
  io::Task<void> drain();
  std::size_t waiting() const { return waiting_.size(); }

  // With a transactional.id, messages are sent in transactions; without one these do nothing. The first call takes over
  // the id.
  io::Task<Outcome<void>> need_transaction();
  // Commits the one that has been open for so long.
  io::Task<Outcome<void>> commit_after(Duration longest);
  // After drain(): a message that could not be sent fails the commit.
  io::Task<Outcome<void>> commit();
  io::Task<void> abort();

 private:
  struct Waiting {
    Sent sent;
    io::Future<client::DeliveryReport> report;
  };
  // Waits until the topic is there, at most block_max.
  io::Task<Outcome<void>> find_topic();
  void tell(Sent sent, const client::DeliveryReport& report);
  Refusal not_done(const client::ClientError& error, std::string_view what) const;
  void tell_ready();
  io::Task<void> tell_oldest();

  Session* session_;
  client::Cluster* cluster_;
  std::string topic_;
  Listener* listener_;
  bool topic_known_ = false;
  std::uint64_t count_ = 0;
  std::deque<Waiting> waiting_;
  std::size_t bytes_of_turn_ = 0;
  bool has_id_ = false;
  std::optional<Instant> transaction_begun_;
  client::Producer producer_;
};

}  // namespace highwater::tools
