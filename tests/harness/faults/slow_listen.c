// For LD_PRELOAD: listen() on the port SLOW_LISTEN_PORT returns only once a client has connected, the first time.
#define _GNU_SOURCE
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

int listen(int fd, int backlog) {
  static int has_waited;
  if (syscall(SYS_listen, fd, backlog) != 0) return -1;
  struct sockaddr_in address = {0};
  socklen_t length = sizeof address;
  getsockname(fd, (struct sockaddr*)&address, &length);
  if (has_waited || ntohs(address.sin_port) != atoi(getenv("SLOW_LISTEN_PORT"))) return 0;
  has_waited = 1;
  poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1);
  return 0;
}
