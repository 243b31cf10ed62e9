highwater_room(tools/balance DEPS client/balance tools/cli)
