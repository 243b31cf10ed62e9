// The report and the metrics of a mirror. The task updates its part; the partitions that are being copied are read
// from the copier, so they are current even while the task waits for a cluster.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "connect/api/secrets.h"
#include "connect/api/task_report.h"
#include "mirror/connector/state.h"
#include "mirror/copier/copier_thread.h"
#include "mirror/inventory/inventory.h"

namespace highwater::connect::offset_mirror {

struct TopicView {
  std::string_view state;
  std::string error;
  std::string source_id;
  std::vector<mirror::Progress> partitions;  // unless the copier has them
  bool is_in_copier = false;
};

struct MirrorView {
  std::string_view state = "checking";
  bool is_checked = false;                // this task has looked at the source's topics, or need not
  bool is_listed = false;                 // and at all other objects
  std::optional<std::int64_t> groups_ms;  // all groups were compared since then
  std::string request, refusal, message;
  std::string source_cluster_id, target_cluster_id, target_servers, target_offsets_topic;
  std::map<std::string, TopicView> topics;
  mirroring::Inventory inventory;
  // Of groups, connectors, schemas, acls and settings. Nothing if they are not copied.
  std::map<std::string_view, std::optional<std::string>> errors;
};

class Report final : public TaskReport {
 public:
  Report(std::string name, const Config& config, std::shared_ptr<mirror::CopierThread> copier);

  void update(MirrorView view);
  Json describe() const override;
  void write_metrics(metrics::TextWriter& out, Activity activity) const override;

 private:
  MirrorView current(mirror::CopierTotals& totals) const;
  Json text(const std::string& text) const;
  Json skipped_settings(const mirroring::Inventory& inventory, const std::string& topic) const;
  Json summarize(const mirroring::Items& items, const std::string& error) const;
  Json list(const mirroring::Inventory& inventory) const;
  Json describe_partition(const std::string& topic, std::int32_t index, const mirror::Progress& progress,
                          std::int64_t now_ms) const;

  std::string name_;
  std::int64_t started_ms_;
  Secrets secrets_;
  std::shared_ptr<mirror::CopierThread> copier_;
  mutable std::mutex mutex_;
  MirrorView view_;
};

}  // namespace highwater::connect::offset_mirror
