// The services of `highwater dev`, in a child process that cannot outlive this one. Use it on the main thread: the
// kernel ends the child when the thread that started it exits.
#pragma once

#include <sys/types.h>

#include "broker/node/process/dev_files.h"
#include "broker/node/process/dev_security.h"
#include "common/io/linux/descriptor.h"

namespace highwater::node {

class DevServices {
 public:
  // `security` is null without --secure.
  DevServices(const DevOptions& options, const DevSecurity* security, AddressFile& addresses);

  // Both arguments are comma-separated lists. Does nothing with --no-services; a failure is only reported.
  void start(const std::string& bootstrap, const std::string& metrics_urls);
  bool is_running() const { return process_ > 0; }
  // Call periodically. Passes their addresses on, and restarts them after a crash, a few times.
  void supervise();
  // Call until it returns true, while the brokers still serve.
  bool stop();
  // Makes stop() kill them.
  void stop_at_once() { kill_at_ = {}; }

 private:
  void set(std::string_view key, const std::string& value);
  void spawn();
  void read_addresses();

  AddressFile& addresses_;
  io::Descriptor report_;  // a pipe that gets their URLs as JSON when all are ready
  bool is_enabled_;
  std::vector<std::string> command_;
  pid_t process_ = 0;
  int restarts_ = 0;
  Instant kill_at_ = Instant::never();
};

// Runs a program that gets no ^C and cannot outlive the calling thread. It inherits the descriptor `passed`, unless
// that is -1. Returns -1 and sets errno on failure.
pid_t start_child(std::vector<std::string> command, int passed = -1);

// For --service-override. Returns what is wrong with the text, or nothing.
std::string check_service_override(const std::string& text);

}  // namespace highwater::node
