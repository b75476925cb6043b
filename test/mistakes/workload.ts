/** A cluster of Debian's agents, and the correct statements in which the operator makes mistakes. */
import { clusterStatements, line } from '../../packages/simulator/src/plan/mistakes.ts';
import type { Statement } from '../../packages/simulator/src/plan/statement.ts';

/** On every machine, and private to it. */
export const directory = '/run/mistakes';

const operations = [
  line('op monitor', 'interval=10s', 'timeout=60s', 'on-fail=restart'),
  line('op stop', 'timeout=60s'),
];
const meta = line('meta', 'target-role=Started', 'migration-threshold=3', 'failure-timeout=60s', 'is-managed=true');

const primitive = (id: string, subject: string, ...parameters: readonly string[]): Statement => ({
  keyword: 'primitive',
  id,
  subject,
  lines: [line('params', ...parameters), meta, ...operations],
});

/** Configured from the start, so that mistakes hit running resources. */
export const running: readonly Statement[] = [
  primitive('address', 'ocf:heartbeat:IPaddr2', 'ip=10.77.0.101', 'cidr_netmask=24', 'nic=eth0'),
  primitive('link', 'ocf:heartbeat:symlink', `link=${directory}/link`, `target=${directory}/target`),
  {
    keyword: 'clone',
    id: 'copies',
    subject: 'ocf:heartbeat:Dummy',
    lines: [line('params', `state=${directory}/copies`), line('meta', 'clone-max=2', 'interleave=true'), ...operations],
  },
];

export const statements: readonly Statement[] = [
  ...running,
  primitive('new-address', 'ocf:heartbeat:IPaddr2', 'ip=10.77.0.102', 'cidr_netmask=24'),
  primitive('new-mount', 'ocf:heartbeat:Filesystem', 'device=none', `directory=${directory}/mount`, 'fstype=tmpfs'),
  primitive('new-route', 'ocf:heartbeat:Route', 'destination=10.78.0.0/24', 'device=eth0'),
  { keyword: 'location', id: 'address-location', subject: 'address n2', lines: [] },
  ...clusterStatements('n2'),
];

/** No mistake names these or anything that they depend on. There is one on every node. */
export const bystanders = ['bystander-address', 'bystander'];

export const configuration = (powerSwitch: string): string => `
primitive power stonith:fence_netns params socket=${powerSwitch} op monitor interval=60s
primitive bystander-address ocf:heartbeat:IPaddr2 params ip=10.77.0.100 cidr_netmask=24 op monitor interval=10s
primitive bystander ocf:heartbeat:Dummy params state=${directory}/bystander op monitor interval=10s
clone bystanders bystander
rsc_defaults resource-stickiness=100
`;
