# The user of the console, for `highwater apply`. It needs no rights, because each request acts as its caller.
users:
  console: {password: '${secret:console}'}
