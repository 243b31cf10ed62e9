#include "client/library/admin_body.h"

namespace highwater::kafka {

std::unexpected<Error> admin_error(const admin::Error& error, std::string_view what) {
  Error converted = failed(error.cause, what);
  if (error.message && !error.message->empty()) converted.text = std::string(what) + ": " + *error.message;
  if (converted.kind == Error::Kind::unreachable && !converted.maybe_done && error.node != no_node)
    converted.text = std::string(what) + ": broker " + std::to_string(error.node) + " cannot be reached";
  return std::unexpected(std::move(converted));
}

AdminBody::AdminBody(const AdminSettings& settings, std::unique_ptr<Loop> loop)
    : options_(settings.calls), loop_(std::move(loop)) {
  loop_->call([&] { cluster_ = std::make_unique<client::Cluster>(loop_->reactor(), settings.cluster); });
}

AdminBody::~AdminBody() {
  loop_->call([this] { cluster_.reset(); });
}

Admin::Admin(std::unique_ptr<AdminBody> body) : body_(std::move(body)) {}
Admin::Admin(Admin&&) noexcept = default;
Admin& Admin::operator=(Admin&&) noexcept = default;
Admin::~Admin() = default;

Result<Admin> Admin::open(const Config& config) {
  const Result<AdminSettings> settings = read_admin_settings(config);
  if (!settings) return std::unexpected(settings.error());
  Result<std::unique_ptr<Loop>> loop = Loop::start();
  if (!loop) return std::unexpected(loop.error());
  return Admin(std::make_unique<AdminBody>(*settings, std::move(*loop)));
}

}  // namespace highwater::kafka
