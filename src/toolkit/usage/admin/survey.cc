#include "toolkit/usage/admin/survey.h"

#include <utility>

#include "client/internal/admin.h"
#include "toolkit/usage/cluster_survey.h"

namespace highwater::usage {

kafka::Result<UseMap> survey(const kafka::Admin& admin, const Services& services, const std::string& only_topic) {
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  HW_ASSIGN(ClusterEvidence cluster, body.run("Listing the topics", ask_cluster(body.handle(), only_topic)));
  return survey(std::move(cluster), services, only_topic);
}

}  // namespace highwater::usage
