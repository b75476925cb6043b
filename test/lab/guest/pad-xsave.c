/*
 * User-Mode Linux 6.1 saves a process's floating-point registers in a buffer of fixed size. On a CPU with AMX, the host
 * refuses to restore them from so small a buffer, and no guest process can run. This library pads the buffer with zeros,
 * which is correct because a guest cannot enable AMX.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/uio.h>

static long (*real_ptrace)(enum __ptrace_request, ...);
/* The guest kernel's stacks are too small for this buffer, and only one of its threads calls ptrace. */
static char padded[65536];

__attribute__((constructor)) static void find_ptrace(void) { real_ptrace = dlsym(RTLD_NEXT, "ptrace"); }

long ptrace(enum __ptrace_request request, ...) {
  va_list arguments;
  va_start(arguments, request);
  pid_t pid = va_arg(arguments, pid_t);
  void *address = va_arg(arguments, void *);
  void *data = va_arg(arguments, void *);
  va_end(arguments);
  if (request != PTRACE_SETREGSET || (long)address != NT_X86_XSTATE) return real_ptrace(request, pid, address, data);

  const struct iovec *registers = data;
  memcpy(padded, registers->iov_base, registers->iov_len);
  /* The host ignores whatever exceeds the size that it expects. */
  return real_ptrace(request, pid, address, &(struct iovec){padded, sizeof padded});
}
