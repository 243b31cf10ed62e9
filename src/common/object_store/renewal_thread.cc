#include "common/object_store/renewal_thread.h"

#include <absl/time/clock.h>

#include <memory>
#include <utility>

#include "common/io/linux/start_thread.h"

namespace highwater::object_store {
namespace {

CredentialContext cancelled_by(CredentialContext context, const std::stop_token& stop) {
  const auto is_cancelled = [stop] { return stop.stop_requested(); };
  for (Sender* sender : {&context.send, &context.send_locally}) {
    *sender = [send = *sender, is_cancelled](http::ClientRequest request) {
      request.is_cancelled = is_cancelled;
      return send(std::move(request));
    };
  }
  context.run = [run = context.run, is_cancelled](const std::string& command, const auto&) {
    return run(command, is_cancelled);
  };
  return context;
}

struct RenewalJob {
  CredentialContext context;
  std::function<void(const CredentialContext&)> search;
};

void* run_renewal(void* argument) {
  const std::unique_ptr<RenewalJob> job(static_cast<RenewalJob*>(argument));
  pthread_setname_np(pthread_self(), "hw-credentials");
  job->search(job->context);
  return nullptr;
}

}  // namespace

RenewalThread::RenewalThread(const CredentialContext& context, std::function<void(const CredentialContext&)> search) {
  auto* job = new RenewalJob{cancelled_by(context, stop_.get_token()), std::move(search)};
  if (pthread_t thread{}; io::start_thread(thread, run_renewal, job)) {
    thread_ = thread;
  } else {
    delete job;
  }
}

RenewalThread::~RenewalThread() {
  stop_.request_stop();
  const timespec deadline = absl::ToTimespec(absl::Now() + absl::Milliseconds(300));
  if (thread_ && pthread_timedjoin_np(*thread_, nullptr, &deadline) != 0) pthread_detach(*thread_);
}

}  // namespace highwater::object_store
