/** The oracles that watch the machines continuously: no second copy, no needless fencing, no needless stop. */
import { hasFloatingIp } from '../rig/services.ts';
import type { Soak } from '../soak.ts';

const POLL_MS = 50;

/**
 * `stallMs`: if this process is not scheduled for so long, the host itself has stalled. That pauses all nodes like a
 * network failure, so it gets the same allowances, and the summary counts it.
 *
 * @returns a function that stops watching.
 */
export function watchMachines(soak: Soak, stallMs: number): () => void {
  const { cluster, allow, report } = soak;
  let lastPoll = performance.now();
  let wasAddressShared = false;

  const detectStall = (): void => {
    const gapMs = performance.now() - lastPoll;
    lastPoll += gapMs;
    if (gapMs < POLL_MS + stallMs) return;
    report.log(`STALL of the host for ${Math.round(gapMs)} ms`);
    report.count('stalls');
    allow.networkFails();
  };

  const checkAddress = (): void => {
    // Checking the holders again rules out an address that moved between two reads.
    const holders = cluster.nodes.filter(({ machine }) => hasFloatingIp(machine));
    const isShared = holders.length > 1 && holders.every(({ machine }) => hasFloatingIp(machine));
    if (isShared && !wasAddressShared)
      report.violation('single-copy', `the floating IP address is on ${holders.map(({ name }) => name).join(' and ')}`);
    wasAddressShared = isShared;
  };

  const checkFencing = (node: string): void => {
    detectStall();
    report.log(`${node} FENCE requested`);
    report.count('fenced');
    if (!allow.mayFence(node)) report.violation('needless-fencing', `${node} was fenced although it was healthy`);
    allow.nodeFails(node);
  };

  const timer = setInterval(() => {
    detectStall();
    checkAddress();
    checkLedger(soak);
  }, POLL_MS);
  cluster.events.on('fence', checkFencing);
  return () => {
    clearInterval(timer);
    cluster.events.off('fence', checkFencing);
  };
}

/** Also call this before the allowances are reset. */
export function checkLedger({ cluster, allow, report }: Soak): void {
  for (const { event, resource, node } of cluster.agents.readLedger()) {
    if (event === 'duplicate') report.violation('single-copy', `${node} started a second copy of ${resource}`);
    else if (!allow.mayStop(resource)) {
      report.violation('needless-stop', `${resource} was stopped on ${node} although no fault affected it`);
      allow.serviceRestarts(resource);
    }
  }
}
