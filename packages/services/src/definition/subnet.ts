/** Compares IP addresses with subnets. */
import { BlockList, isIP } from 'node:net';

/** `subnet` is `ADDRESS/PREFIX`. False if either argument is malformed, or if their address families differ. */
export function subnetContains(subnet: string, address: string): boolean {
  const [, base = '', prefix] = /^(.*)\/(\d+)$/.exec(subnet) ?? [];
  const version = isIP(base);
  if (version === 0 || version !== isIP(address) || Number(prefix) > (version === 4 ? 32 : 128)) return false;
  const family = version === 4 ? 'ipv4' : 'ipv6';
  const list = new BlockList();
  list.addSubnet(base, Number(prefix), family);
  return list.check(address, family);
}
