highwater_room(engine/auto_balance DEPS machines/auto_balance engine/controller link)
