/** Checks the addresses in a settings file, as far as that is possible without the network. */
import { BlockList, isIP } from 'node:net';
import { addressOf } from './address.ts';
import type { SettingPath, SettingsFile } from './settings-file.ts';

type File = SettingsFile<unknown>;

/** An IP address or a host name. Dots and digits alone are a mistyped address, not a name. */
const isHost = (host: string): boolean => isIP(host) !== 0 || (/^[\w.-]{1,253}$/.test(host) && !/^[\d.]+$/.test(host));

function refuseHost(file: File, at: SettingPath, written: string, expected: string): void {
  const [address = '', prefix] = written.split('/');
  const advice = prefix !== undefined && isIP(address) !== 0 ? `; remove /${prefix}` : '';
  file.refuse(at, `must be ${expected}, not "${written}"${advice}`);
}

export function checkHost(file: File, at: SettingPath, written: string | undefined): void {
  if (written !== undefined && !isHost(written)) refuseHost(file, at, written, 'an IP address or a host name');
}

/** A list of `host` or `host:port`. */
export function checkPeers(file: File, at: SettingPath, peers: readonly string[] = []): void {
  for (const [index, written] of peers.entries()) {
    const { host, port } = addressOf(written, 1);
    if (!isHost(host) || port < 1 || port > 65_535) refuseHost(file, [...at, index], written, 'HOST or HOST:PORT');
  }
}

const multicast = new BlockList();
multicast.addSubnet('224.0.0.0', 4);
multicast.addSubnet('ff00::', 8, 'ipv6');

/** `ownAddress`: this node's address on the same link. */
export function checkMulticast(file: File, at: SettingPath, group: string | undefined, ownAddress = ''): void {
  if (group === undefined) return;
  const family = isIP(group);
  if (family === 0 || !multicast.check(group, family === 6 ? 'ipv6' : 'ipv4'))
    refuseHost(file, at, group, 'a multicast address, such as 239.255.77.1');
  else if (![0, family].includes(isIP(ownAddress)))
    file.refuse(at, `is an IPv${family} address, but the address of the link is not`);
}
