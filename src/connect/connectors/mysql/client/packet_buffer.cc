#include "connect/connectors/mysql/client/packet_buffer.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace highwater::connect::mysql {
namespace {

constexpr std::size_t header_bytes = 4;
constexpr std::size_t full_packet = 0xFFFFFF;
constexpr std::size_t usual_bytes = std::size_t{128} << 10;

std::size_t packet_size(const char* header) {
  const auto* bytes = reinterpret_cast<const unsigned char*>(header);
  return bytes[0] | std::size_t{bytes[1]} << 8U | std::size_t{bytes[2]} << 16U;
}

}  // namespace

Result<std::optional<std::string_view>> PacketBuffer::next() {
  for (;;) {
    const std::size_t header = joined_ == 0 ? start_ : start_ + header_bytes + joined_;
    if (end_ - header < header_bytes) return std::nullopt;
    const std::size_t size = packet_size(bytes_.data() + header);
    if (joined_ + size > max_message_bytes) return failure("the server sent a message of more than 1 GiB");
    if (end_ - header - header_bytes < size) return std::nullopt;
    if (joined_ > 0) {
      std::memmove(bytes_.data() + header, bytes_.data() + header + header_bytes, end_ - header - header_bytes);
      end_ -= header_bytes;
    }
    joined_ += size;
    if (size == full_packet) continue;
    const std::string_view message(bytes_.data() + start_ + header_bytes, std::exchange(joined_, 0));
    start_ += header_bytes + message.size();
    return message;
  }
}

std::span<char> PacketBuffer::space() {
  if (start_ > 0) {
    std::memmove(bytes_.data(), bytes_.data() + start_, end_ - start_);
    end_ -= std::exchange(start_, 0);
    if (bytes_.size() > 8 * usual_bytes && end_ < usual_bytes / 2) {
      bytes_.resize(usual_bytes);
      bytes_.shrink_to_fit();
    }
  }
  if (bytes_.size() - end_ < usual_bytes / 2) bytes_.resize(end_ + usual_bytes);
  // Little is read ahead, so that the moves above stay short.
  return {bytes_.data() + end_, std::min(bytes_.size() - end_, usual_bytes)};
}

}  // namespace highwater::connect::mysql
