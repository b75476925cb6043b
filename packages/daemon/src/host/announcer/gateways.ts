/** Finds the routers on an interface. With proxy ARP, they answer for a floating address whether or not a node has it. */
import { endianness } from 'node:os';
import { textOrEmpty } from '@systole/linux/system/optional-file';
import type { PlacedAddress } from './announcement-file.ts';

/** The kernel's IPv4 tables, in the format of `/proc/net`. */
interface Routing {
  readonly routes: string;
  readonly neighbours: string;
}

export const readRouting = (): Routing => ({
  routes: textOrEmpty('/proc/net/route'),
  neighbours: textOrEmpty('/proc/net/arp'),
});

const rowsOf = (table: string): readonly (readonly string[])[] =>
  table
    .split('\n')
    .slice(1)
    .map((line) => line.split(/\s+/));

function dotted(hexadecimal: string): string {
  const bytes = Buffer.from(hexadecimal, 'hex');
  return (endianness() === 'LE' ? bytes.toReversed() : bytes).join('.');
}

/** Their hardware addresses. A standby may route through the floating address itself, whose holder is no proxy. */
export function gatewaysFor(
  placed: Pick<PlacedAddress, 'address' | 'interface'>,
  { routes, neighbours }: Routing,
): ReadonlySet<string> {
  const gateways = new Set(rowsOf(routes).map(([, , gateway = '']) => dotted(gateway)));
  const known = rowsOf(neighbours).filter(([, , , , , device]) => device === placed.interface);
  return new Set(
    known.filter(([ip = '']) => gateways.has(ip) && ip !== placed.address).map(([, , , hardware = '']) => hardware),
  );
}
