#include "common/io/linux/cores.h"

#include <fmt/core.h>

#include "common/foundation/base/check.h"

namespace highwater::io {

Cores::Cores() = default;

Result<std::unique_ptr<Cores>> Cores::start(std::size_t count, const LinuxOptions& options) {
  HW_CHECK(count >= 1 && count <= 64);
  std::unique_ptr<Cores> cores(new Cores());
  for (std::size_t i = 0; i < count; ++i) {
    LinuxOptions own = options;
    own.port_sharing = count == 1 ? PortSharing::alone : i == 0 ? PortSharing::first : PortSharing::further;
    if (own.seed != 0) own.seed += i;
    Result<std::unique_ptr<LinuxReactor>> reactor = make_linux_reactor(own);
    if (!reactor) return std::unexpected(reactor.error());
    if (i == 0) {
      cores->first_ = std::move(*reactor);
      continue;
    }
    cores->further_.push_back(ReactorThread::start(std::move(*reactor), "hw-core"));
    if (cores->further_.back() == nullptr)
      return failure(
          fmt::format("cannot create a thread for core {} of {}: raise the process limit (ulimit -u, or pids of the "
                      "container), or set highwater.cores",
                      i + 1, count));
  }
  return cores;
}

Cores::~Cores() {
  while (!further_.empty()) further_.pop_back();
}

void Cores::call(std::size_t core, std::move_only_function<void()> work) {
  if (core == 0) return work();
  further_[core - 1]->call(std::move(work));
}

}  // namespace highwater::io
