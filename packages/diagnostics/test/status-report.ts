/** Status report fixtures. */
import type { FencingRow, NodeRow, ResourceRow, StatusReport } from '@systole/api';

export const node = (name: string, more: Partial<NodeRow> = {}): NodeRow => ({
  name,
  kind: 'member',
  state: 'online',
  isDc: false,
  ...more,
});
export const resource = (id: string, more: Partial<ResourceRow> = {}): ResourceRow => ({
  id,
  rsc: id,
  role: 'Started',
  nodes: ['n1'],
  managed: true,
  failed: false,
  flags: [],
  ...more,
});

/** The status of a healthy cluster, with the overrides in `more`. */
export const report = (more: Partial<StatusReport> = {}): StatusReport => ({
  format: 'systole-status/1',
  cluster: 'test',
  node: 'n1',
  dc: 'n1',
  quorate: true,
  quorum: { state: 'held', reason: '2 of 2 votes' },
  cibVersion: '0.1.0',
  nodes: [node('n1', { isDc: true }), node('n2')],
  resources: [resource('web')],
  transition: { state: 'idle', controller: 'dc.idle' },
  fencing: [],
  failures: [],
  messages: [],
  ...more,
});

/** A successful reboot of n2. */
export const fencingRow = (more: Partial<FencingRow> & Pick<FencingRow, 'startedAt'>): FencingRow => ({
  id: '1',
  target: 'n2',
  action: 'reboot',
  state: 'ok',
  devices: ['power'],
  originator: 'n1',
  client: 'te',
  reason: '',
  ...more,
});
