// `highwater dev` and `highwater server`: one process that is one node, from the configuration to the exit status.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/node/config/load.h"
#include "broker/node/exit_status.h"
#include "broker/node/process/first_start.h"
#include "common/program/daemon/log_writer.h"

namespace highwater::node {

struct DevOptions {
  std::string data = "highwater-data";
  std::uint16_t port = 9092;         // 0: the system chooses, and the real one is printed
  std::string listen = "localhost";  // who else may connect
  int nodes = 1;
  bool secure = false;  // see dev_security.h
  bool tiered = false;  // see remote_store.h
  bool no_services = false;
  std::string addresses_file;  // see dev_files.h
  std::vector<std::string> service_overrides;
  std::vector<std::string> overrides;
  program::LogOptions log;
};

// What a clean stop after SIGTERM or SIGINT is to the caller: our 0, or what a Java program ends with.
enum class AfterSignal : std::uint8_t { status_clean, status_of_java };

struct ServerOptions {
  std::string config;
  std::vector<std::string> overrides;
  bool formats_empty = false;  // directories of a node that is a cluster by itself
  program::LogOptions log;
  AfterSignal after_signal = AfterSignal::status_clean;
};

// A node that is a cluster by itself, or several that are one; formats its directories when they are empty.
ExitStatus run_dev(const DevOptions& options);
// One of several, in a process of its own.
struct DevNode {
  ConfigSources configuration;
  FirstStart first;  // for directories that are empty
  int ready = -1;    // a descriptor that gets a byte and the metrics URL when clients are served
};
ExitStatus run_dev_member(const DevNode& node, const program::LogOptions& log);
ExitStatus run_server(const ServerOptions& options);

}  // namespace highwater::node
