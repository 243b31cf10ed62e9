#include "common/object_store/credential_context.h"

#include <absl/strings/ascii.h>
#include <absl/time/clock.h>
#include <fcntl.h>
#include <fmt/core.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <memory>
#include <system_error>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/descriptor.h"
#include "common/io/linux/identity/local_sources.h"

namespace highwater::object_store {
namespace {

std::int64_t system_ms() { return absl::ToUnixMillis(absl::Now()); }

// In a process group of its own, and without the signal settings of our threads. Its errors could show secrets.
Result<pid_t> start_shell(std::string command, int output) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigaddset(&signals, SIGPIPE);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);
  std::string shell = "/bin/sh", flag = "-c";
  const std::array<char*, 4> arguments = {shell.data(), flag.data(), command.data(), nullptr};
  pid_t child = 0;
  const int error = posix_spawn(&child, shell.c_str(), &files, &attributes, arguments.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) return failure("cannot start /bin/sh: " + std::generic_category().message(error));
  return child;
}

Result<std::string> run_command(const std::string& command, const std::function<bool()>& is_cancelled) {
  constexpr std::size_t output_bytes_max = 64 << 10;
  const std::int64_t deadline_ms = system_ms() + 60'000;
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return failure(std::generic_category().message(errno));
  io::Descriptor reader(ends[0]), writer(ends[1]);
  HW_ASSIGN(const pid_t child, start_shell(command, writer.get()));
  writer.reset();
  std::string output;
  int status = 0;
  // A process that the command leaves behind may keep the pipe open, so its end is not awaited.
  for (bool has_ended = false;;) {
    if (output.size() > output_bytes_max || system_ms() > deadline_ms || (is_cancelled && is_cancelled())) {
      if (!has_ended && ::kill(-child, SIGKILL) == 0) ::waitpid(child, &status, 0);
      return failure(output.size() > output_bytes_max ? "the command printed more than 64 KiB"
                                                      : "the command did not end in time");
    }
    pollfd readable{.fd = reader.get(), .events = POLLIN};
    if (::poll(&readable, 1, has_ended ? 0 : 10) > 0) {
      std::array<char, 4096> bytes{};
      const ssize_t size = ::read(reader.get(), bytes.data(), bytes.size());
      if (size > 0) output.append(bytes.data(), static_cast<std::size_t>(size));
      if (size == 0) reader.reset();
    } else if (has_ended) {
      break;
    } else {
      has_ended = ::waitpid(child, &status, WNOHANG) != 0;
    }
  }
  if (WIFSIGNALED(status)) return failure(fmt::format("the command was terminated by signal {}", WTERMSIG(status)));
  if (WEXITSTATUS(status) != 0) return failure(fmt::format("the command exited with status {}", WEXITSTATUS(status)));
  return output;
}

}  // namespace

CredentialContext system_context(const ConnectionOptions& options) {
  constexpr std::size_t response_bytes = 1 << 20;
  const auto remote = std::make_shared<Connection>(options, response_bytes);
  const auto local = std::make_shared<http::Client>(http::ClientOptions{.connect_timeout = Duration::from_seconds(1),
                                                                        .timeout = Duration::from_seconds(5),
                                                                        .response_bytes = response_bytes});
  const std::function<bool()> is_cancelled = options.is_cancelled;
  return {.variable = system_variable,
          .send = [remote](http::ClientRequest request) { return remote->send(std::move(request)); },
          .send_locally =
              [local, is_cancelled](http::ClientRequest request) {
                if (!request.is_cancelled) request.is_cancelled = is_cancelled;
                return local->send(request);
              },
          .now_ms = system_ms,
          .run = [is_cancelled](
                     const std::string& command,
                     const std::function<bool()>& own) { return run_command(command, own ? own : is_cancelled); }};
}

StoreResult<std::string> read_token_file(const std::string& path) {
  const auto text = io::read_credential_file(path);
  if (!text) return bad_credentials(text.error().text);
  return std::string(absl::StripAsciiWhitespace(*text));
}

}  // namespace highwater::object_store
