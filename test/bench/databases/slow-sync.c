/* Preloaded into every program of a machine. While /etc/slow-disk exists, each sync of a MariaDB server is a sleep instead. */
#define _GNU_SOURCE
#include <errno.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int sync_or_sleep(long call, int file) {
  if (strcmp(program_invocation_short_name, "mariadbd") != 0 || access("/etc/slow-disk", F_OK) != 0) return syscall(call, file);
  usleep(SYNC_MS * 1000);
  return 0;
}

int fsync(int file) { return sync_or_sleep(SYS_fsync, file); }

int fdatasync(int file) { return sync_or_sleep(SYS_fdatasync, file); }
