// The TLS state of one connection, over memory buffers. It never waits, and one thread uses it at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "common/foundation/base/bytes.h"
#include "common/io/tls/context.h"

namespace highwater::io::tls {

class CiphertextSource {
 public:
  // Fills OpenSSL's own buffer, which saves a copy. Returns 0 if nothing is available now.
  virtual std::size_t pull(MutableBytes buffer) = 0;

 protected:
  ~CiphertextSource() = default;
};

class Session {
 public:
  enum class State : std::uint8_t { handshaking, established, closed_by_peer, failed };

  // A client checks the server's certificate against `host`; without one it verifies only the chain.
  Session(const Context& context, std::optional<std::string> host);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  State state() const { return state_; }
  // The cause of State::failed.
  const std::string& error() const { return error_; }
  // Set if the peer presented a certificate, which was then verified.
  const std::optional<std::string>& peer_subject() const { return peer_subject_; }

  void feed(ByteView ciphertext) { input_ += as_text(ciphertext); }
  // Consumes what was fed. Public-key operations make this too slow for an event loop.
  void advance_handshake();
  // Decrypts at most one record. Returns 0 if more input is needed or the state has changed.
  std::size_t read(MutableBytes plaintext, CiphertextSource& source);
  void write(ByteView plaintext);
  // From begin_output() to end_output(), ciphertext goes into `buffer` as far as it fits, and then to output(),
  // which must be empty at the beginning. Returns the filled part of `buffer`.
  void begin_output(MutableBytes buffer);
  ByteView end_output();
  // Puts what could not be sent in front of output().
  void keep_output(ByteView ciphertext) { output_.insert(0, as_text(ciphertext)); }
  void write_close_notify();
  // Frees OpenSSL's state. Afterwards only state(), error(), peer_subject() and output() may be called.
  void release() { ssl_.reset(); }

  // Ciphertext for the peer. Its memory is released when all of it is consumed.
  ByteView output() const { return as_bytes(output_).subspan(output_consumed_); }
  void consume_output(std::size_t count);

 private:
  struct Callbacks;
  void expect_host(const Context& context);
  void handle_result(int result);
  std::string describe_error() const;
  void fail(std::string error);

  State state_ = State::handshaking;
  std::optional<std::string> host_;
  std::string error_;
  std::optional<std::string> peer_subject_;
  std::string input_;
  std::size_t input_consumed_ = 0;
  std::string output_;
  std::size_t output_consumed_ = 0;
  MutableBytes lent_;  // by begin_output()
  std::size_t lent_filled_ = 0;
  CiphertextSource* source_ = nullptr;  // during read()
  std::size_t control_messages_ = 0;    // received during this read()
  std::unique_ptr<ssl_st, Free> ssl_;
};

// Runs a handshake in memory, to find out whether two contexts accept each other.
Result<void> try_handshake(const Context& client, const Context& server);

}  // namespace highwater::io::tls
