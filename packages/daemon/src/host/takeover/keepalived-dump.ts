/** Parses the state that keepalived writes to `keepalived.data` on SIGUSR1. */
import { isIP } from 'node:net';
import type { VrrpCheck, VrrpInstance } from '@systole/api';

export function parseKeepalivedDump(text: string): readonly VrrpInstance[] {
  return text.split(/^(?= ?\S)/mu).flatMap((block): readonly VrrpInstance[] => {
    const [, group, groupState = ''] = /^ VRRP Sync Group = (.*), (\w+)/u.exec(block) ?? [];
    if (group !== undefined) return [{ type: 'GROUP', name: group, state: groupState, addresses: [] }];
    const name = /^ VRRP Instance = (.*)/u.exec(block)?.[1];
    if (name === undefined) return [];
    const state = /^ +State = (\w+)/mu.exec(block)?.[1] ?? 'UNKNOWN';
    return [{ type: 'INSTANCE', name, state, addresses: addressesIn(block) }];
  });
}

export function parseKeepalivedChecks(text: string): readonly VrrpCheck[] {
  return text.split(/^(?= ?\S)/mu).flatMap((block) => {
    const name = /^ (?:VRRP Script|VRRP Track process|Track file) = (.*)/u.exec(block)?.[1];
    return name === undefined
      ? []
      : [{ name, isPassing: /^ +(?:Status = (?:GOOD|0)|Have quorum = true)$/mu.test(block) }];
  });
}

/** Reads the lists "Virtual IP" and "Virtual IP Excluded", whose entries look like `10.0.0.100/24 dev eth0 scope global`. */
function addressesIn(block: string): VrrpInstance['addresses'] {
  const lists = block.matchAll(/^ {3}Virtual IP.*\n((?: {4,}.*\n?)*)/gmu).map(([, entries = '']) => entries);
  return [...[...lists].join('').matchAll(/^ +([^\s/]+).*? dev ([^\s@]+)/gmu)]
    .map(([, ip = '', nic = '']) => ({ ip, nic }))
    .filter(({ ip }) => isIP(ip) !== 0);
}
