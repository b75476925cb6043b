/** Protocol counters: one for each reason to reject a datagram, and others that indicate protocol health. */

/** A literal, because V8 stores an object with this many added properties as a hash table, which is slower. */
const zeros = {
  // rejected before authentication
  datagramsShort: 0,
  datagramsForeign: 0,
  datagramsVersion: 0,
  datagramsReserved: 0,
  datagramsOtherCluster: 0,
  datagramsUnknownNode: 0,
  datagramsUnknownLink: 0,
  datagramsUnknownKey: 0,
  datagramsOwn: 0,
  duplicateNode: 0,
  sessionFlood: 0,
  replayed: 0,
  // rejected by or after authentication
  unauthenticated: 0,
  staleIncarnation: 0,
  staleSession: 0,
  unproven: 0,
  malformed: 0,
  protocolMismatch: 0,
  misplaced: 0,
  // traffic
  datagramsReceived: 0,
  datagramsSent: 0,
  bytesReceived: 0,
  bytesSent: 0,
  sendFailures: 0,
  framesDropped: 0,
  heartbeatsSent: 0,
  heartbeatsReceived: 0,
  // order
  messagesSubmitted: 0,
  messagesRejected: 0,
  messagesDelivered: 0,
  entriesOrdered: 0,
  submissionsRepeated: 0,
  gapsReported: 0,
  gapsAnswered: 0,
  tailsSent: 0,
  receiptsSent: 0,
  duplicateEntries: 0,
  reassemblyDropped: 0,
  // membership
  viewsInstalled: 0,
  viewsActivated: 0,
  attempts: 0,
  attemptsAbandoned: 0,
  proposalsAccepted: 0,
  refusedStale: 0,
  refusedCannotHear: 0,
  refusedWouldDrop: 0,
  refusedConfiguration: 0,
  pauses: 0,
  restartsSeen: 0,
};

export const newCounters = (): typeof zeros => ({ ...zeros });
