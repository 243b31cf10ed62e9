// The APIs of transactions. Handlers check names and rights and know the versions; the machine of the transactional id
// answers (engine/coordination/txn_door.h). InitProducerId, which producers without transactions use too, is with logs.
#pragma once

#include <span>

#include "broker/machines/txn/transaction.h"
#include "broker/server/network/dispatch.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::server {

io::Task<messages::AddPartitionsToTxnResponse> add_partitions_to_txn(const messages::AddPartitionsToTxnRequest& request,
                                                                     RequestContext& context);
io::Task<messages::AddOffsetsToTxnResponse> add_offsets_to_txn(const messages::AddOffsetsToTxnRequest& request,
                                                               RequestContext& context);
io::Task<messages::EndTxnResponse> end_txn(const messages::EndTxnRequest& request, RequestContext& context);
io::Task<messages::WriteTxnMarkersResponse> write_txn_markers(const messages::WriteTxnMarkersRequest& request,
                                                              RequestContext& context);
io::Task<messages::TxnOffsetCommitResponse> txn_offset_commit(const messages::TxnOffsetCommitRequest& request,
                                                              RequestContext& context);
io::Task<messages::DescribeTransactionsResponse> describe_transactions(
    const messages::DescribeTransactionsRequest& request, RequestContext& context);
io::Task<messages::ListTransactionsResponse> list_transactions(const messages::ListTransactionsRequest& request,
                                                               RequestContext& context);

std::span<const Handler> txn_handlers();

// What a client is told that does not know PRODUCER_FENCED.
constexpr api::ErrorCode without_fence(api::ErrorCode error) {
  return error == api::ErrorCode::producer_fenced ? api::ErrorCode::invalid_producer_epoch : error;
}

}  // namespace highwater::server
