/**
 * Decides when the rank of this node's state rises. The term rises only while no other partition can act. Quorum
 * guarantees that, except in two-node mode: there, a view is *contested* until the absent voter is known to be down.
 */
import { type Rank, termOf } from '../contract/rank.ts';

export interface Ranking {
  readonly rank: Rank;
  readonly view: number;
  readonly members: readonly string[];
  /** The voters that have quorum by themselves. Empty outside two-node mode. */
  readonly soloVoters: readonly string[];
  /** The nodes known to be down since they were last members. */
  readonly down: readonly string[];
  /** The last view with both voters. The partner may have reached that term even if this node has not. */
  readonly lastTogether: number;
}

export type RankingEvent =
  | { readonly type: 'view'; readonly view: number; readonly members: readonly string[] }
  | { readonly type: 'voters'; readonly soloVoters: readonly string[] }
  /** The members have adopted a CIB with this rank, with or without quorum. */
  | { readonly type: 'adopted'; readonly rank: Rank }
  | { readonly type: 'fenced'; readonly node: string }
  /** The operator vouches that the absent voters are down. */
  | { readonly type: 'proceed' }
  /** The view has agreed on a CIB, and holds quorum. */
  | { readonly type: 'held' }
  /** Such a view has changed the configuration. */
  | { readonly type: 'changed' };

export const rankingAtStart = (rank: Rank): Ranking => ({
  rank,
  view: 0,
  members: [],
  soloVoters: [],
  down: [],
  lastTogether: 0,
});

export function rankingAfter(state: Ranking, event: RankingEvent): Ranking {
  switch (event.type) {
    case 'view': {
      const { view, members } = event;
      return withLastTogether({ ...state, view, members, down: state.down.filter((name) => !members.includes(name)) });
    }
    case 'voters':
      return withLastTogether({ ...state, soloVoters: event.soloVoters });
    case 'adopted':
      return { ...state, rank: event.rank };
    case 'fenced':
      return { ...state, down: state.soloVoters.filter((name) => name === event.node || state.down.includes(name)) };
    case 'proceed':
      return { ...state, down: absentVoters(state) };
    case 'held':
      return isContested(state) ? state : { ...state, rank: { lineage: state.view } };
    case 'changed':
      return { ...state, rank: rankOfChange(state) };
  }
}

/** The rank of a change in the current view. A contested one outranks only the copies from before the split. */
export const rankOfChange = (state: Ranking): Rank =>
  isContested(state)
    ? { term: Math.max(termOf(state.rank), state.lastTogether), lineage: state.view }
    : { lineage: state.view };

const absentVoters = ({ soloVoters, members }: Ranking): readonly string[] =>
  soloVoters.filter((name) => !members.includes(name));

const isContested = (state: Ranking): boolean => absentVoters(state).some((name) => !state.down.includes(name));

const withLastTogether = (state: Ranking): Ranking =>
  state.soloVoters.length > 0 && absentVoters(state).length === 0 ? { ...state, lastTogether: state.view } : state;
