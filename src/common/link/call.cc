#include "common/link/call.h"

namespace highwater::link {

std::optional<std::int16_t> choose_version(const Channel& channel, wire::RequestRef request, std::int16_t highest) {
  const wire::RequestType& type = request.type();
  const auto version = channel.version_of(static_cast<api::ApiKey>(type.key), type.lowest_version,
                                          std::min(highest, type.highest_stable_version));
  return version.has_value() && request.representable(*version) ? version : std::nullopt;
}

io::Task<LinkResult<Received>> call_into(Channel& channel, wire::RequestRef request, wire::ResponseRef response,
                                         CallOptions options) {
  const auto version = choose_version(channel, request, options.highest_version);
  if (!version.has_value()) co_return std::unexpected(LinkError::unsupported);
  Channel::Outgoing outgoing = channel.begin(static_cast<api::ApiKey>(request.type().key), *version);
  outgoing.timeout = outgoing.timeout + options.extra_time;
  request.encode(outgoing.writer, *version);
  auto answer = co_await channel.exchange(std::move(outgoing));
  if (!answer.has_value()) co_return std::unexpected(answer.error());
  wire::Reader reader(answer->body);
  if (!response.decode(reader, *version)) {
    channel.close();
    co_return std::unexpected(LinkError::malformed);
  }
  if (const auto throttle_ms = response.throttle_time_ms()) channel.throttle(Duration::from_ms(*throttle_ms));
  co_return Received{std::move(answer->frame), *version};
}

}  // namespace highwater::link
