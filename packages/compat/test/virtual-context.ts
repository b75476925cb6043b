/** A two-node cluster for the tools, which applies changes immediately. */
import type { StatusReport } from '@systole/api';
import { applyChange, type Cib, emptyCib, withQuorum } from '@systole/cib';
import type { Answer } from '@systole/crm';
import { type Change, type ClusterState, summarize, resourceRows } from '@systole/pe';
import type { CommandContext, LastChange } from '../src/call/command-context.ts';
import { planHere } from '../src/planning-jobs.ts';
import type { Membership } from '../../status/src/membership.ts';
import { nodeRows } from '../../status/src/status-rows.ts';
import type { NodeRequest } from '../../node/src/index.ts';
import { readClusterState, schedule } from '../../../test/support/engine.ts';

const nodes = ['alpha', 'beta'] as const;

const now = Date.UTC(2026, 0, 1, 12);
const redis = { class: 'ocf', provider: 'heartbeat', type: 'redis' } as const;
const promoted = {
  id: 'db_last_0',
  key: 'db_promote_0',
  operation: 'promote',
  intervalMs: 0,
  callId: 4,
  exitCode: 0,
  status: 0,
  transitionKey: '1:1:0:x',
} as const;

export class VirtualContext implements CommandContext {
  readonly dc = 'beta';
  readonly self = 'alpha';
  readonly isQuorate: boolean = true;
  readonly timeZone = 'UTC';
  readonly isCurrent = true;
  readonly wall = now;
  readonly plan = planHere;
  readonly requests: NodeRequest[] = [];
  lastChange?: () => LastChange | undefined;
  cib: Cib = {
    ...emptyCib,
    configuration: {
      ...emptyCib.configuration,
      nodes: nodes.map((name, index) => ({ id: String(index + 1), name, attributes: [], utilization: [] })),
      resources: [
        {
          kind: 'primitive',
          id: 'web',
          agent: { class: 'ocf', provider: 'systole', type: 'dummy' },
          meta: [],
          parameters: [{ id: 'web-parameters', pairs: [{ id: 'web-delay', name: 'delay', value: '5' }] }],
          operations: { list: [] },
          utilization: [],
        },
        {
          kind: 'clone',
          id: 'dbs',
          meta: [{ id: 'dbs-meta', pairs: [{ id: 'dbs-promotable', name: 'promotable', value: 'true' }] }],
          parameters: [],
          member: {
            kind: 'primitive',
            id: 'db',
            agent: redis,
            meta: [],
            parameters: [],
            operations: { list: [] },
            utilization: [],
          },
        },
      ],
    },
    status: {
      nodes: nodes.map((name, index) => ({
        id: String(index + 1),
        name,
        inCluster: 'true',
        controller: 'online',
        join: 'member',
        expected: 'member',
        transientAttributes: [],
        history: name === 'beta' ? [{ id: 'db', agent: redis, operations: [promoted] }] : [],
      })),
      tickets: [{ id: 'gold', isGranted: true }],
    },
  };

  request = (request: NodeRequest): Promise<Answer> => {
    this.requests.push(request);
    if (request.type === 'setAttributes') this.#setAttributes(request.node, request.values);
    if (request.type === 'change') {
      const applied = applyChange(this.cib, request.change);
      if (!applied.ok) return Promise.resolve({ ok: false, code: 'conflict', message: 'it has changed since' });
      this.cib = applied.value;
    }
    return Promise.resolve({ ok: true, value: {} });
  };

  #setAttributes(node: string, values: Readonly<Record<string, string | null>>): void {
    this.cib = {
      ...this.cib,
      status: {
        ...this.cib.status,
        nodes: this.cib.status.nodes.map((state) => {
          if (state.name !== node) return state;
          const kept = (state.transientAttributes[0]?.pairs ?? []).filter(({ name }) => !((name ?? '') in values));
          const set = Object.entries(values).flatMap(([name, value]) => (value === null ? [] : [{ name, value }]));
          return { ...state, transientAttributes: [{ pairs: [...kept, ...set] }] };
        }),
      },
    };
  }

  untilIdle = (_timeoutMs: number): Promise<boolean> => Promise.resolve(true);

  changes = (): readonly Change[] => summarize(schedule(this.cib, { now }));

  membership = (): Membership => ({
    view: 16,
    first: 'beta',
    members: nodes.map((node) => ({ node, votes: 1 })),
    votes: { total: 3, present: 3, needed: 2 },
    device: { votes: 1, hasVoted: true },
    isTwoNode: false,
    waitsForAll: false,
    isLastManStanding: false,
    hasTieBreaker: false,
    links: [{ id: 0, address: '10.0.0.1', mtu: 1500, peers: [{ node: 'beta', address: '10.0.0.2', isUp: true }] }],
  });

  clusterState = (): ClusterState => readClusterState(withQuorum(this.cib, true), now);

  status = (): StatusReport => ({
    format: 'systole-status/1',
    cluster: 'test',
    node: this.self,
    dc: 'beta',
    quorate: true,
    cibVersion: '0.1.0',
    quorum: { state: 'held', reason: '' },
    nodes: nodeRows(this.clusterState(), 'beta'),
    resources: resourceRows(this.clusterState(), { isComplete: true }),
    transition: { state: 'idle', controller: 'following' },
    fencing: [],
    failures: [],
    messages: [],
  });
}
