#include "broker/node/process/dev_cluster.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include "broker/node/config/load.h"
#include "broker/node/process/dev_layout.h"
#include "broker/node/process/dev_services.h"
#include "common/foundation/base/print.h"

namespace highwater::node {
namespace {

using Clock = std::chrono::steady_clock;

// Long enough to see what the others do meanwhile.
constexpr std::chrono::seconds restart_pause{5};

struct Member {
  int number = 0;
  configs::ConfigMap preset;
  pid_t process = 0;  // 0: does not run
  int news = -1;      // readable when the node serves clients, and when it has ended
  bool served = false;
  bool told_to_stop = false;
  std::optional<Clock::time_point> starts_at;
  std::string metrics_url;
  pid_t last_process = 0;  // for the address file, where 0 would make a script kill its own process group

  std::string address() const {
    const std::string& listener = preset.at("advertised.listeners");
    return listener.substr(listener.find("//") + 2);
  }
};

sigset_t signals_of_parent() {
  sigset_t set;
  sigemptyset(&set);
  for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGCHLD}) sigaddset(&set, number);
  return set;
}

class DevCluster {
 public:
  DevCluster(const DevOptions& options, DevLayout& layout, const DevSecurity* security,
             const configs::ConfigMap& shared, AddressFile& addresses)
      : options_(options),
        layout_(layout),
        security_(security),
        addresses_(addresses),
        services_(options, security, addresses) {
    for (int number = 1; number <= options.nodes; ++number)
      members_.push_back({number, layout.preset(number), 0, -1, false, false, Clock::now()});
    for (Member& member : members_) member.preset.insert(shared.begin(), shared.end());
    if (security != nullptr)
      for (Member& member : members_) security->apply(member.preset);
  }

  ExitStatus run() {
    const sigset_t set = signals_of_parent();
    sigprocmask(SIG_BLOCK, &set, &former_signals_);
    signals_ = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    while (!stopping_ || running() > 0 || services_.is_running()) {
      start_due();
      wait_for_news();
      hear_signals();
      bury();
      if (!told_ && !stopping_ && std::ranges::all_of(members_, &Member::served) && grow()) tell_first_steps();
      std::fflush(stdout);
      services_.supervise();
      if (told_ && !stopping_ && addresses_.is_pending() && !services_.is_running()) fail(addresses_.failure_text());
      stop_in_order();
    }
    return status_;
  }

 private:
  std::string bootstrap_servers() const {
    std::string servers;
    for (const Member& member : members_) servers += (servers.empty() ? "" : ",") + member.address();
    return servers;
  }

  // The result has the min.insync.replicas of a cluster that was created with these options.
  std::vector<std::string> growth_command() const {
    std::string in_sync = "2";
    for (const std::string& text : options_.overrides)
      if (text.starts_with("min.insync.replicas=")) in_sync = text.substr(text.find('=') + 1);
    std::vector<std::string> command = {"/proc/self/exe",    "grow",          "--execute", "-b",
                                        bootstrap_servers(), "--min-in-sync", in_sync};
    if (security_ != nullptr) command.push_back("--command-config=" + security_->directory() + "/client.properties");
    return command;
  }

  // Call until it returns true. After a failure, the cluster serves as it is.
  bool grow() {
    if (!layout_.needs_growth()) return true;
    Result<void> stored;
    if (growth_ == 0) {
      print_to(stdout, "\n{} was created for fewer nodes. Adding voters and replicas:\n", options_.data);
      stored = layout_.begin_growth();
      if (stored) growth_ = start_child(growth_command());
    }
    int how = -1;
    if (growth_ > 0 && waitpid(growth_, &how, WNOHANG) == 0) return false;
    growth_ = 0;
    if (how == 0) stored = layout_.end_growth();
    if (!stored) print_to(stderr, "highwater: {}\n", stored.error().text);
    return true;
  }

  void publish_addresses() {
    std::vector<AddressFile::NodeEntry> nodes;
    for (const Member& member : members_)
      nodes.push_back({member.number, member.last_process, member.address(), member.metrics_url});
    addresses_.set_nodes(std::move(nodes));
  }

  std::ptrdiff_t running() const {
    return std::ranges::count_if(members_, [](const Member& member) { return member.process != 0; });
  }

  void start_due() {
    for (Member& member : members_)
      if (!stopping_ && member.starts_at && *member.starts_at <= Clock::now()) start(member);
  }

  void start(Member& member) {
    member.starts_at.reset();
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
      return fail(fmt::format("node {} cannot be started: out of file descriptors", member.number));
    std::fflush(nullptr);
    const FirstStart first = layout_.first_start(member.number);
    const pid_t parent = getpid();
    const pid_t child = fork();
    if (child < 0) return fail(fmt::format("node {} cannot be started: cannot create a process", member.number));
    if (child == 0) {
      // ^C is for the parent, which stops the nodes in their order; none outlives it.
      setpgid(0, 0);
      prctl(PR_SET_PDEATHSIG, SIGTERM);
      if (getppid() != parent) std::_Exit(1);
      close(signals_);
      close(ends[0]);
      for (const Member& other : members_)
        if (other.news >= 0) close(other.news);
      sigprocmask(SIG_SETMASK, &former_signals_, nullptr);
      const ExitStatus status = run_dev_member({{member.preset, "", options_.overrides}, first, ends[1]}, options_.log);
      std::fflush(nullptr);
      std::_Exit(static_cast<int>(status));
    }
    close(ends[1]);
    member.process = member.last_process = child;
    member.news = ends[0];
  }

  void wait_for_news() {
    std::vector<pollfd> sources{{signals_, POLLIN, 0}};
    for (const Member& member : members_)
      if (member.news >= 0) sources.push_back({member.news, POLLIN, 0});
    poll(sources.data(), sources.size(), 200);
    for (Member& member : members_) {
      const auto source = std::ranges::find(sources, member.news, &pollfd::fd);
      if (member.news < 0 || source == sources.end() || source->revents == 0) continue;
      std::array<char, 512> news{};
      const bool serves = read(member.news, news.data(), news.size() - 1) > 0;
      close(std::exchange(member.news, -1));
      if (!serves) continue;
      member.served = true;
      member.metrics_url = &news[1];
      if (!told_) continue;
      publish_addresses();
      print_to(stdout, "\nNode {} is back as process {}.\n\n", member.number, member.process);
    }
  }

  void hear_signals() {
    signalfd_siginfo heard{};
    while (read(signals_, &heard, sizeof heard) == static_cast<ssize_t>(sizeof heard)) {
      if (heard.ssi_signo == SIGCHLD) continue;
      // Somebody sits there and does not want to wait.
      if (stopping_ && heard.ssi_signo == SIGINT) {
        send_all(SIGKILL);
        services_.stop_at_once();
        print_to(stderr, "Received SIGINT during the shutdown; killing the nodes and services.\n");
      }
      stopping_ = true;
    }
  }

  void bury() {
    for (Member& member : members_) {
      int how = 0;
      if (member.process == 0 || waitpid(member.process, &how, WNOHANG) != member.process) continue;
      const pid_t process = std::exchange(member.process, 0);
      const int status = WIFEXITED(how) ? WEXITSTATUS(how) : static_cast<int>(ExitStatus::error);
      if (stopping_) {
        if (status != 0) status_ = ExitStatus::error;
        continue;
      }
      if (!member.served) {
        fail(fmt::format("node {} did not start; the others are stopped", member.number));
        status_ = static_cast<ExitStatus>(status);
        continue;
      }
      member.starts_at = Clock::now() + restart_pause;
      print_to(stdout, "\nNode {} (process {}) exited; restarting it in {} s.\n\n", member.number, process,
               restart_pause.count());
    }
  }

  // Controllers let the brokers go.
  void stop_in_order() {
    if (!stopping_ || !services_.stop()) return;
    if (growth_ > 0 && kill(growth_, SIGKILL) == 0) waitpid(std::exchange(growth_, 0), nullptr, 0);
    const auto decides = [&](const Member& member) { return DevMember{member.number, options_.nodes}.is_controller(); };
    const bool only_controllers =
        std::ranges::none_of(members_, [&](const Member& member) { return !decides(member) && member.process != 0; });
    for (Member& member : members_)
      if (member.process != 0 && (only_controllers || !decides(member)) && !std::exchange(member.told_to_stop, true))
        kill(member.process, SIGTERM);
  }

  void send_all(int number) const {
    for (const Member& member : members_)
      if (member.process != 0) kill(member.process, number);
  }

  void fail(const std::string& sentence) {
    print_to(stderr, "highwater: {}\n", sentence);
    status_ = ExitStatus::error;
    stopping_ = true;
  }

  void tell_first_steps() {
    told_ = true;
    if (layout_.needs_growth() && addresses_.is_wanted()) return fail(addresses_.failure_text());
    const std::string servers = bootstrap_servers();
    std::string metrics_urls;
    for (const Member& member : members_) metrics_urls += member.metrics_url + ",";
    print_to(stdout, "\nHighwater is ready: {} nodes, one cluster. Clients connect to {}.\n\n", members_.size(),
             servers);
    for (const Member& member : members_)
      print_to(stdout, "  node {}  process {:<8} data in {}\n", member.number, member.process,
               member.preset.at("log.dirs"));
    for (const Member& member : members_)
      if (!member.metrics_url.empty())
        print_to(stdout, "  metrics of node {}: {}/metrics\n", member.number, member.metrics_url);
    if (layout_.needs_growth())
      print_to(
          stdout,
          "\nWarning: `highwater grow` has failed, so the cluster may become unavailable if node 1 stops. The next "
          "start tries again.\n");
    print_to(stdout, "\nA killed node is restarted after {} s. Stop all of them with ^C.\n\n", restart_pause.count());
    if (security_ != nullptr) print_to(stdout, "{}", security_->instructions(servers));
    publish_addresses();
    services_.start(servers, metrics_urls);
  }

  const DevOptions& options_;
  DevLayout& layout_;
  const DevSecurity* security_;
  AddressFile& addresses_;
  DevServices services_;
  pid_t growth_ = 0;
  std::vector<Member> members_;
  sigset_t former_signals_{};
  int signals_ = -1;
  bool told_ = false;
  bool stopping_ = false;
  ExitStatus status_ = ExitStatus::clean;
};

}  // namespace

ExitStatus run_dev_cluster(const DevOptions& options, const DevSecurity* security, const configs::ConfigMap& shared,
                           AddressFile& addresses) {
  auto layout = DevLayout::create(options);
  if (!layout) {
    print_to(stderr, "highwater: {}\n", layout.error().text);
    return ExitStatus::error;
  }
  return DevCluster(options, *layout, security, shared, addresses).run();
}

}  // namespace highwater::node
