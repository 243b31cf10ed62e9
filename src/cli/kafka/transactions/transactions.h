// `kafka-transactions`: what producers do in transactions, and the end of those that hang. Kafka:
// org.apache.kafka.tools.TransactionsCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_transactions(std::span<const std::string> words);

}  // namespace highwater::tools
