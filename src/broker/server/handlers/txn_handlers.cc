#include "broker/server/handlers/txn_handlers.h"

#include "broker/server/network/pipeline.h"
#include "common/protocol/messages/add_offsets_to_txn_request.h"
#include "common/protocol/messages/add_offsets_to_txn_response.h"
#include "common/protocol/messages/add_partitions_to_txn_request.h"
#include "common/protocol/messages/add_partitions_to_txn_response.h"
#include "common/protocol/messages/describe_transactions_request.h"
#include "common/protocol/messages/describe_transactions_response.h"
#include "common/protocol/messages/end_txn_request.h"
#include "common/protocol/messages/end_txn_response.h"
#include "common/protocol/messages/list_transactions_request.h"
#include "common/protocol/messages/list_transactions_response.h"
#include "common/protocol/messages/txn_offset_commit_request.h"
#include "common/protocol/messages/txn_offset_commit_response.h"
#include "common/protocol/messages/write_txn_markers_request.h"
#include "common/protocol/messages/write_txn_markers_response.h"

namespace highwater::server {
namespace {

using namespace messages;

constexpr Handler handler_table[] = {
    list_handler<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, add_partitions_to_txn, rule::per_resource>(),
    handler<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, add_offsets_to_txn, rule::per_resource>(),
    handler<EndTxnRequest, EndTxnResponse, end_txn, rule::per_resource>(),
    list_handler<WriteTxnMarkersRequest, WriteTxnMarkersResponse, write_txn_markers, rule::per_resource>(),
    list_handler<TxnOffsetCommitRequest, TxnOffsetCommitResponse, txn_offset_commit, rule::per_resource>(),
    list_handler<DescribeTransactionsRequest, DescribeTransactionsResponse, describe_transactions,
                 rule::per_resource>(),
    list_handler<ListTransactionsRequest, ListTransactionsResponse, list_transactions, rule::per_resource>(),
};

}  // namespace

std::span<const Handler> txn_handlers() { return handler_table; }

}  // namespace highwater::server
