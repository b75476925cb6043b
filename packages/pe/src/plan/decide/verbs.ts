/** The four operations that change an instance's role, and a table that is indexed by them. */
import type { Action } from '@systole/cib';
import type { Instance } from '../../observe/cluster-state.ts';

/** In the order in which one resource performs them. */
export const verbs: readonly Action[] = ['demote', 'stop', 'start', 'promote'];

export const opposite: Readonly<Record<Action, Action>> = {
  start: 'stop',
  stop: 'start',
  promote: 'demote',
  demote: 'promote',
};

export const isActivation = (verb: Action): boolean => verb === 'start' || verb === 'promote';

export type VerbTable<Value> = Readonly<Record<Action, Map<Instance, Value>>>;

export const verbTable = <Value>(): VerbTable<Value> => ({
  demote: new Map(),
  stop: new Map(),
  start: new Map(),
  promote: new Map(),
});
