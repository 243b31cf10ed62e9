// The commands of `highwater mirror`. Each returns its exit status, or a failure to print.
#pragma once

#include <string>

#include "toolkit/service_client/endpoint.h"

namespace highwater::mirror_cli {

using services::Endpoint;

struct Invocation {
  const Endpoint& worker;
  const tools::Arguments& arguments;
  std::string name;  // of the mirror
};

// create.cc
Result<int> create_mirror(const Invocation& call);
Result<int> fail_back(const Invocation& call);
// status.cc
Result<int> list_mirrors(const Invocation& call);
Result<int> show_status(const Invocation& call);
// control.cc
Result<int> pause_mirror(const Invocation& call);
Result<int> resume_mirror(const Invocation& call);
Result<int> promote_mirror(const Invocation& call);
Result<int> fail_over(const Invocation& call);
Result<int> hand_mirror_over(const Invocation& call);
Result<int> delete_mirror(const Invocation& call);
// verify.cc
Result<int> verify_mirror(const Invocation& call);

}  // namespace highwater::mirror_cli
