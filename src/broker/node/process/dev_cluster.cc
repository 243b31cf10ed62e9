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
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/quorum/metadata_log/meta_properties.h"
#include "broker/node/config/load.h"
#include "broker/node/format/format_verb.h"
#include "broker/node/process/dev_services.h"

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

  const std::string& directory() const { return preset.at("log.dirs"); }
};

engine::MetaProperties properties_of(const std::string& directory) {
  std::ifstream file(directory + "/meta.properties");
  const std::string text{std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
  return engine::parse_meta_properties(text).value_or(engine::MetaProperties{});
}

// Always the same: a node whose directory was removed comes back as the voter that it was.
Uuid directory_id(const std::string& cluster_id, int number) {
  std::uint64_t seed = static_cast<std::uint64_t>(number);
  for (const char letter : cluster_id) seed = seed * 131 + static_cast<unsigned char>(letter);
  Random random(seed);
  return engine::new_directory_id(random);
}

sigset_t signals_of_parent() {
  sigset_t set;
  sigemptyset(&set);
  for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGCHLD}) sigaddset(&set, number);
  return set;
}

class DevCluster {
 public:
  DevCluster(const DevOptions& options, const DevSecurity* security, const configs::ConfigMap& shared)
      : options_(options), security_(security), services_(options, security) {
    for (int number = 1; number <= options.nodes; ++number)
      members_.push_back({number, dev_member(options.data, options.port, options.listen, {number, options.nodes}), 0,
                          -1, false, false, Clock::now()});
    for (Member& member : members_) member.preset.insert(shared.begin(), shared.end());
    if (security != nullptr)
      for (Member& member : members_) security->apply(member.preset);
    for (const Member& member : members_)
      if (cluster_id_.empty()) cluster_id_ = properties_of(member.directory()).cluster_id.value_or("");
    if (cluster_id_.empty()) cluster_id_ = random_uuid();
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
      services_.supervise();
      stop_in_order();
    }
    return status_;
  }

 private:
  // Who elects the first controller of a new cluster: nobody else who has no log yet may do so.
  raft::Voters first_voters() const {
    const bool has_elected = std::ranges::any_of(members_, [](const Member& member) {
      return std::filesystem::exists(member.directory() + "/__cluster_metadata-0/quorum-state");
    });
    const auto first = properties_of(members_.front().directory()).directory_id;
    if (has_elected || first.value_or(directory_id(cluster_id_, 1)) != directory_id(cluster_id_, 1)) return {};
    raft::Voters voters;
    for (DevMember each{1, options_.nodes}; each.is_controller(); ++each.number) {
      // Two would both be needed: that is worse than one.
      if (options_.nodes < 3 && each.number > 1) break;
      raft::Voter& voter = voters.emplace_back();
      voter.key = {each.number, directory_id(cluster_id_, each.number)};
      voter.endpoints = {
          {"CONTROLLER", "localhost", static_cast<std::uint16_t>(options_.port + each.controller_port())}};
    }
    return voters;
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
    const FirstStart first{cluster_id_, first_voters(), directory_id(cluster_id_, member.number)};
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
    member.process = child;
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
      if (told_) fmt::print("\nNode {} is back as process {}.\n\n", member.number, member.process);
    }
    if (!told_ && std::ranges::all_of(members_, &Member::served)) tell_first_steps();
    std::fflush(stdout);
  }

  void hear_signals() {
    signalfd_siginfo heard{};
    while (read(signals_, &heard, sizeof heard) == static_cast<ssize_t>(sizeof heard)) {
      if (heard.ssi_signo == SIGCHLD) continue;
      // Somebody sits there and does not want to wait.
      if (stopping_ && heard.ssi_signo == SIGINT) {
        send_all(SIGKILL);
        services_.stop_at_once();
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
      fmt::print("\nNode {} (process {}) exited; restarting it in {} s.\n\n", member.number, process,
                 restart_pause.count());
    }
  }

  // Controllers let the brokers go.
  void stop_in_order() {
    if (!stopping_ || !services_.stop()) return;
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
    fmt::print(stderr, "highwater: {}\n", sentence);
    status_ = ExitStatus::error;
    stopping_ = true;
  }

  void tell_first_steps() {
    told_ = true;
    std::string servers;
    std::string metrics_urls;
    for (const Member& member : members_) {
      metrics_urls += member.metrics_url + ",";
      const std::string& listener = member.preset.at("advertised.listeners");
      servers += (servers.empty() ? "" : ",") + listener.substr(listener.find("//") + 2);
    }
    fmt::print("\nHighwater is ready: {} nodes, one cluster. Clients connect to {}.\n\n", members_.size(), servers);
    for (const Member& member : members_)
      fmt::print("  node {}  process {:<8} data in {}\n", member.number, member.process, member.preset.at("log.dirs"));
    for (const Member& member : members_)
      if (!member.metrics_url.empty())
        fmt::print("  metrics of node {}: {}/metrics\n", member.number, member.metrics_url);
    fmt::print("\nA node that you kill comes back after {} s. Stop all of them with ^C.\n\n", restart_pause.count());
    if (security_ != nullptr) fmt::print("{}", security_->instructions(servers));
    if (!stopping_) services_.start(servers, metrics_urls);
  }

  const DevOptions& options_;
  const DevSecurity* security_;
  DevServices services_;
  std::string cluster_id_;
  std::vector<Member> members_;
  sigset_t former_signals_{};
  int signals_ = -1;
  bool told_ = false;
  bool stopping_ = false;
  ExitStatus status_ = ExitStatus::clean;
};

}  // namespace

int nodes_of_stored_quorum(const DevOptions& options) {
  const engine::MetaProperties first = properties_of(options.data);
  // A node that began alone has a random directory id, and stays the only voter.
  if (!first.cluster_id || first.directory_id != directory_id(*first.cluster_id, 1)) return 0;
  int nodes = 1;
  constexpr int nodes_max = 9;
  for (int number = 2; number <= nodes_max; ++number) {
    const configs::ConfigMap preset = dev_member(options.data, options.port, options.listen, {number, nodes_max});
    if (properties_of(preset.at("log.dirs")).cluster_id == first.cluster_id) nodes = number;
  }
  return nodes;
}

ExitStatus run_dev_cluster(const DevOptions& options, const DevSecurity* security, const configs::ConfigMap& shared) {
  const int last = UINT16_MAX - DevMember{1, options.nodes}.ports() + 1;
  if (options.port == 0 || options.port > last) {
    fmt::print(stderr, "highwater: --nodes {} uses consecutive ports: --port must be from 1 to {}\n", options.nodes,
               last);
    return ExitStatus::error;
  }
  return DevCluster(options, security, shared).run();
}

}  // namespace highwater::node
