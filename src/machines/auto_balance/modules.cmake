highwater_room(machines/auto_balance DEPS machines/balance machines/controller)
