/** Tells whether a program has stopped accepting its connections. The kernel completes them, and queues them at the listening socket. */

export const listSockets = ['ss', '--no-header', '--listening', '--numeric', '--processes', '--tcp', '--unix'];

/** `listing` is the output of `listSockets`, whose third column is the length of the queue. */
export const hasBacklog = (listing: string, isOwn: (pid: number) => boolean): boolean =>
  listing
    .split('\n')
    .filter((line) => /^\S+\s+LISTEN\s+[1-9]/u.test(line))
    .some((line) => line.matchAll(/,pid=(\d+),/gu).some(([, pid]) => isOwn(Number(pid))));
