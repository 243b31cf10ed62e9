// How calls about a cluster reach the broker that answers them: any one, a certain one, the leader of a partition, or
// the coordinator of a group. Repeated over what passes.
#pragma once

#include <highwater/client.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/consumer/group_coordinator.h"
#include "client/library/errors.h"
#include "client/library/loop.h"
#include "client/library/settings.h"
#include "link/call.h"

namespace highwater::kafka {

inline std::unexpected<Error> not_understood(std::string_view what) {
  return std::unexpected(failed(link::LinkError::malformed, what));
}
// What stands in an answer for the one thing that was asked for.
template <class Outcomes>
Result<void> only(const Outcomes& outcomes, std::string_view what) {
  if (outcomes.size() != 1) return not_understood(what);
  if (outcomes[0].error_code == 0) return {};
  return std::unexpected(refused(outcomes[0].error_code, outcomes[0].error_message, what));
}

struct Place {
  std::int32_t broker = no_node;       // no_node: any
  std::optional<Partition> leader_of;  // or the leader of a partition
  std::string group;                   // or the coordinator of a group
};

class AdminBody {
 public:
  AdminBody(AdminSettings settings, std::unique_ptr<Loop> loop);
  ~AdminBody();
  AdminBody(const AdminBody&) = delete;
  AdminBody& operator=(const AdminBody&) = delete;

  template <class Response>
  using Answer = Result<link::Answered<Response>>;
  // The code of an answer: one that passes is worth another try.
  template <class Response>
  using CodeOf = std::int16_t (*)(const Response&);

  template <class Response, class Request>
  Answer<Response> ask(Place place, Request request, std::string what, CodeOf<Response> code_of,
                       link::CallOptions options = {}) {
    return loop_->wait(exchange<Response>(std::move(place), std::move(request), std::move(what), code_of, options));
  }
  Result<void> set_group_offsets(const std::string& group, const Offsets& offsets);
  std::vector<std::uint8_t> random_bytes(std::size_t count);
  std::int32_t timeout_ms() const { return static_cast<std::int32_t>(settings_.cluster.channel.request_timeout.ms()); }

 private:
  using Connected = client::ClientResult<std::shared_ptr<link::Channel>>;
  io::Task<Connected> connect(Place place);
  io::Task<Result<void>> write_offsets(std::string group, Offsets offsets);
  static bool passes(const client::ClientError& error);

  template <class Response, class Request>
  io::Task<Answer<Response>> exchange(Place place, Request request, std::string what, CodeOf<Response> code_of,
                                      link::CallOptions options) {
    io::Reactor& reactor = loop_->reactor();
    const Instant deadline = reactor.now() + settings_.call_timeout;
    for (;;) {
      std::optional<client::ClientError> wrong;
      const Connected channel = co_await connect(place);
      if (!channel) wrong = channel.error();
      if (channel) {
        Request once = request;
        auto answer = co_await link::call<Response>(*channel, std::move(once), options);
        if (!answer) wrong = client::ClientError::of(answer.error());
        if (answer && code_of(answer->value) != 0)
          wrong = client::ClientError::of(api::error_from_wire(code_of(answer->value)));
        // What does not pass is for the caller, who knows the words that came with it.
        if (answer && (!wrong || !passes(*wrong) || reactor.now() >= deadline))
          co_return Answer<Response>(std::move(*answer));
      }
      if (!passes(*wrong) || reactor.now() >= deadline) co_return std::unexpected(failed(*wrong, what));
      co_await reactor.sleep_until(reactor.now() + Duration::from_ms(100));
    }
  }

  AdminSettings settings_;
  std::unique_ptr<client::Cluster> cluster_;  // lives on the loop
  std::unique_ptr<Loop> loop_;                // last: its thread uses all of the above
};

}  // namespace highwater::kafka
