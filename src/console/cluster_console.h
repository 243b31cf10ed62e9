// The API of one cluster, with its background work. The clusters of a console share no state.
#pragma once

#include <vector>

#include "console/api.h"
#include "console/balancing.h"
#include "console/registries.h"
#include "console/traffic.h"
#include "console/upstream.h"

namespace highwater::console {

class ClusterConsole {
 public:
  // Reads the settings and adds the routes. `context` outlives this object.
  ClusterConsole(services::Context& context, Mount mount);

  const Mount& mount() const { return api_.mount(); }
  Sessions& sessions() { return api_.sessions(); }
  void start() { background_.wake(); }
  void evict_idle();
  void stop();

 private:
  kafka::Milliseconds sample_and_expire();
  Reply get_session(Call& call) const;
  Reply get_traffic(Call& call);
  Reply get_topic_traffic(Call& call);

  Api api_;
  Balancing balancing_;
  Traffic traffic_;
  std::vector<Upstream> upstreams_;
  Registries schemas_;
  kafka::Task background_;
};

}  // namespace highwater::console
