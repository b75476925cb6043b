/**
 * Every history of a volume with fast failover (decision 31). The model has no clock: either node may be promoted at any moment, and
 * may pause between any two steps. The replication link and the cluster's link fail independently.
 */

/** The rules of the protocol. The tests remove each in turn. */
export const rules = {
  breaksLinkFirst: true,
  claimsBeforePromotion: true,
  claimNeedsQuorum: true,
  claimIsConditional: true,
  suspendsWithoutPeer: true,
  releasesOnlyInSync: true,
};

interface Copy {
  role: 'secondary' | 'ordered' | 'disconnected' | 'primary';
  /** What this node believes. It notices a broken link in a step of its own. */
  link: 'connected' | 'connecting' | 'standalone';
  claim: 'none' | 'sent' | 'committed' | 'granted';
  /** The disks that the write in flight has reached. */
  write: 'none' | 'local' | 'both';
  hasEveryWrite: boolean;
  hasQuorum: boolean;
}

interface State {
  readonly copies: readonly [Copy, Copy];
  record: number | null;
  isWireUp: boolean;
}

type Rules = typeof rules;
type Step = readonly [name: string, isEnabled: boolean, apply: () => unknown];

const isLinked = ({ copies, isWireUp }: State): boolean => isWireUp && copies.every(({ link }) => link === 'connected');

const writesAlone = ({ role, link, claim }: Copy, { suspendsWithoutPeer }: Rules): boolean =>
  role === 'primary' && link !== 'connected' && (claim === 'granted' || !suspendsWithoutPeer);

const restarted = { role: 'secondary', link: 'standalone', claim: 'none', write: 'none' } as const;

function stepsOf(state: State, self: 0 | 1, given: Rules): readonly Step[] {
  const [own, peer] = [state.copies[self], state.copies[self === 0 ? 1 : 0]];
  const set = (values: Partial<Copy>) => () => Object.assign(own, values);
  const isFree = (state.record ?? self) === self;
  const isSettled = own.role === 'secondary' || own.role === 'primary';
  const wantsRecord = own.role === 'disconnected' || (own.role === 'primary' && own.link !== 'connected');
  const mayConnect = state.isWireUp && own.link === 'connecting' && peer.link === 'connecting';
  const acknowledge = (): void => {
    if (own.write === 'local') peer.hasEveryWrite = false;
    own.write = 'none';
  };
  const commit = (): void => {
    own.claim = 'committed';
    // A change without quorum never reaches the other side.
    if (own.hasQuorum) state.record = self;
  };
  const connect = (): void => {
    // DRBD ignores the result of a handler from before the connection.
    for (const copy of [own, peer]) Object.assign(copy, { link: 'connected', claim: 'none', hasEveryWrite: true });
  };
  return [
    ['gains or loses quorum', true, set({ hasQuorum: !own.hasQuorum })],
    ['is plugged in or unplugged', true, () => (state.isWireUp = !state.isWireUp)],
    ['is reset', true, set(restarted)],
    ['notices the broken link', own.link === 'connected' && !isLinked(state), set({ link: 'connecting' })],
    ['begins a write', own.role === 'primary' && own.write === 'none', set({ write: 'local' })],
    ['replicates the write', own.write === 'local' && isLinked(state), set({ write: 'both' })],
    ['acknowledges the write', own.write === 'both' || (own.write === 'local' && writesAlone(own, given)), acknowledge],
    ['is ordered to take over', own.role === 'secondary', set({ role: 'ordered' })],
    [
      'breaks the link',
      own.role === 'ordered',
      set({ role: 'disconnected', ...(given.breaksLinkFirst && { link: 'standalone' }) }),
    ],
    ['reads the record', wantsRecord && own.claim === 'none' && isFree, set({ claim: 'sent' })],
    [
      'has its claim committed',
      own.claim === 'sent' && (own.hasQuorum || !given.claimNeedsQuorum) && (isFree || !given.claimIsConditional),
      commit,
    ],
    ['learns of the commit', own.claim === 'committed', set({ claim: 'granted' })],
    ['gives up its claim', own.claim === 'sent' || own.claim === 'committed', set({ claim: 'none' })],
    [
      'becomes the primary',
      own.role === 'disconnected' && (own.claim === 'granted' || !given.claimsBeforePromotion),
      set({ role: 'primary', claim: 'granted' }),
    ],
    ['is demoted', own.role !== 'secondary' && own.write === 'none', set({ role: 'secondary', claim: 'none' })],
    ['tries to connect', isSettled && own.link === 'standalone', set({ link: 'connecting' })],
    // DRBD never overwrites a primary.
    ['connects as the source', mayConnect && own.hasEveryWrite && peer.role !== 'primary', connect],
    [
      'releases the record',
      state.record === self && own.hasQuorum && isSettled && (own.link === 'connected' || !given.releasesOnlyInSync),
      () => (state.record = null),
    ],
  ];
}

function violationIn(state: State, given: Rules): string | undefined {
  const writers = state.copies.filter((one) => writesAlone(one, given) || (one.role === 'primary' && isLinked(state)));
  if (writers.length > 1) return 'there are two writers';
  const hasLoss = writers.some((one) => !one.hasEveryWrite) || state.copies.every((one) => !one.hasEveryWrite);
  return hasLoss ? 'an acknowledged write is lost' : undefined;
}

export interface Outcome {
  readonly states: number;
  /** The states in which one node writes while the other is still a primary. */
  readonly takeovers: number;
  /** With its shortest history. */
  readonly violation?: string;
}

export function searchFailovers(given: Rules): Outcome {
  const copy: Copy = { ...restarted, link: 'connected', hasEveryWrite: true, hasQuorum: true };
  const first: State = { copies: [{ ...copy, role: 'primary' }, copy], record: null, isWireUp: true };
  const histories = new Map([[JSON.stringify(first), '']]);
  let takeovers = 0;
  // Iterating a map also visits the entries that are added meanwhile.
  for (const [text, history] of histories) {
    const state = JSON.parse(text) as State;
    const violation = violationIn(state, given);
    if (violation !== undefined) return { states: histories.size, takeovers, violation: history + violation };
    if (state.copies.every(({ role }) => role === 'primary') && state.copies.some((one) => writesAlone(one, given)))
      takeovers += 1;
    for (const self of [0, 1] as const)
      for (const [index, [name, isEnabled]] of stepsOf(state, self, given).entries()) {
        if (!isEnabled) continue;
        const next = JSON.parse(text) as State;
        stepsOf(next, self, given)[index]?.[2]();
        const key = JSON.stringify(next);
        if (!histories.has(key)) histories.set(key, `${history}n${self + 1} ${name}; `);
      }
  }
  return { states: histories.size, takeovers };
}
