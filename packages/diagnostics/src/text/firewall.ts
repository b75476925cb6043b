/** The commands that open a port in each kind of firewall. */
import { sh } from '@systole/kernel';

export interface Chain {
  readonly family: string;
  readonly table: string;
  readonly name: string;
  readonly hook?: string;
  readonly policy?: string;
}

export const zoneOption = (zone?: string): string => (zone === undefined ? '' : sh` --zone=${zone}`);

export const firewalld = (port: number, zone?: string): string =>
  `firewall-cmd --permanent${zoneOption(zone)} --add-port=${port}/udp --add-port=${port}/tcp && firewall-cmd --reload`;

export const ufw = (port: number): string => `ufw allow ${port}`;

export function nftables(port: number, { family, table, name }: Chain): string {
  // iptables stores its rules in nftables, and rejects a table that nft has changed.
  if (name === 'INPUT' && family !== 'inet') {
    const program = family === 'ip6' ? 'ip6tables' : 'iptables';
    const rules = ['udp', 'tcp'].map((protocol) => `${program} -I INPUT -p ${protocol} --dport ${port} -j ACCEPT`);
    return `${rules.join(' && ')}   # then save the rules`;
  }
  return `${sh`nft insert rule ${family} ${table} ${name}`} meta l4proto '{ tcp, udp }' th dport ${port} accept   # also in /etc/nftables.conf`;
}

/** @param rules The commands for the firewall in that place, if it is known. */
export function firewallAdvice(
  place: string,
  port: number,
  rules: readonly string[] = [],
  protocols = 'UDP and TCP',
): string {
  const lines =
    rules.length > 0
      ? rules
      : [
          `ufw:        ${ufw(port)}`,
          `firewalld:  ${firewalld(port)}   # add --zone=ZONE unless the interface is in the default zone`,
          `nftables:   ${nftables(port, { family: 'inet', table: 'filter', name: 'input' })}`,
          'Also check the firewall or security group of the hypervisor or cloud.',
        ];
  return [`On ${place}, allow ${protocols} port ${port}:`, ...lines.map((line) => `  ${line}`)].join('\n');
}
