// Collects the files of a debug bundle (docs/cluster/debug-bundle.md). It reads no records, and asks no service: the
// errors of connectors and queries can quote records.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/debug/redactor.h"
#include "client/admin/topics.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

// Everything that it holds has passed the redactor.
class Bundle {
 public:
  // Fails if no broker responds. Whatever else is not available is added to missing().
  Outcome<void> add_cluster(Session& session);
  // For nodes that cannot be asked.
  Outcome<void> add_log_file(const std::string& path);
  Outcome<void> add_properties_file(const std::string& path);
  void add_missing(const std::string& what, const std::string& reason);
  void add_manifest(WallTime now);

  const std::map<std::string, std::string>& files() const { return files_; }
  const std::vector<std::string>& missing() const { return missing_; }

 private:
  void add_nodes(Session& session, const std::vector<admin::Node>& nodes);
  void add_topics(Session& session);
  void add_json(const std::string& path, admin::Result<highwater::Json> json);
  void add_local(const std::string& source, const char* extension, std::string content);

  Redactor redactor_;
  std::map<std::string, std::string> files_;
  std::vector<std::string> missing_;
  highwater::Json versions_ = highwater::Json::object();  // by broker
  highwater::Json sources_ = highwater::Json::object();   // of the local files
};

}  // namespace highwater::tools
