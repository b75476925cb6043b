/** Chooses the router that a node pings to find out whether clients could reach one of its floating addresses. */
import { isIP } from 'node:net';
import { addressBytes, hex } from '../announcer/address-packets.ts';
import type { PlacedAddress } from '../announcer/announcement-file.ts';

const keyOf = (address: string): string => hex(addressBytes(address) ?? new Uint8Array());

/**
 * The function returns the first gateway on the address's interface, preferably of its family, as `ADDRESS%INTERFACE`.
 * A standby may route through a floating address, which says nothing about the rest of the network.
 */
export function gatewayFinder(
  routes: readonly { readonly gateway: string; readonly interface: string }[],
  floating: readonly string[],
): (placed: PlacedAddress) => string | undefined {
  const excluded = new Set(floating.map(keyOf));
  const usable = routes.filter(({ gateway }) => !excluded.has(keyOf(gateway)));
  return ({ address, interface: name }) => {
    const candidates = usable.filter((route) => route.interface === name).map(({ gateway }) => gateway);
    const gateway = candidates.find((one) => isIP(one) === isIP(address)) ?? candidates[0];
    return gateway && `${gateway}%${name}`;
  };
}
