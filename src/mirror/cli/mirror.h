// One mirror, as Connect's REST API shows it: a connector whose task publishes a report (docs/dev/formats/mirror.md).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "connect/api/config.h"
#include "mirror/cli/commands.h"

namespace highwater::mirror_cli {

inline constexpr std::string_view mirror_class = "io.highwater.connect.MirrorConnector";

Properties properties_of(const Json& config);
// `topics` and `topics.exclude`, with the worker's defaults.
Result<connect::Config> topic_keys(const Endpoint& worker, Properties config);
bool is_mirror(const Json& config);
// Of a mirror or one of its topics: it is promoted or failed over.
bool has_ended(const Json& reported);

struct MirrorView {
  Json report;          // null unless the task runs
  std::string state;    // the report's; otherwise cut_off, failed, paused, stopped, starting, unassigned or unknown
  std::string message;  // why it has failed, or what it waits for
  std::string hold;     // why its owner keeps it from running, and what to do
  std::string stall;    // why it makes no progress

  bool has_failed() const { return state == "failed"; }
};

class Mirror {
 public:
  // The connector need not exist.
  Mirror(const Endpoint& worker, std::string name);
  // Fails unless the connector exists and is a mirror.
  static Result<Mirror> open(const Endpoint& worker, std::string name);

  const std::string& name() const { return name_; }
  // As open() read it. Secrets are hidden only from users who may not change it.
  const Json& config() const { return config_; }
  Result<MirrorView> view() const;
  // Fails without a report.
  Result<Json> report() const;

  // Each of these three starts a new task, also after a failure or Connect's own pause. `owner` may be empty.
  Result<void> create(const Properties& config, const std::string& owner);
  Result<void> replace(const Properties& config, const std::string& owner = {});
  // A null member removes its key.
  Result<void> change(Json keys);
  // Until the task, which after those is the new one, has failed or its report meets the condition; nothing after
  // --timeout. Tells on stderr what the task waits for.
  Result<std::optional<MirrorView>> wait(const tools::Arguments& arguments,
                                         const std::function<bool(const Json& report)>& is_done) const;
  // The same with a limit of its own.
  Result<std::optional<MirrorView>> wait_for(Duration limit,
                                             const std::function<bool(const Json& report)>& is_done) const;

  // With its stored state, which a new mirror of that name would continue.
  Result<void> remove() const;

 private:
  Result<void> send(std::string_view method, std::string_view suffix, const Json& body = {}) const;
  Result<void> configure(std::string_view method, Json keys, const std::string& owner = {});

  const Endpoint* worker_;
  std::string name_;
  Json config_;
  std::string request_;  // tells the new task's report from the old one's
};

}  // namespace highwater::mirror_cli
