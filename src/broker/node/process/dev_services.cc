#include "broker/node/process/dev_services.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdio>
#include <cstring>

#include "broker/node/config/absolute_path.h"
#include "common/io/linux/clock.h"
#include "common/program/launcher/service_verbs.h"

namespace highwater::node {
namespace {

constexpr int service_restarts_max = 5;
constexpr Duration service_stop_timeout = Duration::from_seconds(20);

}  // namespace

pid_t start_child(std::vector<std::string> command, int passed) {
  std::vector<char*> argv;
  argv.reserve(command.size() + 1);
  for (std::string& word : command) argv.push_back(word.data());
  argv.push_back(nullptr);
  const pid_t parent = getpid();
  std::fflush(nullptr);
  const pid_t child = access(argv[0], X_OK) == 0 ? fork() : -1;
  if (child != 0) return child;
  setsid();  // ^C is for the parent, which stops its children before the brokers
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (passed >= 0) fcntl(passed, F_SETFD, 0);
  if (getppid() == parent) execv(argv[0], argv.data());
  _exit(127);
}

std::string check_service_override(const std::string& text) {
  for (const char* prefix : {"registry:", "rest:", "connect:", "sql-server:", "console:"})
    if (text.starts_with(prefix) && text.contains('=')) return {};
  return "expected SERVICE:KEY=VALUE, where SERVICE is registry, rest, connect, sql-server or console";
}

DevServices::DevServices(const DevOptions& options, const DevSecurity* security, AddressFile& addresses)
    : addresses_(addresses), is_enabled_(!options.no_services) {
  constexpr const char* levels[] = {"trace", "debug", "info", "warn", "error", "fatal"};
  command_ = {program::services_program_path(),
              "dev",
              "--log-level",
              levels[static_cast<int>(options.log.threshold)],
              "--log-format",
              options.log.format == program::LogFormat::json ? "json" : "kafka"};
  set("listen", options.listen);
  set("brokers", std::to_string(options.nodes));
  set("data.dir", absolute_path(options.data, working_directory()) + "-services");
  if (options.port == 0) set("free.ports", "true");
  if (security != nullptr) set("security.dir", security->directory());
  for (const std::string& text : options.service_overrides) command_.push_back("--override=" + text);
}

void DevServices::set(std::string_view key, const std::string& value) {
  command_.push_back(fmt::format("--override={}={}", key, value));
}

void DevServices::start(const std::string& bootstrap, const std::string& metrics_urls) {
  if (!is_enabled_) return;
  set("bootstrap.servers", bootstrap);
  set("metrics.urls", metrics_urls);
  spawn();
}

void DevServices::spawn() {
  std::vector<std::string> command = command_;
  int ends[2] = {-1, -1};
  if (addresses_.is_wanted() && pipe2(ends, O_CLOEXEC | O_NONBLOCK) == 0)
    command.push_back(fmt::format("--override=report.descriptor={}", ends[1]));
  report_ = io::Descriptor(ends[0]);
  const io::Descriptor write_end(ends[1]);
  process_ = start_child(std::move(command), write_end.get());
  if (process_ < 0)
    std::fprintf(stderr, "highwater: running without services: %s: %s\n", command_[0].c_str(), std::strerror(errno));
}

void DevServices::read_addresses() {
  std::array<char, PIPE_BUF> text{};
  if (!report_.valid() || read(report_.get(), text.data(), text.size() - 1) <= 0) return;
  addresses_.set_services(Json::parse(text.data()).value_or(Json()));
}

void DevServices::supervise() {
  read_addresses();
  int status = 0;
  if (!is_running() || waitpid(process_, &status, WNOHANG) == 0) return;
  process_ = 0;
  if (kill_at_ != Instant::never()) return;
  const bool restarts = WIFSIGNALED(status) && ++restarts_ <= service_restarts_max;
  const std::string end = WIFSIGNALED(status)
                              ? fmt::format("died of signal {} ({})", WTERMSIG(status), strsignal(WTERMSIG(status)))
                              : "exited";
  std::fprintf(stderr, "highwater: the services %s; %s\n", end.c_str(),
               restarts ? "restarting them" : "running without them");
  if (restarts) spawn();
}

bool DevServices::stop() {
  if (!is_running()) return true;
  if (kill_at_ == Instant::never()) {
    kill_at_ = io::read_monotonic() + service_stop_timeout;
    kill(process_, SIGTERM);
  } else if (io::read_monotonic() >= kill_at_) {
    kill(process_, SIGKILL);
  }
  supervise();
  return !is_running();
}

}  // namespace highwater::node
