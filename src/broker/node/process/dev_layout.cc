#include "broker/node/process/dev_layout.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>

#include "broker/engine/quorum/metadata_log/meta_properties.h"
#include "broker/node/format/format_verb.h"
#include "common/foundation/base/try.h"
#include "common/io/address_text.h"
#include "common/program/text_file.h"

namespace highwater::node {
namespace {

constexpr int dev_nodes_max = 9;
// Above Linux's default range for outgoing connections, so that the ports are still free at the next start.
constexpr int first_free_port = 61'000, ports_per_cluster = 24, free_port_ranges = 188;

std::string directory_of(const DevOptions& options, int number) {
  return dev_member(options.data, options.port, options.listen, {number, dev_nodes_max}).at("log.dirs");
}

engine::MetaProperties properties_of(const DevOptions& options, int number) {
  const std::string text = program::read_text_file(directory_of(options, number) + "/meta.properties").value_or("");
  return engine::parse_meta_properties(text).value_or(engine::MetaProperties{});
}

// Always the same: a node whose directory was removed comes back as the voter that it was. A node that began alone has
// a random one.
Uuid fixed_directory_id(const std::string& cluster_id, int number) {
  std::uint64_t seed = static_cast<std::uint64_t>(number);
  for (const char letter : cluster_id) seed = seed * 131 + static_cast<unsigned char>(letter);
  Random random(seed);
  return engine::new_directory_id(random);
}

bool began_alone(const DevOptions& options) {
  const engine::MetaProperties first = properties_of(options, 1);
  return first.cluster_id && first.directory_id != fixed_directory_id(*first.cluster_id, 1);
}

}  // namespace

Result<DevLayout> DevLayout::create(const DevOptions& options) {
  DevLayout layout(options);
  DevClusterFile& file = layout.file_;
  for (int number = 1; number <= options.nodes && file.cluster_id.empty(); ++number)
    file.cluster_id = properties_of(options, number).cluster_id.value_or("");
  const bool is_new = file.cluster_id.empty();
  if (is_new) file.cluster_id = random_uuid();
  layout.is_new_ = is_new;
  const auto stored = DevClusterFile::read(options.data, file.cluster_id);
  const bool has_one_voter = !stored && !is_new && (began_alone(options) || !properties_of(options, 3).cluster_id);
  if (!stored && !is_new && !has_one_voter && options.port == 0)
    return failure(fmt::format("the cluster in {} needs the --port with which it was created", options.data));
  file.nodes = stored ? stored->nodes : options.nodes;
  HW_TRY(layout.choose_ports(stored));
  if (options.nodes < 3) return layout;
  file.is_growing = stored ? stored->is_growing : has_one_voter;
  if (is_new) HW_TRY(file.write(options.data));
  return layout;
}

int DevLayout::listener_ports() const { return DevMember{1, std::max(options_->nodes, file_.nodes)}.ports(); }

bool DevLayout::reserve_ports(std::uint16_t first) {
  reservations_.clear();
  file_.port = first;
  const int count = listener_ports() + options_->nodes;
  for (int port = first; port < first + count; ++port)
    if (reservations_.emplace_back(static_cast<std::uint16_t>(port)).port() != port) return false;
  return true;
}

Result<void> DevLayout::choose_ports(const std::optional<DevClusterFile>& stored) {
  file_.port = options_->port;
  if (const int last = UINT16_MAX - listener_ports() + 1; file_.port > last)
    return failure(fmt::format("--nodes {} uses consecutive ports: --port must be at most {}", options_->nodes, last));
  if (stored && file_.port != 0 && file_.port != stored->port)
    return failure(
        fmt::format("the controllers of the cluster in {} are registered with fixed ports: start with --port {}, or "
                    "with another --data",
                    options_->data, stored->port));
  if (file_.port != 0) return {};
  if (stored) {
    if (reserve_ports(stored->port)) return {};
    return failure(
        fmt::format("the cluster in {} must reuse its range of ports, which starts at {}, but one of them is in use",
                    options_->data, stored->port));
  }
  const auto start = static_cast<int>(UuidHash()(fixed_directory_id(file_.cluster_id, 1)) % free_port_ranges);
  for (int range = start; range < start + free_port_ranges; ++range)
    if (reserve_ports(static_cast<std::uint16_t>(first_free_port + range % free_port_ranges * ports_per_cluster)))
      return {};
  return failure(fmt::format("there are too few free ports from {} on: choose one with --port", first_free_port));
}

configs::ConfigMap DevLayout::preset(int number) const {
  const DevMember member{number, file_.nodes};
  configs::ConfigMap values = dev_member(options_->data, file_.port, options_->listen, member);
  // A cluster stores it at its first start. Later, another value would only cause a warning.
  if (!is_new_) values.erase("min.insync.replicas");
  if (number > file_.nodes) {  // a later broker skips the ports of voters 2 and 3
    const configs::ConfigMap shifted =
        dev_member(options_->data, file_.port, options_->listen, {number + 2, file_.nodes});
    for (const char* key : {"listeners", "advertised.listeners"}) values[key] = shifted.at(key);
  }
  if (options_->port != 0) return values;
  std::string host = options_->listen;
  std::erase_if(host, [](char letter) { return letter == '[' || letter == ']'; });
  const io::Address metrics{host, static_cast<std::uint16_t>(file_.port + listener_ports() + number - 1)};
  values["highwater.http.listeners"] = "http://" + io::address_text(metrics);
  return values;
}

FirstStart DevLayout::first_start(int number) const {
  return {file_.cluster_id, first_voters(), fixed_directory_id(file_.cluster_id, number)};
}

// Who elects the first controller of a new cluster: nobody else who has no log yet may do so.
raft::Voters DevLayout::first_voters() const {
  for (int number = 1; number <= options_->nodes; ++number)
    if (std::filesystem::exists(directory_of(*options_, number) + "/__cluster_metadata-0/quorum-state")) return {};
  if (began_alone(*options_)) return {};
  raft::Voters voters;
  for (DevMember each{1, file_.nodes}; each.is_controller(); ++each.number) {
    // Two would both be needed: that is worse than one.
    if (options_->nodes < 3 && each.number > 1) break;
    raft::Voter& voter = voters.emplace_back();
    voter.key = {each.number, fixed_directory_id(file_.cluster_id, each.number)};
    voter.endpoints = {{"CONTROLLER", "localhost", static_cast<std::uint16_t>(file_.port + each.controller_port())}};
  }
  return voters;
}

Result<void> DevLayout::end_growth() {
  file_.is_growing = false;
  return file_.write(options_->data);
}

int nodes_of_stored_quorum(const DevOptions& options) {
  const auto cluster_id = properties_of(options, 1).cluster_id;
  if (!cluster_id) return 0;
  const bool has_three_voters = DevClusterFile::read(options.data, *cluster_id).has_value();
  if (!has_three_voters && began_alone(options)) return 0;
  int nodes = has_three_voters ? 3 : 1;
  for (int number = nodes + 1; number <= dev_nodes_max; ++number)
    if (properties_of(options, number).cluster_id == cluster_id) nodes = number;
  return nodes;
}

}  // namespace highwater::node
