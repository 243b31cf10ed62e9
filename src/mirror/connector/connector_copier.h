// Reads the offsets of source connectors from the topics of the source's Connect cluster, and gives them to this
// worker as mirror/inventory/connector_plan.h decides. Between the two they wait for their cut. All calls block.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "mirror/clusters/filters.h"
#include "mirror/inventory/connector_plan.h"

namespace highwater::connect::offset_mirror {

class ConnectorCopier {
 public:
  // All of them outlive the object.
  ConnectorCopier(const Config& config, KafkaSourceContext& context, kafka::Admin& source,
                  const mirroring::Inventory& inventory)
      : config_(&config),
        context_(&context),
        source_(&source),
        inventory_(&inventory),
        filter_(mirroring::NameFilter::all_but(config, "connectors.exclude")) {}

  // Reads for a moment. At the end of the topics, it returns the connectors that differ from the target.
  TaskResult<std::optional<mirroring::SourceConnectors>> read(const std::set<std::string>& source_topics,
                                                              const mirroring::TopicScope& scope);
  // The next read() begins again, and also returns the connectors that have not moved on the source.
  void start_over();
  // Leaves out those that have not written to any of `topics`.
  TaskResult<> commit(const mirroring::SourceConnectors& connectors, const mirroring::TopicScope& scope,
                      const mirroring::TopicNames& topics);
  // Takes back what the connectors of mirrored topics have stored during a drill, since they would skip that input.
  // Needs no source. After an error, the next call tries again.
  void undo_drill(const std::function<mirroring::TopicScope()>& scope);
  // After the commit() of a promotion: gives a remark to those that may not have stored their last offsets.
  void name_running(const mirroring::SourceConnectors& connectors);

  // As GroupCopier::items().
  std::optional<mirroring::Items> items(const std::string& waiting, const std::string& overdue) const;

 private:
  mirroring::SourceConnectors select(mirroring::SourceConnectors found, const mirroring::TopicScope& scope);
  void leave_out_all(std::string reason);

  const Config* config_;
  KafkaSourceContext* context_;
  kafka::Admin* source_;
  const mirroring::Inventory* inventory_;
  mirroring::NameFilter filter_;
  mirroring::ConnectTopics topics_;
  std::optional<bool> is_hidden_;  // the offsets topic, while the source does not list it
  std::optional<mirroring::ConnectOffsetReader> reader_;
  std::optional<mirroring::Items> items_;
  std::set<std::string> differing_;  // and not committed yet
  std::set<std::string> compared_;   // with the target, by this task
  std::map<std::string, mirroring::ConnectorOffsets> applied_;
  std::map<std::string, std::string> remarks_;
  std::set<std::string> restored_;
  bool must_read_again_ = false;  // the reader may be in the middle of an earlier round
};

}  // namespace highwater::connect::offset_mirror
