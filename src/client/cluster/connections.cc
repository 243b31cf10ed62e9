#include "client/cluster/connections.h"

#include <utility>

namespace highwater::client {

io::Task<ConnectionPool::Dialled> Connections::channel(io::Address address) {
  if (pool_ != nullptr) {
    ConnectionPool::Dialled lent = co_await pool_->lend_or_dial(borrower_, address);
    co_return lent;
  }
  link::Peers::Dialled dialled = co_await own_.channel(std::move(address));
  if (!dialled) co_return std::unexpected(dial_error(dialled.error(), own_.failure_text(), own_.failure_step()));
  co_return std::move(*dialled);
}

std::shared_ptr<link::Channel> Connections::open_channel(const io::Address& address) const {
  return pool_ != nullptr ? pool_->lend(borrower_, address) : own_.open_channel(address);
}

std::shared_ptr<link::Channel> Connections::any_open() const {
  return pool_ != nullptr ? pool_->lend_any(borrower_) : own_.any_open();
}

void Connections::disconnect() {
  if (pool_ != nullptr) pool_->close_borrowed(borrower_);
  own_.disconnect();
}

}  // namespace highwater::client
