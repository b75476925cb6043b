/** Cluster options for tickets that sites lend among themselves. A shorter lease would not outlast the loss of a DC. */
export const ticketTimeBounds = {
  'ticket-lease': { leastMs: 10_000, mostMs: 3_600_000 },
  'ticket-acquire-after': { leastMs: 0, mostMs: 24 * 3_600_000 },
} as const;
