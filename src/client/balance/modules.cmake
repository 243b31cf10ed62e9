highwater_room(client/balance DEPS client/admin machines/balance foundation/json)
