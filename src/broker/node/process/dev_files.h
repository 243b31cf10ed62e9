// The small files that `highwater dev` writes outside its log directories (docs/dev/formats/log-directory.md).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/node/process/run_node.h"
#include "common/foundation/json/json.h"

namespace highwater::node {

// Atomic. Only the owner may read the file.
Result<void> replace_text_file(const std::string& path, const std::string& content);

// DATA-cluster.properties: exists for a cluster that has three voters, or is getting them.
struct DevClusterFile {
  std::string cluster_id;
  std::uint16_t port = 0;  // the first one; the metadata log has the voters' addresses
  int nodes = 0;           // when the file was created, since the voters' ports follow those nodes' client ports
  bool is_growing = false;

  // Nothing if the file is missing or belongs to another cluster.
  static std::optional<DevClusterFile> read(const std::string& data, const std::string& cluster_id);
  Result<void> write(const std::string& data) const;
};

// --addresses-file: written when the nodes and the services serve, and removed at the end. Without the option, it does
// nothing.
class AddressFile {
 public:
  struct NodeEntry {
    NodeId id = no_node;
    int process = 0;
    std::string address;
    std::string metrics_url;
  };

  explicit AddressFile(const DevOptions& options);
  AddressFile(const AddressFile&) = delete;
  AddressFile& operator=(const AddressFile&) = delete;
  ~AddressFile();

  // Removes the file of an earlier run, and checks that one can be written.
  Result<void> prepare() const;
  void set_security_directory(const std::string& directory) { security_directory_ = directory; }
  void set_nodes(std::vector<NodeEntry> nodes);
  // An object of URLs by service.
  void set_services(Json urls);
  bool is_wanted() const { return !path_.empty(); }
  bool is_pending() const { return is_wanted() && !is_written_; }
  std::string failure_text() const { return "not everything has started, so " + path_ + " was not written"; }

 private:
  void write_if_complete();

  std::string path_;
  std::string security_directory_;
  std::vector<NodeEntry> nodes_;
  Json services_;  // null until they serve
  bool is_written_ = false;
};

}  // namespace highwater::node
