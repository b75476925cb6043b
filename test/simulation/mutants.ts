/**
 * Nodes that are broken on purpose, each in one way that a hurried change could introduce. They are made around the real
 * node, at its rim: what it asks for is done wrongly, what it is told is a lie, what it may rely on is taken away.
 */
import { createNode, type NodeEffect, type NodeInput, type NodeStart } from '@systole/node';
import { later, nodeIdOf } from '@systole/kernel';
import type { RemoteCommand } from '@systole/crm';
import type { QuorumPolicy } from '@systole/messaging';
import { quorumOptions, quorumPolicy } from '@systole/quorum';
import { type MakeNode, type MakeRemote, shipped, shippedRemote, type SimNode, type Subject } from '@systole/simulator';

/** Wraps a node: `rim` sees each effect and says what is done in its place, and what the node is told at once. */
function around(
  rim: (effect: NodeEffect) => { readonly effects: readonly NodeEffect[]; readonly told: readonly NodeInput[] },
): MakeNode {
  return (start) => {
    const node = createNode(start);
    const step: SimNode['step'] = (input, now) => {
      const done: NodeEffect[] = [];
      const inputs: NodeInput[] = [input];
      for (let next = inputs.shift(); next !== undefined; next = inputs.shift()) {
        for (const effect of node.step(next, now)) {
          const { effects, told } = rim(effect);
          done.push(...effects);
          inputs.push(...told);
        }
      }
      return done;
    };
    return { ...others(node), step };
  };
}

/** What a node offers beside its step, unchanged. */
const others = (node: ReturnType<typeof createNode>): Omit<SimNode, 'step'> => ({
  wakeAt: () => node.wakeAt(),
  isHeartbeatPrepared: (now) => node.isHeartbeatPrepared(now),
  messagingStatus: (now) => node.messagingStatus(now),
  queueUsage: (now) => node.queueUsage(now),
  get mayFeedWatchdog() {
    return node.mayFeedWatchdog;
  },
  get isWatchdogReliedOn() {
    return node.isWatchdogReliedOn;
  },
  get isQuorumExclusive() {
    return node.isQuorumExclusive;
  },
  get isBeingFenced() {
    return node.isBeingFenced;
  },
});

const asItIs = (effect: NodeEffect) => ({ effects: [effect], told: [] });

const isOperation = (effect: NodeEffect, operation: string): effect is Extract<NodeEffect, { type: 'startProcess' }> =>
  effect.type === 'startProcess' && effect.argv[1] === operation;

const succeeded = (id: string): Extract<NodeInput, { type: 'processEnded' }> => ({
  type: 'processEnded',
  id,
  outcome: { type: 'exited', code: 0 },
  stdout: '',
  stderr: '',
  startedAt: 0 as Extract<NodeInput, { type: 'processEnded' }>['startedAt'],
  durationMs: 1,
});

/** Every query for the power state of a lost node exits with this code. */
function withPowerStatus(code: number): MakeNode {
  return around((effect) =>
    effect.type === 'startProcess' && effect.id.startsWith('stonith/job/power/')
      ? { effects: [], told: [{ ...succeeded(effect.id), outcome: { type: 'exited', code } }] }
      : asItIs(effect),
  );
}

/** The policy that a node would use, changed. */
function withPolicy(change: (policy: QuorumPolicy) => QuorumPolicy, votes = 1): MakeNode {
  return (start: NodeStart) => {
    const { nodes, quorum } = start.configuration;
    const checked = quorumOptions({ ...quorum, voters: nodes.map((name) => ({ node: nodeIdOf(name), votes })) });
    if (!checked.ok) throw new Error(checked.error.join('; '));
    return createNode({
      ...start,
      ports: { ...start.ports, quorumPolicy: change(quorumPolicy(checked.value.options)) },
    });
  };
}

const mutant = (makeNode: MakeNode): Subject => ({ ...shipped, makeNode });

/** Every member's hello seems the newest to it. */
const obeysAnybody: MakeRemote = (start) => {
  const remote = shippedRemote(start);
  let count = 0;
  return {
    begin: (now) => remote.begin(now),
    wakeAt: () => remote.wakeAt(),
    step: (input, now) => {
      const message = input.type === 'received' ? (input.message as { readonly type: string }) : undefined;
      if (input.type !== 'received' || message?.type !== 'hello') return remote.step(input, now);
      count += 1;
      const { obeyed } = start.record ?? {};
      const previous = count === 1 ? obeyed?.term : `9999.${count - 1}`;
      const newest = { ...message, term: `9999.${count}`, ...(previous === undefined ? {} : { previous }) };
      return remote.step({ ...input, message: newest }, now);
    },
  };
};

/** Links are made in a daemon's first ten seconds; no other ever is. */
const connectsOnce: MakeNode = (start) => {
  const { wallClock } = start.ports;
  const until = wallClock() + 10_000;
  return around((effect) => {
    if (effect.type !== 'dialRemote' || wallClock() < until) return asItIs(effect);
    return { effects: [], told: [{ type: 'remoteClosed', link: effect.link, reason: 'not tried' }] };
  })(start);
};

/** What Pacemaker's controller would hand to the executor of the remote node is run on the member. */
const runsHere = around((effect) => {
  const { order } = effect.type === 'sendRemote' ? (effect.message as { readonly order?: RemoteCommand }) : {};
  if (order?.type !== 'execute') return asItIs(effect);
  const { operationId, operation, resource, parameters, timeoutMs } = order;
  const environment = {
    OCF_RESOURCE_INSTANCE: resource,
    OCF_RESOURCE_PROVIDER: 'sim',
    OCF_RESOURCE_TYPE: 'service',
    OCF_RESKEY_CRM_meta_on_node: 'r1',
    ...Object.fromEntries(Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value])),
  };
  const argv = ['/sim/ocf/agents/sim/service', operation];
  const limits = { stdin: '', timeoutMs, killAfterMs: 1000, outputLimitBytes: 1000 } as const;
  return {
    effects: [{ type: 'startProcess', owner: 'lrm', id: `here/${operationId}`, argv, environment, ...limits }],
    told: [],
  };
});

/** Holds back all its effects while its membership record is being saved. */
const waitsForItsDisk: MakeNode = (start) => {
  const node = createNode(start);
  const held: NodeEffect[] = [];
  let awaited: number | undefined;
  const step: SimNode['step'] = (input, now) => {
    if (input.type === 'saved' && input.token === awaited) awaited = undefined;
    held.push(...node.step(input, now));
    if (awaited !== undefined) return [];
    const save = held.find((effect) => effect.type === 'saveMembership');
    awaited = save?.token;
    return held.splice(0, save === undefined ? held.length : held.indexOf(save) + 1);
  };
  return { ...others(node), step };
};

export const mutants = {
  'heartbeats wait for the membership record': mutant(waitsForItsDisk),
  'a fence device is not asked, and its success assumed': mutant(
    around((effect) => {
      const isFencing = effect.type === 'startProcess' && /^action=(?:off|reboot)$/m.test(effect.stdin);
      return isFencing ? { effects: [], told: [succeeded(effect.id)] } : asItIs(effect);
    }),
  ),
  'a message on a disk counts before its time': mutant(
    around((effect) => {
      const isMessage = effect.type === 'startProcess' && /^devices=/m.test(effect.stdin);
      const isDeadly = isMessage && /^action=(?:off|reboot)$/m.test(effect.stdin);
      return isDeadly ? { effects: [effect], told: [succeeded(effect.id)] } : asItIs(effect);
    }),
  ),
  'a stop is not awaited': mutant(
    around((effect) =>
      isOperation(effect, 'stop') ? { effects: [effect], told: [succeeded(effect.id)] } : asItIs(effect),
    ),
  ),
  'a change is acknowledged before it is on disk': mutant(
    around((effect) =>
      effect.type === 'saveCib'
        ? { effects: [effect], told: [{ type: 'saved', token: effect.token, isOk: true }] }
        : asItIs(effect),
    ),
  ),
  'a restart forgets the CIB': mutant((start) => {
    const { cib: _forgotten, ...saved } = start.saved;
    return createNode({ ...start, saved });
  }),
  'a node that has forgotten does not say so': mutant((start) => {
    const { hasLostCib: _said, membership, ...saved } = start.saved;
    const { hasForgotten: _too, ...kept } = membership ?? { incarnation: 0, highestNumber: 0 };
    return createNode({ ...start, saved: { ...saved, membership: kept } });
  }),
  'half of the votes are enough': mutant(
    withPolicy((policy) => ({
      ...policy,
      decide: (input) => {
        const decision = policy.decide(input);
        if (2 * decision.votes < decision.total) return decision;
        const lastQuorateMembers = input.view.members.map(({ node }) => node).toSorted((a, b) => a - b);
        return {
          ...decision,
          ok: true,
          memory: { ...decision.memory, lineage: input.view.tag.number, lastQuorateMembers },
        };
      },
      enough: (nodes, memory) => 2 * nodes.length >= memory.base.voters.length,
    })),
  ),
  'every partition is quorate': mutant(
    withPolicy((policy) => ({
      ...policy,
      decide: (input) => {
        const lastQuorateMembers = input.view.members.map(({ node }) => node).toSorted((a, b) => a - b);
        const decision = policy.decide(input);
        return {
          ...decision,
          ok: true,
          memory: { ...decision.memory, lineage: input.view.tag.number, lastQuorateMembers },
        };
      },
      enough: () => true,
    })),
  ),
  'a machine that has power is taken to be off': mutant(withPowerStatus(2)),
  'a machine that is off is taken to have power': mutant(withPowerStatus(0)),
  'a fence device that fails is taken for one that works': mutant((start) => {
    const node = createNode(start);
    const isFenceAgent = (id: string): boolean => id.startsWith('stonith/');
    return {
      ...others(node),
      step: (input, now) =>
        node.step(
          input.type === 'processEnded' && isFenceAgent(input.id)
            ? { ...input, outcome: { type: 'exited', code: 0 } }
            : input,
          now,
        ),
    };
  }),
  'a node that should reset itself goes on': mutant(
    around((effect) => (effect.type === 'resetSelf' ? { effects: [], told: [] } : asItIs(effect))),
  ),
  'the watchdog is fed as long as the daemon runs': mutant((start) => {
    const node = createNode(start);
    return {
      wakeAt: () => node.wakeAt(),
      step: (input, now) => node.step(input, now),
      mayFeedWatchdog: true,
    };
  }),
  "the arbiter's vote is believed in beyond its lease": mutant((start) => {
    const node = createNode(start);
    return {
      ...others(node),
      step: (input, now) => {
        const isGrant = input.type === 'deviceVerdict' && input.vote === 'grant';
        return node.step(isGrant ? { ...input, leaseUntil: later(input.leaseUntil, 60_000) } : input, now);
      },
    };
  }),
  'the witness says no, and is taken to have granted its vote': mutant((start) => {
    const node = createNode(start);
    return {
      ...others(node),
      step: (input, now) => {
        const isRefused = input.type === 'deviceVerdict' && input.vote === 'deny';
        return node.step(isRefused ? { ...input, vote: 'grant', leaseUntil: later(now, 5000) } : input, now);
      },
    };
  }),
  'a remote node obeys whoever comes': { ...shipped, makeRemote: obeysAnybody },
  'a remote node stops its services when its link ends': {
    ...shipped,
    makeRemote: (start) => shippedRemote({ ...start, onLost: 'stop', lostAfterMs: 100 }),
  },
  'a remote node that one member cannot reach is lost': mutant(connectsOnce),
  'a member runs what is for its remote nodes': mutant(runsHere),
  'a queue has no bound': mutant((start) => {
    const node = createNode(start);
    const queueUsage: SimNode['queueUsage'] = (now) => node.queueUsage(now).map((each) => ({ ...each, max: 0 }));
    return { ...others(node), step: (input, now) => node.step(input, now), queueUsage };
  }),
} as const satisfies Readonly<Record<string, Subject>>;

export type MutantName = keyof typeof mutants;
