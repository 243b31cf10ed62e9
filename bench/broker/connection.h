// A blocking socket that frames go out on and answers come in on, with as many requests under way as the caller likes.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "wire.h"

struct ssl_st;

namespace bench {

class Connection {
 public:
  // TLS does not check the server's certificate, and allows only Wait::yes.
  enum class Transport : std::uint8_t { plain, tls };
  // With a `user`, it logs in by SASL/PLAIN; the password is the name plus "-secret".
  explicit Connection(int port, Transport transport = Transport::plain, const std::string& user = {});
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  int fd() const { return fd_; }
  void send(std::string_view bytes);
  // Waits for bytes if `wait`, takes what is there; answers then come out of next_answer().
  enum class Wait : std::uint8_t { yes, no };
  bool receive(Wait wait);
  // An answer without its length and correlation id, valid until the next receive(); false when none is complete.
  bool next_answer(std::string_view& answer);
  // One request, one answer.
  std::string ask(std::string_view request);

 private:
  void begin_tls();

  int fd_;
  std::shared_ptr<ssl_st> tls_;
  std::vector<char> buffer_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
};

// The end of the log, as soon as the partition has a leader that tells it.
std::int64_t wait_for_end_offset(Connection& control, const Target& target);

}  // namespace bench
