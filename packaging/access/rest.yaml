# The user of the REST proxy, for `highwater apply`. It needs no rights, because each request acts as its caller.
users:
  rest: {password: '${secret:rest}'}
