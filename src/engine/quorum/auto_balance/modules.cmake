highwater_room(engine/quorum/auto_balance DEPS machines/auto_balance engine/quorum/controller link)
