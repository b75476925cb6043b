/**
 * Adds and announces a floating IPv4 address just before its agent starts, so that a failover does not wait for a shell and
 * `ip`. The agent still does all its work, and only its result counts.
 */
import { readFileSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import type { StartProcess } from '@systole/kernel';
import { type AddAddress, addressAdder } from '@systole/linux/native/add-address';
import { type PacketSockets, packetSockets } from '@systole/linux/native/packet-socket';
import { bytesOf, Links } from './links.ts';

interface EarlyAddress {
  readonly interface: string;
  readonly address: string;
  readonly prefix: number;
  readonly isAnnounced: boolean;
}

/** Undefined unless the process starts `ocf:systole:vip` with an address that needs no decision or option of the agent. */
export function earlyAddressOf({
  argv,
  environment,
}: Pick<StartProcess, 'argv' | 'environment'>): EarlyAddress | undefined {
  const isStart = environment['OCF_RESOURCE_PROVIDER'] === 'systole' && environment['OCF_RESOURCE_TYPE'] === 'vip';
  if (!isStart || argv.at(-1) !== 'start') return undefined;
  const parameter = (name: string, fallback = ''): string => environment[`OCF_RESKEY_${name}`] || fallback;
  const [address, nic, prefix] = [parameter('ip'), parameter('nic'), parameter('cidr_netmask', '32')];
  const isPlain =
    ['after', 'never'].includes(parameter('check_duplicates', 'after')) &&
    parameter('label') === '' &&
    parameter('preferred_lft', 'forever') === 'forever';
  const isValid = isIPv4(address) && /^[\w.@-]{1,15}$/u.test(nic) && /^(?:[12]?\d|3[0-2])$/u.test(prefix);
  if (!isPlain || !isValid || address.startsWith('127.')) return undefined;
  return { interface: nic, address, prefix: Number(prefix), isAnnounced: Number(parameter('arp_count', '5')) > 0 };
}

export class EarlyAddresses {
  #add: AddAddress | undefined;
  #sockets: PacketSockets | undefined;

  constructor() {
    void addressAdder().then(({ calls }) => (this.#add = calls));
    void packetSockets().then(({ calls }) => (this.#sockets = calls));
  }

  /** @throws Error if the address cannot be added or announced. The agent then fails in the same way, or succeeds. */
  anticipate(process: StartProcess): void {
    const early = earlyAddressOf(process);
    if (early === undefined || this.#add === undefined) return;
    const index = Number(readFileSync(`/sys/class/net/${early.interface}/ifindex`, 'utf8'));
    this.#add(index, bytesOf(early.address), early.prefix);
    if (early.isAnnounced && this.#sockets !== undefined) new Links(this.#sockets).send('announcement', early);
  }
}
