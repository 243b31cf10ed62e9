// One outgoing connection to a broker: frames, correlation ids, deadlines, the versions that both sides speak, answers
// in the order of the requests. Owned by whoever dials (a client, a fetcher), used on one reactor. When anything about
// the connection fails, everything in flight fails with the same error and the channel stays closed; a new try is a new
// channel. Bounded: requests in flight and the size of an answer.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/foundation/base/slice.h"
#include "common/foundation/wire/writer.h"
#include "common/io/reactor.h"
#include "common/link/security.h"
#include "common/protocol/api/api_key.h"

namespace highwater::link {

enum class LinkError : std::uint8_t {
  unreachable,     // could not be dialled: refused, no route, dialling took too long
  disconnected,    // ended or reset by the peer or by close(); a request may or may not have been carried out
  timed_out,       // no answer within the deadline; the same doubt
  malformed,       // the peer does not speak Kafka, or not correctly
  unsupported,     // no version of the request that both sides speak; nothing was sent
  busy,            // in_flight_max requests wait already; nothing was sent
  authentication,  // the TLS handshake or the login failed; retrying does not help. See Channel::failure_step()
};

// The step that failed with LinkError::authentication.
enum class AuthenticationStep : std::uint8_t {
  none,
  tls,
  listener,   // it expects no SASL login
  mechanism,  // the listener has not enabled it
  credentials,
};

template <class T>
using LinkResult = Result<T, LinkError>;

struct ChannelOptions {
  std::string client_id = "highwater";
  Duration connect_timeout = Duration::from_seconds(10);
  Duration request_timeout = Duration::from_seconds(30);
  std::size_t in_flight_max = 5;
  std::size_t answer_bytes_max = std::size_t{128} << 20;
  std::optional<Duration> idle_max = {};  // an unused connection is closed after this time
  // If set, counts the connections that were lost or could not be opened; close() does not count.
  std::shared_ptr<std::uint64_t> failure_count = {};
  Security security = {};
};

// The body of an answer, after its header; the frame keeps it alive.
struct Answer {
  Slice frame;
  ByteView body;
};

class Channel {
 public:
  Channel(io::Reactor& reactor, io::Address address, ChannelOptions options);
  ~Channel();
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;

  // Dials and asks for the peer's versions. Once, before anything else. The channel must outlive the task.
  io::Task<LinkResult<void>> open();
  bool usable() const { return state_ == State::open; }
  void close() { shut_down(LinkError::disconnected); }
  // The cause of LinkError::authentication, for people.
  const std::string& failure_text() const { return failure_text_; }
  AuthenticationStep failure_step() const { return failure_step_; }
  std::size_t in_flight() const { return pending_.size() - (login_correlation_ ? 1 : 0); }
  bool full() const { return in_flight() >= options_.in_flight_max; }
  const io::Address& address() const { return address_; }
  const ChannelOptions& options() const { return options_; }

  // Whether a request of another client would neither wait for earlier ones nor for a throttle. Never after
  // send_only(), because nothing tells when the peer has processed that.
  bool can_change_client() const;
  // Takes the client id, the limits and the failure count from `options`. The security stays.
  void change_client(const ChannelOptions& options);
  Instant last_used() const { return last_used_; }

  // The highest version within [lowest, highest] that the peer speaks too.
  std::optional<std::int16_t> version_of(api::ApiKey key, std::int16_t lowest, std::int16_t highest) const;
  // The level of a feature of the cluster, as the peer knew it when the connection was opened; 0: it has none.
  std::int16_t feature_level(std::string_view feature) const;

  // A frame is begun, its body encoded into the writer, and the whole handed to exchange() or send_only().
  struct Outgoing {
    wire::Writer writer;
    api::ApiKey key;
    std::int16_t version;
    std::int32_t correlation_id;
    Duration timeout;
  };
  Outgoing begin(api::ApiKey key, std::int16_t version);
  io::Future<LinkResult<Answer>> exchange(Outgoing request);
  // For Produce with acks=0, which has no answer.
  LinkResult<void> send_only(Outgoing request);
  // Ready when the socket has accepted everything queued; the request timeout applies.
  io::Future<LinkResult<void>> flushed();

  // The broker does not read this connection for that long (KIP-219), so nothing is written and timeouts start
  // afterwards. At most 10 minutes are honoured.
  void throttle(Duration time);
  Instant throttled_until() const { return throttled_until_; }

 private:
  enum class State : std::uint8_t { fresh, opening, open, closed };
  struct Pending {
    api::ApiKey key;
    std::int16_t version;
    std::int32_t correlation_id;
    Instant queued;
    Duration timeout;
    io::Promise<LinkResult<Answer>> promise;
  };
  // While a SASL session is renewed, the server accepts nothing else.
  struct Renewal {
    std::deque<Slice> held_bytes;
    std::size_t held_requests;  // the last ones of pending_
  };
  struct SpokenVersions {
    std::int16_t key;
    std::int16_t lowest;
    std::int16_t highest;
  };

  io::Task<LinkResult<void>> start_tls();
  LinkError read_error();
  io::Task<LinkResult<void>> ask_versions();
  io::Task<void> read_loop();
  io::Task<bool> read_exactly(MutableBytes target);
  io::Task<void> write_loop();
  io::Task<void> check_deadlines_at(Instant moment);
  io::Task<void> close_when_idle();
  void watch(Duration timeout);
  void watch_until(Instant deadline);
  void start_writing();
  static void append_frame(Outgoing& request, std::deque<Slice>& bytes);
  void queue(Outgoing& request);
  bool deliver(Slice frame);
  void fail(LinkError error);
  void shut_down(LinkError error);

  // In channel_login.cc.
  io::Task<LinkResult<void>> log_in();
  template <class Response, class Request>
  io::Task<LinkResult<Response>> login_call(Request request, std::int16_t lowest, Slice& frame);
  std::unexpected<LinkError> login_failed(std::string_view why,
                                          AuthenticationStep step = AuthenticationStep::credentials);
  void renew_session_if_due();
  io::Task<void> renew_session();

  io::Reactor* reactor_;
  io::Address address_;
  ChannelOptions options_;
  State state_ = State::fresh;
  std::int32_t next_correlation_ = 0;
  std::unique_ptr<io::Socket> socket_;
  std::vector<SpokenVersions> versions_;
  std::vector<std::pair<std::string, std::int16_t>> features_;
  std::deque<Pending> pending_;
  std::deque<Slice> outgoing_;
  std::vector<io::Promise<LinkResult<void>>> flush_waiters_;
  Instant flush_started_;
  Instant throttled_until_;
  Instant last_used_;
  std::string failure_text_;
  AuthenticationStep failure_step_ = AuthenticationStep::none;
  Instant renew_at_ = Instant::never();
  std::optional<Renewal> renewal_;
  std::optional<std::int32_t> login_correlation_;  // of the login request in pending_
  bool writing_ = false;
  bool has_sent_unanswered_ = false;
  Instant next_check_ = Instant::never();  // not after the earliest deadline
  io::TaskGroup tasks_;                    // last: its frames use all of the above
};

}  // namespace highwater::link
