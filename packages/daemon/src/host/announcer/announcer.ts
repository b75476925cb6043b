/**
 * Announces a floating IP address to the neighbours for as long as the agent's file requests it.
 *
 * On start, an agent writes its request to a file (`announcement-file.ts`), and it empties the file before removing the
 * address. The file is re-read before each packet, because a late announcement from the old node would steal the
 * address back. Problems are written to `FILE.finding`, which the agent's monitor reports.
 *
 * The daemon announces on behalf of its agents, because a separate process would send its first packet 80 ms later. If
 * the daemon cannot, or the agent is run manually, `../../announcer.ts` handles one file.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '@systole/linux/system/error-text';
import type { PacketSockets } from '@systole/linux/native/packet-socket';
import {
  addressBytes,
  announcements,
  answerFilter,
  type Claim,
  claimant,
  destination,
  ethernet,
  infiniband,
  protocolOf,
  question,
} from './address-packets.ts';
import { type Announcement, type Announcing, pauses, readAnnouncement, refreshes } from './announcement-file.ts';

/** The number of duplicate address probes. Replies are awaited until `answersMs` has passed. */
const questions = 3;
const questionEveryMs = 300;
const answersMs = 1000;

const contentOf = (path: string): string => {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return ''; // a missing file requests nothing
  }
};

export class Announcer {
  readonly #self: Announcing;
  readonly #sockets: PacketSockets;
  readonly #found: (address: string, finding: string) => void;
  readonly #present = new Map<string, string>();

  /** `found` is called with each problem that is written to a `.finding` file. */
  constructor(self: Announcing, sockets: PacketSockets, found: (address: string, finding: string) => void) {
    this.#self = self;
    this.#sockets = sockets;
    this.#found = found;
  }

  /**
   * Executes the file's request unless it is already in progress, and resolves when it is finished. `isKnown` means
   * that the address was announced before this process started.
   */
  async follow(path: string, isKnown = false): Promise<void> {
    const text = contentOf(path);
    if (this.#present.get(path) === text) return;
    this.#present.set(path, text);
    const wanted = readAnnouncement(text);
    if (wanted?.by !== this.#self) return;
    const isWanted = (): boolean => contentOf(path) === text;
    const findings = { problem: '', other: '' };
    const recordFinding = (kind: keyof typeof findings, finding: string): void => {
      if (findings[kind] === finding || !isWanted()) return;
      findings[kind] = finding;
      const all = Object.values(findings).filter((one) => one !== '');
      writeFileSync(`${path}.finding`, all.length === 0 ? '' : `${all.join('; ')}\n`);
      if (finding !== '') this.#found(wanted.address, finding);
    };
    const announced = (async () => {
      for (const pause of isKnown ? refreshes(wanted.refreshS) : pauses(wanted)) {
        if (pause > 0) await sleep(pause);
        if (!isWanted()) return;
        recordFinding('problem', this.#announce(wanted));
      }
    })();
    const isLooking = !isKnown && wanted.duplicates === 'after';
    await Promise.all([
      announced,
      isLooking ? this.#checkForDuplicate(wanted).then((other) => recordFinding('other', other)) : '',
    ]);
  }

  /** Sends one round of announcements. Returns the error, or an empty string. */
  #announce({ interface: name, address }: Announcement): string {
    try {
      if (!isHere(address)) return '';
      const link = linkOf(name, address);
      if (link === undefined) return '';
      const { claim, index, broadcast } = link;
      const to = {
        interface: index,
        protocol: protocolOf(claim.address),
        hardware: destination(claim, broadcast, false),
      };
      for (const packet of announcements(claim)) this.#sockets.send(packet, to);
      return '';
    } catch (error) {
      return `${address} could not be announced on ${name}: ${errorText(error)}`;
    }
  }

  async #checkForDuplicate({ interface: name, address }: Announcement): Promise<string> {
    try {
      const other = await this.otherHolder(name, address);
      return other === undefined ? '' : `another host answers for ${address}, too: ${other}`;
    } catch (error) {
      return `could not check for another host with ${address} on ${name}: ${errorText(error)}`;
    }
  }

  /**
   * Returns the hardware address of another host on the link that claims the address. @throws Error if the probe cannot
   * be sent.
   */
  async otherHolder(name: string, address: string): Promise<string | undefined> {
    const link = linkOf(name, address);
    if (link === undefined) return undefined;
    const { claim, index, broadcast } = link;
    const protocol = protocolOf(claim.address);
    const listener = this.#sockets.listen({ interface: index, protocol }, answerFilter(claim.address));
    try {
      const to = { interface: index, protocol, hardware: destination(claim, broadcast, true) };
      // Ignore replies from this host's other interfaces on the same network.
      const own = Object.values(networkInterfaces()).flatMap((addresses) => addresses?.map(({ mac }) => mac) ?? []);
      for (let asked = 0; asked <= questions; asked++) {
        if (asked < questions) this.#sockets.send(question(claim), to);
        await sleep(asked < questions ? questionEveryMs : answersMs - questions * questionEveryMs);
        for (const packet of listener.receive()) {
          const other = claimant(packet, claim.address);
          if (other !== undefined && !own.includes(other)) return other;
        }
      }
      return undefined;
    } finally {
      listener.close();
    }
  }
}

/** Whether this host has the address on an interface that is up. */
function isHere(address: string): boolean {
  const wanted = addressBytes(address);
  return Object.values(networkInterfaces()).some((addresses) =>
    addresses?.some(
      (one) => Buffer.compare(addressBytes(one.address) ?? Buffer.alloc(0), wanted ?? Buffer.alloc(0)) === 0,
    ),
  );
}

/** Reads an interface's link-layer details. Returns undefined for link types without hardware addresses. */
function linkOf(
  name: string,
  address: string,
): { readonly claim: Claim; readonly index: number; readonly broadcast: Uint8Array } | undefined {
  const read = (what: string): string => readFileSync(`/sys/class/net/${name}/${what}`, 'utf8').trim();
  const bytes = (what: string): Uint8Array => Buffer.from(read(what).replaceAll(':', ''), 'hex');
  const linkType = Number(read('type'));
  if (linkType !== ethernet && linkType !== infiniband) return undefined;
  const isRouter = address.includes(':') && contentOf(`/proc/sys/net/ipv6/conf/${name}/forwarding`).trim() === '1';
  return {
    claim: { address: addressBytes(address) ?? Buffer.alloc(0), hardware: bytes('address'), linkType, isRouter },
    index: Number(read('ifindex')),
    broadcast: bytes('broadcast'),
  };
}
