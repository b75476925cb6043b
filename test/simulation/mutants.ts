/**
 * Nodes with one deliberate defect each, of a kind that a careless change could introduce. Each wraps the real node and
 * alters its boundary: effects are executed incorrectly, inputs are falsified, or saved state is withheld.
 */
import { createNode, type NodeEffect, type NodeInput, type NodeStart } from '@systole/node';
import { later, nodeIdOf, type QuorumPolicy } from '@systole/kernel';
import type { RemoteCommand } from '@systole/crm';
import { quorumOptions, quorumPolicy } from '@systole/quorum';
import { type MakeNode, type MakeRemote, shipped, shippedRemote, type SimNode, type Subject } from '@systole/simulator';

/**
 * Wraps a node. For each effect, `intercept` returns the effects to execute instead and the inputs to feed back
 * immediately.
 */
function around(
  intercept: (effect: NodeEffect) => {
    readonly effects: readonly NodeEffect[];
    readonly feedback: readonly NodeInput[];
  },
): MakeNode {
  return (start) => {
    const node = createNode(start);
    const step: SimNode['step'] = (input, now) => {
      const done: NodeEffect[] = [];
      const inputs: NodeInput[] = [input];
      for (let next = inputs.shift(); next !== undefined; next = inputs.shift()) {
        for (const effect of node.step(next, now)) {
          const { effects, feedback } = intercept(effect);
          done.push(...effects);
          inputs.push(...feedback);
        }
      }
      return done;
    };
    return { ...others(node), step };
  };
}

/** The members of a node other than `step`, unchanged. */
const others = (node: ReturnType<typeof createNode>): Omit<SimNode, 'step'> => ({
  wakeAt: () => node.wakeAt(),
  isHeartbeatPrepared: (now) => node.isHeartbeatPrepared(now),
  messagingStatus: (now) => node.messagingStatus(now),
  queueUsage: (now) => node.queueUsage(now),
  get mayFeedWatchdog() {
    return node.mayFeedWatchdog;
  },
  get watchdogFencingMs() {
    return node.watchdogFencingMs;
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

const unchanged = (effect: NodeEffect) => ({ effects: [effect], feedback: [] });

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
      ? { effects: [], feedback: [{ ...succeeded(effect.id), outcome: { type: 'exited', code } }] }
      : unchanged(effect),
  );
}

/** A node with a modified quorum policy. */
function withPolicy(change: (policy: QuorumPolicy) => QuorumPolicy, votes = 1): MakeNode {
  return (start: NodeStart) => {
    const { nodes, quorum } = start.configuration;
    const checked = quorumOptions({ ...quorum, voters: nodes.map((name) => ({ node: nodeIdOf(name), votes })) });
    if (!checked.ok) throw new Error(checked.error.join('; '));
    return createNode({
      ...start,
      ports: { ...start.ports, quorumPolicy: change(quorumPolicy(checked.value)) },
    });
  };
}

const mutant = (makeNode: MakeNode): Subject => ({ ...shipped, makeNode });

/** A remote node that treats every member's hello as the newest. */
const acceptsAnyMember: MakeRemote = (start) => {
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

/** A daemon that connects to remote nodes only during its first ten seconds. */
const connectsOnce: MakeNode = (start) => {
  const { wallClock } = start.ports;
  const until = wallClock() + 10_000;
  return around((effect) => {
    if (effect.type !== 'dialRemote' || wallClock() < until) return unchanged(effect);
    return { effects: [], feedback: [{ type: 'remoteClosed', link: effect.link, reason: 'not tried' }] };
  })(start);
};

/** A member that runs the operations for its remote nodes locally. */
const runsLocally = around((effect) => {
  const { order } = effect.type === 'sendRemote' ? (effect.message as { readonly order?: RemoteCommand }) : {};
  if (order?.type !== 'execute') return unchanged(effect);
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
    feedback: [],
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
  'fencing is assumed to succeed without running the agent': mutant(
    around((effect) => {
      const isFencing = effect.type === 'startProcess' && /^action=(?:off|reboot)$/m.test(effect.stdin);
      return isFencing ? { effects: [], feedback: [succeeded(effect.id)] } : unchanged(effect);
    }),
  ),
  'a disk message confirms fencing too early': mutant(
    around((effect) => {
      const isMessage = effect.type === 'startProcess' && /^devices=/m.test(effect.stdin);
      const isFencing = isMessage && /^action=(?:off|reboot)$/m.test(effect.stdin);
      return isFencing ? { effects: [effect], feedback: [succeeded(effect.id)] } : unchanged(effect);
    }),
  ),
  'a stop is not awaited': mutant(
    around((effect) =>
      isOperation(effect, 'stop') ? { effects: [effect], feedback: [succeeded(effect.id)] } : unchanged(effect),
    ),
  ),
  'a change is acknowledged before it is on disk': mutant(
    around((effect) =>
      effect.type === 'saveCib'
        ? { effects: [effect], feedback: [{ type: 'saved', token: effect.token, isOk: true }] }
        : unchanged(effect),
    ),
  ),
  'a restart loses the CIB': mutant((start) => {
    const { cib: _cib, ...saved } = start.saved;
    return createNode({ ...start, saved });
  }),
  'a node does not report that it has lost its records': mutant((start) => {
    const { hasLostCib: _hasLostCib, membership, ...saved } = start.saved;
    const { hasForgotten: _hasForgotten, ...kept } = membership ?? { incarnation: 0, highestNumber: 0 };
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
  'a running machine is reported as powered off': mutant(withPowerStatus(2)),
  'a powered-off machine is reported as running': mutant(withPowerStatus(0)),
  'a fence device failure is treated as success': mutant((start) => {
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
  'a node that should reset itself keeps running': mutant(
    around((effect) => (effect.type === 'resetSelf' ? { effects: [], feedback: [] } : unchanged(effect))),
  ),
  'the watchdog is fed as long as the daemon runs': mutant((start) => {
    const node = createNode(start);
    return {
      wakeAt: () => node.wakeAt(),
      step: (input, now) => node.step(input, now),
      mayFeedWatchdog: true,
    };
  }),
  "the arbiter's vote is trusted beyond its lease": mutant((start) => {
    const node = createNode(start);
    return {
      ...others(node),
      step: (input, now) => {
        const isGrant = input.type === 'deviceVerdict' && input.vote === 'grant';
        return node.step(isGrant ? { ...input, leaseUntil: later(input.leaseUntil, 60_000) } : input, now);
      },
    };
  }),
  'a denial from the witness is treated as a grant': mutant((start) => {
    const node = createNode(start);
    return {
      ...others(node),
      step: (input, now) => {
        const isRefused = input.type === 'deviceVerdict' && input.vote === 'deny';
        return node.step(isRefused ? { ...input, vote: 'grant', leaseUntil: later(now, 5000) } : input, now);
      },
    };
  }),
  'a remote node accepts any member': { ...shipped, makeRemote: acceptsAnyMember },
  'a remote node stops its services when its connection closes': {
    ...shipped,
    makeRemote: (start) => shippedRemote({ ...start, onLost: 'stop', lostAfterMs: 100 }),
  },
  'a remote node that one member cannot reach is lost': mutant(connectsOnce),
  'a member runs the operations of its remote nodes locally': mutant(runsLocally),
  'a queue has no bound': mutant((start) => {
    const node = createNode(start);
    const queueUsage: SimNode['queueUsage'] = (now) => node.queueUsage(now).map((each) => ({ ...each, max: 0 }));
    return { ...others(node), step: (input, now) => node.step(input, now), queueUsage };
  }),
} as const satisfies Readonly<Record<string, Subject>>;

export type MutantName = keyof typeof mutants;

/** Acknowledges the claims of a volume's agent without submitting them. */
export const unsubmittedClaims: Subject = {
  ...shipped,
  makeNode: (start) => {
    const node = createNode(start);
    const step: SimNode['step'] = (input, now) =>
      input.type === 'request' &&
      input.request.type === 'change' &&
      /^record the copies of volume:.* primary/u.test(input.request.command ?? '')
        ? [{ type: 'answer', requestId: input.requestId, answer: { ok: true, value: {} } }]
        : node.step(input, now);
    return { ...others(node), step };
  },
};

/** The same, for the laws about the data. */
export const lostRecords: Subject = { ...unsubmittedClaims, ignoredLaw: 'S141' };
