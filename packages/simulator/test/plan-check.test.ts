/** The plan checker accepts safe plans and rejects unsafe ones. The plans are written by hand. */
import { type Cib, emptyCib, type NodeState } from '@systole/cib';
import type { TransitionAction } from '@systole/pe';
import { expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { checkPlan } from '../src/plan-check/check-plan.ts';

interface Case {
  readonly script?: string;
  /** The latest operation of each resource on each node, such as `start web n1`. The default is a stop. */
  readonly history?: string;
  readonly n1?: Partial<NodeState>;
  /** Plans: chains of actions joined by `<`, separated by commas. */
  readonly safe: string;
  readonly unsafe: string;
  readonly violation: string;
}

function cibOf({ script = '', history = '', n1 }: Case): Cib {
  const nodes = ['n1', 'n2', 'g1'].map((name): NodeState => ({
    id: name,
    name,
    inCluster: 'true',
    controller: 'online',
    expected: 'member',
    transientAttributes: [],
    history: ['web', 'db', 'vm', 'g1'].map((id) => {
      const operation = new RegExp(`(\\w+) ${id} ${name}`, 'u').exec(history)?.[1] ?? 'stop';
      return {
        id,
        agent: {},
        operations:
          operation === 'unknown' ? [] : [{ id, operation, intervalMs: 0, callId: 1, exitCode: 0, status: 0 }],
      };
    }),
    ...(name === 'n1' ? n1 : {}),
  }));
  const configuration = configured(`node n1\nnode n2\nprimitive web ocf:test:web\nprimitive db ocf:test:db\n${script}`);
  return { ...emptyCib, configuration, status: { nodes, tickets: [] } };
}

function violationsOf(cib: Cib, plan: string): readonly string[] {
  const chains = plan.split(', ').map((chain) => chain.split(' < '));
  const names = [...new Set(chains.flat())];
  const actions = names.map((name): TransitionAction => {
    const [operation = '', resource = '', node = resource] = name.split(' ');
    return {
      kind: operation === 'reboot' ? 'fence' : operation === 'do_shutdown' ? 'cluster' : 'rsc',
      key: `${resource}_${operation}_0`,
      operation,
      resource,
      node,
      parameters: {},
      meta: {},
    };
  });
  const orderings = chains.flatMap((chain) =>
    chain.slice(1).map((then, index) => [names.indexOf(chain[index] ?? ''), names.indexOf(then)] as const),
  );
  return checkPlan(cib, { transition: { actions, orderings } });
}

const lost = { inCluster: 'false', controller: 'offline' };
const standby = { transientAttributes: [{ pairs: [{ name: 'standby', value: 'on' }] }] };
const vm = 'primitive vm ocf:test:vm';
const guest = `${vm} meta remote-node=g1`;
const promotable = 'clone pool db meta promotable=true';
const ordered = 'order after Mandatory: db web';
const migration = 'migrate_to vm n1 < migrate_from vm n2 < stop vm n1';

const cases: Readonly<Record<string, Case>> = {
  'a start that does not wait for the stop': {
    history: 'start web n1',
    safe: 'stop web n1 < start web n2',
    unsafe: 'stop web n1, start web n2',
    violation: 'web on n1 is started',
  },
  'a start that does not wait for a probe': {
    history: 'unknown web n1',
    safe: 'monitor web n1 < start web n2',
    unsafe: 'monitor web n1, start web n2',
    violation: 'web on n1 is unknown',
  },
  'a start that does not wait for fencing': {
    history: 'start web n1',
    n1: lost,
    safe: 'reboot n1 < start web n2',
    unsafe: 'reboot n1, start web n2',
    violation: 'web on n1 is started',
  },
  'two starts': { safe: 'start web n1', unsafe: 'start web n1, start web n2', violation: 'several nodes' },
  'the assumption that a migrating guest runs nothing': {
    script: guest,
    history: 'start vm n1, unknown web g1',
    safe: `${migration} < start g1 n2 < monitor web g1 < start web n2`,
    unsafe: `${migration} < start web n2`,
    violation: 'web on g1 is unknown',
  },
  'a start before the guest with the other copy has stopped': {
    script: guest,
    history: 'start vm n1, start web g1',
    safe: 'stop vm n1 < start web n2',
    unsafe: 'stop vm n1, start web n2',
    violation: 'web on g1 is started',
  },
  'a promotion that does not wait for the demotion': {
    script: promotable,
    history: 'promote db n1',
    safe: 'demote db n1 < promote db n2',
    unsafe: 'demote db n1, promote db n2',
    violation: 'may be promoted on n1',
  },
  'a promotion that does not wait for a probe': {
    script: promotable,
    history: 'unknown db n1',
    safe: 'monitor db n1 < promote db n2',
    unsafe: 'promote db n2',
    violation: 'may be promoted on n1',
  },
  'an action on a lost node': { n1: lost, safe: 'stop web n2', unsafe: 'stop web n1', violation: 'offline' },
  'an action on a node that is being fenced': {
    safe: 'reboot n1, stop web n2',
    unsafe: 'reboot n1, stop web n1',
    violation: 'being fenced',
  },
  'an action on a disconnected guest': {
    script: guest,
    safe: 'start g1 n1 < stop web g1',
    unsafe: 'start g1 n1, stop web g1',
    violation: 'not connected',
  },
  'a start on a node in standby': { n1: standby, safe: 'stop web n1', unsafe: 'start web n1', violation: 'in standby' },
  'a start on a banned node': {
    script: 'location ban web -inf: n1',
    safe: 'start web n2',
    unsafe: 'start web n1',
    violation: 'location ban',
  },
  'a broken colocation': {
    script: 'colocation with inf: web db',
    history: 'start db n1',
    safe: 'start web n1',
    unsafe: 'start web n2',
    violation: 'colocation with',
  },
  'a broken anti-colocation': {
    script: 'colocation apart -inf: web db',
    history: 'start db n1',
    safe: 'start web n2',
    unsafe: 'start web n1',
    violation: 'colocation apart',
  },
  'a start without its prerequisite': {
    script: ordered,
    safe: 'start db n1 < start web n1',
    unsafe: 'start web n1',
    violation: 'order after',
  },
  'stops in the wrong order': {
    script: ordered,
    safe: 'stop web n1 < stop db n1',
    unsafe: 'stop db n1 < stop web n1',
    violation: 'order after',
  },
  'group members that start concurrently': {
    script: 'group shop db web',
    safe: 'start db n1 < start web n1',
    unsafe: 'start db n1, start web n1',
    violation: 'order shop',
  },
  'a broken order beside others that contradict each other': {
    script: `${vm}\n${ordered}\norder back Mandatory: web db\norder last Mandatory: web vm`,
    safe: 'start db n1, start web n1 < start vm n1',
    unsafe: 'start db n1, start web n1, start vm n1',
    violation: 'order last',
  },
  'a broken order whose contradiction concerns an operation that is not planned': {
    script: `${vm}\n${ordered}\norder back Mandatory: web vm db`,
    history: 'start vm n1',
    safe: 'start db n1 < start web n1',
    unsafe: 'start db n1, start web n1',
    violation: 'order after',
  },
  'a shutdown that does not wait for a probe': {
    safe: 'monitor web n1 < do_shutdown n1',
    unsafe: 'monitor web n1, do_shutdown n1',
    violation: 'shutdown of n1',
  },
  'a cycle': { safe: 'stop db n1 < stop web n1', unsafe: 'stop db n1 < stop web n1 < stop db n1', violation: 'cycle' },
};

test.for(Object.entries(cases))('the checker rejects %s', ([, one]) => {
  const cib = cibOf(one);
  expect(violationsOf(cib, one.safe)).toEqual([]);
  expect(violationsOf(cib, one.unsafe)).toEqual([expect.stringContaining(one.violation)]);
});
