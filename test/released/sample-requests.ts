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
    ['POST', routes.changeConfiguration.path, { change: { base, edits }, command: 'x' }],
    ['POST', routes.setAttributes.path, { node: 'n1', values: { pingd: '100', 'fail-count-db#start_0': '3' } }],
    ['POST', routes.confirmDown.path, { target: 'n2' }],
    ['GET', routes.getStatus.path],
    ['GET', routes.getCib.path],
    ['GET', routes.listConfigurations.path],
    ['GET', `${routes.getConfiguration.path}?epoch=0`],
    ['GET', routes.getMessaging.path],
    ['POST', routes.recordMessaging.path],
    ['GET', routes.getQuorum.path],
    ['GET', routes.getNetwork.path],
    ['GET', routes.getKeys.path],
    ['GET', routes.listTransitions.path],
    ['GET', routes.getFencingHistory.path],
    ['GET', `${routes.listDevices.path}?target=n2`],
    ['GET', routes.listEvents.path],
    ['GET', `${routes.queryMembers.path}?what=events`],
    ['GET', `${routes.queryMembers.path}?what=files`],
    ['GET', `${routes.queryMembers.path}?what=inputs`],
    ['GET', `${routes.queryMembers.path}?what=likeness`],
    ['GET', `${routes.waitUntilIdle.path}?timeout=0`],
    ['POST', routes.testAlerts.path, {}],
    ['POST', routes.runTool.path, '8:crm_node,0:,2:-n,'],
    ['POST', routes.cleanUp.path, { resource: 'db' }],
    ['POST', routes.readmitNode.path, { target: 'n1' }],
    ['POST', routes.clearFencingHistory.path],
    ['POST', routes.restoreConfiguration.path, { epoch: base.epoch }],
    ['POST', routes.replaceConfiguration.path, { configuration: one.node.cib.configuration }],
    ['POST', routes.fence.path, { target: 'n9' }],
    [
      'POST',
      routes.changeConfiguration.path,
      { change: { base, edits: [{ type: 'set', path: ['configuration', 'x'], before: 'a' }] } },
    ],
    ['POST', routes.proceedWithoutNodes.path],
    ['POST', routes.forceQuorum.path],
    ['POST', routes.shutDown.path],
  ];
};
