/** Tests whether the network passes this node's probes, by asking for addresses that other nodes have. */
import { isIPv4 } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ProbeTest } from '@systole/api';
import type { PlacedAddress } from './announcement-file.ts';
import type { ClaimListener } from './claim-listener.ts';
import type { Links } from './links.ts';

/** How long to wait for an answer after each attempt. */
const waitsMs = [50, 350, 600];

async function isAnswered(
  claims: ClaimListener,
  links: Links,
  placed: PlacedAddress,
  send: () => void,
): Promise<boolean> {
  const answers: string[] = [];
  // An answer that is already waiting belongs to an earlier request.
  claims.read();
  const end = claims.subscribe(links, placed, ({ kind, hardware }) => kind === 'answer' && answers.push(hardware));
  try {
    for (const waitMs of waitsMs) {
      send();
      await sleep(waitMs);
      claims.read();
      if (answers.length > 0) return true;
    }
    return false;
  } finally {
    end();
  }
}

/** @throws Error if the packets cannot be sent. */
export async function testProbes(
  claims: ClaimListener,
  links: Links,
  placed: PlacedAddress,
): Promise<ProbeTest['answered']> {
  if (await isAnswered(claims, links, placed, () => links.probe(placed))) return 'probes';
  if (!isIPv4(placed.address)) return 'nothing';
  return (await isAnswered(claims, links, placed, () => links.resolve(placed))) ? 'requests' : 'nothing';
}
