/** The recipe for a stateless service that runs on every node, so that a failover only moves its address. */
import {
  engine,
  optionalAddress,
  program,
  programParameters,
  supervision,
  supervisionParameters,
} from './application.ts';
import type { Recipe } from './recipe.ts';

export const hotStandby: Recipe = {
  name: 'hot-standby',
  summary:
    'a stateless unit, command or Compose project on every node, with a floating IP address that follows its health check',
  details:
    'A second copy of the service must do no harm, and it must listen on all addresses. It needs neither fencing nor quorum,\n' +
    'so in a split brain both sides may have the address. Without url, a crash is detected, but a hang is not.',
  parameters: [
    { name: 'id', meaning: 'name of the clone', kind: 'id', fallback: 'web' },
    ...programParameters,
    { name: 'compose', meaning: 'the directory of a Compose project', kind: 'pathWithSpaces', isOptional: true },
    { ...engine, requires: 'compose' },
    ...supervisionParameters('compose'),
    ...optionalAddress,
  ],
  oneOf: ['command', 'compose', 'unit'],
  text: `primitive {id}-server ${program}{compose?ocf:systole:compose params directory={compose}}{engine? engine={engine}}${supervision} op monitor interval=2s timeout=100s
clone {id} {id}-server meta hot-standby=true allow-duplicates=true interleave=true
{ip?primitive {id}-ip ocf:systole:vip params ip={ip}}{cidr_netmask? cidr_netmask={cidr_netmask}}{nic? nic={nic}}{ipv6? preferred_lft=0}{ip? meta allow-duplicates=true resource-stickiness=100 op start timeout=20s interval=0 op stop timeout=20s interval=0 op monitor interval=10s timeout=20s}
{ip?colocation {id}-ip-with-{id} 1000: {id}-ip {id}}`,
};
