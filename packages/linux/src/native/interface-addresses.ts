/** Lists this machine's IP addresses through netlink. Node's own list omits interfaces without a link, and the state of an address. */
import { canonicalIp } from '@systole/kernel';
import { type Call, callC } from './library.ts';
import { attribute, netlinkDumps } from './netlink-dump.ts';
import { openNetworkEvents } from './network-events.ts';

export interface InterfaceAddress {
  readonly device: string;
  /** The result of IPv6 duplicate address detection. */
  readonly state: 'usable' | 'tentative' | 'duplicate';
}

/** The copies of each address, by its canonical text. */
export type InterfaceAddresses = ReadonlyMap<string, readonly InterfaceAddress[]>;

export interface AddressReader {
  readonly current: () => Promise<InterfaceAddresses>;
  /** The previous result, unless the kernel has reported a change since. It may report a new IPv6 address late. */
  readonly cached: () => Promise<InterfaceAddresses>;
}

/** From <linux/rtnetlink.h> and <linux/if_addr.h>. The request is RTM_GETADDR, and a reply begins with a `struct ifaddrmsg`. */
const headerBytes = 8;
const request = { protocol: 0, type: 22, body: new Uint8Array(headerBytes) };
const [ipv4, ipv6] = [2, 10];
const [peerAttribute, localAttribute] = [1, 2];
const [duplicateFlag, tentativeFlag] = [0x08, 0x40];
const nameBytes = 16;

function addressOf(reply: Buffer): string | undefined {
  if (reply[0] !== ipv4 && reply[0] !== ipv6) return undefined;
  const attributes = reply.subarray(headerBytes);
  const bytes = attribute(attributes, localAttribute) ?? attribute(attributes, peerAttribute);
  if (reply[0] === ipv4) return bytes?.join('.');
  return bytes && canonicalIp(bytes.toString('hex').replaceAll(/.{4}(?=.)/gu, '$&:'));
}

function stateOf(flags: number): InterfaceAddress['state'] {
  if ((flags & duplicateFlag) !== 0) return 'duplicate';
  return (flags & tentativeFlag) === 0 ? 'usable' : 'tentative';
}

/** Keeps one socket open until the process exits. */
export async function addressReader(): Promise<AddressReader> {
  const dump = await netlinkDumps();
  const indexToName = await callC((c): Call => c.func('uintptr_t if_indextoname(unsigned int, void *)'));
  const events = await callC(openNetworkEvents);

  /** Empty if the interface has just been deleted. */
  function nameOf(index: number): string {
    const name = Buffer.alloc(nameBytes);
    indexToName(index, name);
    return name.toString('utf8', 0, name.indexOf(0));
  }

  async function read(): Promise<InterfaceAddresses> {
    const table = new Map<string, InterfaceAddress[]>();
    const names = new Map<number, string>();
    await dump(request, (reply) => {
      const address = addressOf(reply);
      if (address === undefined) return;
      const device = names.getOrInsertComputed(reply.readUint32LE(4), nameOf);
      table.getOrInsert(address, []).push({ device, state: stateOf(reply.readUint8(2)) });
    });
    return table;
  }

  let last: Promise<InterfaceAddresses> | undefined;
  function current(): Promise<InterfaceAddresses> {
    events.drain();
    last = read().catch((error: unknown) => {
      last = undefined;
      throw error;
    });
    return last;
  }
  return { current, cached: () => (last === undefined || events.drain() ? current() : last) };
}
