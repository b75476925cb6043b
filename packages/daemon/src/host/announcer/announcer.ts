/**
 * Tells the neighbours where a floating address is now, until its agent's file says otherwise.
 *
 * An agent that starts writes what it wants to have announced into a file (`announcement-file.ts`), and empties the file before it
 * takes the address away. The file is read again before each packet: an announcement from the previous place would steal the
 * address back. What there is to tell the operator is written beside it, into `FILE.finding`, for the agent's monitor.
 *
 * The daemon does this for its agents, since a process for each address would come to its first packet 80 ms later. Where the
 * daemon cannot, or an agent is run by hand, `../../announcer.ts` does it for one file.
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

/** Others are asked so often, and then have the rest of the time to answer. */
const questions = 3;
const questionEveryMs = 300;
const answersMs = 1000;

const contentOf = (path: string): string => {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return ''; // not there: nothing is wanted
  }
};

export class Announcer {
  readonly #self: Announcing;
  readonly #sockets: PacketSockets;
  readonly #found: (address: string, finding: string) => void;
  readonly #present = new Map<string, string>();

  /** `found` hears of what goes into a file of findings. */
  constructor(self: Announcing, sockets: PacketSockets, found: (address: string, finding: string) => void) {
    this.#self = self;
    this.#sockets = sockets;
    this.#found = found;
  }

  /**
   * Does what the file says, unless that is being done already; fulfilled when there is nothing more to do. `isKnown`: it was
   * announced before this program began.
   */
  async follow(path: string, isKnown = false): Promise<void> {
    const text = contentOf(path);
    if (this.#present.get(path) === text) return;
    this.#present.set(path, text);
    const wanted = readAnnouncement(text);
    if (wanted?.by !== this.#self) return;
    const isWanted = (): boolean => contentOf(path) === text;
    const findings = { problem: '', other: '' };
    const tell = (kind: keyof typeof findings, finding: string): void => {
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
        tell('problem', this.#announce(wanted));
      }
    })();
    const isLooking = !isKnown && wanted.duplicates === 'after';
    await Promise.all([announced, isLooking ? this.#lookAfterwards(wanted).then((other) => tell('other', other)) : '']);
  }

  /** Answers with what kept it from being announced. */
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

  async #lookAfterwards({ interface: name, address }: Announcement): Promise<string> {
    try {
      const other = await this.otherHolder(name, address);
      return other === undefined ? '' : `another host answers for ${address}, too: ${other}`;
    } catch (error) {
      return `could not look for another host with ${address} on ${name}: ${errorText(error)}`;
    }
  }

  /** The hardware address of another host on the link that says it has the address. @throws Error if the link cannot be asked. */
  async otherHolder(name: string, address: string): Promise<string | undefined> {
    const link = linkOf(name, address);
    if (link === undefined) return undefined;
    const { claim, index, broadcast } = link;
    const protocol = protocolOf(claim.address);
    const listener = this.#sockets.listen({ interface: index, protocol }, answerFilter(claim.address));
    try {
      const to = { interface: index, protocol, hardware: destination(claim, broadcast, true) };
      // Another interface of this host in the same network answers, too.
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

/** Whether this host has the address, on an interface that is up. */
function isHere(address: string): boolean {
  const wanted = addressBytes(address);
  return Object.values(networkInterfaces()).some((addresses) =>
    addresses?.some(
      (one) => Buffer.compare(addressBytes(one.address) ?? Buffer.alloc(0), wanted ?? Buffer.alloc(0)) === 0,
    ),
  );
}

/** What is needed to speak of the address on an interface; undefined where there are no hardware addresses to tell. */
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
