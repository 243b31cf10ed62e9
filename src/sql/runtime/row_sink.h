// Where a running query puts its rows. Both functions may block for a slow client, and return false to end the query.
#pragma once

#include "sql/execution/topology.h"

namespace highwater::sql {

class RowSink {
 public:
  virtual bool add(const PushedRow& row) = 0;
  // Called after each batch of rows, and several times a second while a pull query finds none.
  virtual bool tick() = 0;

 protected:
  ~RowSink() = default;
};

}  // namespace highwater::sql
