/** A sequence of requests that exercises the routes of a one-node cluster. */
import { routes } from '@systole/api';
import type { OneNode } from '../../packages/daemon/test/http/one-node.ts';

const primitive = (id: string, more: object = {}) => ({
  kind: 'primitive',
  id,
  agent: { class: 'ocf', provider: 'systole', type: 'dummy' },
  meta: [],
  parameters: [],
  operations: { list: [] },
  utilization: [],
  ...more,
});
const insert = (part: string, value: object) => ({ type: 'insert', path: ['configuration', part], value });
const option = (name: string, value: string) =>
  insert('options', { id: `set-${name}`, pairs: [{ id: `set-${name}-1`, name, value }] });

/** The order matters: later requests show the effects of earlier ones. */
export const requests = (one: OneNode): readonly (readonly [method: string, path: string, body?: unknown])[] => {
  const base = one.node.cib.version;
  const edits = [
    option('fencing-enabled', 'false'),
    insert('nodes', { id: 'n2', name: 'n2', attributes: [], utilization: [] }),
    insert('resources', { kind: 'group', id: 'all', meta: [], parameters: [], members: [primitive('web')] }),
    insert('resources', primitive('db')),
  ];
  return [
    ['POST', routes.change, { change: { base, edits }, command: 'x' }],
    ['POST', routes.attributes, { node: 'n1', values: { pingd: '100', 'fail-count-db#start_0': '3' } }],
    ['POST', routes.confirmDown, { target: 'n2' }],
    ['GET', routes.status],
    ['GET', routes.cib],
    ['GET', routes.configurations],
    ['GET', `${routes.configurationAt}?epoch=0`],
    ['GET', routes.messaging],
    ['POST', routes.recordMessaging],
    ['GET', routes.quorum],
    ['GET', routes.network],
    ['GET', routes.keys],
    ['GET', routes.transitions],
    ['GET', routes.fencingHistory],
    ['GET', `${routes.devices}?target=n2`],
    ['GET', routes.events],
    ['GET', `${routes.gather}?what=events`],
    ['GET', `${routes.gather}?what=files`],
    ['GET', `${routes.gather}?what=inputs`],
    ['GET', `${routes.gather}?what=likeness`],
    ['GET', `${routes.wait}?timeout=0`],
    ['POST', routes.testAlerts, {}],
    ['POST', routes.agentCommand, '8:crm_node,0:,2:-n,'],
    ['POST', routes.cleanUp, { resource: 'db' }],
    ['POST', routes.readmit, { target: 'n1' }],
    ['POST', `${routes.fencingHistory}/clean`],
    ['POST', routes.undo, { epoch: base.epoch }],
    ['POST', routes.replace, { configuration: one.node.cib.configuration }],
    ['POST', routes.fence, { target: 'n9' }],
    ['POST', routes.change, { change: { base, edits: [{ type: 'set', path: ['configuration', 'x'], before: 'a' }] } }],
    ['POST', routes.quorumProceed],
    ['POST', routes.quorumForce],
    ['POST', routes.shutDown],
  ];
};
