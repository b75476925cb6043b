/* The sizes, offsets and constants that packages/linux/src/native hard-codes. Compiling this file checks them. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/if_packet.h>
#include <linux/netlink.h>
#include <linux/watchdog.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <stddef.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#define CHECK(condition) _Static_assert(condition, #condition)
#define SIZE(type, bytes) CHECK(sizeof(struct type) == bytes)
#define FIELD(type, field, offset) CHECK(offsetof(struct type, field) == offset)

/* kernel-events.ts and network-events.ts */
#ifdef __x86_64__
SIZE(epoll_event, 12);
FIELD(epoll_event, data, 4);
#else
SIZE(epoll_event, 16);
FIELD(epoll_event, data, 8);
#endif
CHECK(SYS_pidfd_open == 434 && EPOLL_CLOEXEC == 02000000);
SIZE(pollfd, 8);
FIELD(pollfd, events, 4);
SIZE(sockaddr_nl, 12);
FIELD(sockaddr_nl, nl_groups, 8);

/* udp.ts */
SIZE(sockaddr_in, 16);
SIZE(iovec, 16);
SIZE(mmsghdr, 64);
FIELD(msghdr, msg_namelen, 8);
FIELD(msghdr, msg_iov, 16);
FIELD(msghdr, msg_iovlen, 24);
FIELD(msghdr, msg_control, 32);
FIELD(msghdr, msg_controllen, 40);
FIELD(mmsghdr, msg_len, 56);
CHECK(CMSG_LEN(0) == 16 && CMSG_SPACE(sizeof(struct timespec)) == 32);
CHECK(SOL_SOCKET == 1 && SO_RCVBUF == 8 && SO_TIMESTAMPNS == 35 && UDP_SEGMENT == 103 && MSG_DONTWAIT == 0x40);

/* datagram-sorting.ts and packet-socket.ts */
SIZE(sock_filter, 8);
SIZE(sock_fprog, 16);
FIELD(sock_fprog, filter, 8);
SIZE(sockaddr_ll, 20);
FIELD(sockaddr_ll, sll_ifindex, 4);
FIELD(sockaddr_ll, sll_halen, 11);
FIELD(sockaddr_ll, sll_addr, 12);
CHECK(SO_ATTACH_FILTER == 26);

/* socket-peer.ts */
SIZE(ucred, 12);
FIELD(ucred, uid, 4);
CHECK(SO_PEERCRED == 17);

/* launch.ts and realtime.ts */
CHECK(sizeof(posix_spawnattr_t) <= 512 && sizeof(posix_spawn_file_actions_t) <= 512 && sizeof(sigset_t) <= 512);
CHECK((POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSID) == (0x04 | 0x08 | 0x80));
CHECK(O_CLOEXEC == 02000000 && O_NONBLOCK == 04000 && F_SETFL == 4 && RLIMIT_NOFILE == 7);
SIZE(rlimit, 16);
SIZE(sched_param, 4);

/* watchdog-control.ts */
SIZE(watchdog_info, 40);
CHECK(WDIOC_SETTIMEOUT == 0xc0045706 && WDIOC_GETTIMEOUT == 0x80045707 && WDIOC_GETSUPPORT == 0x80285700);
