/**
 * What this node knows about itself that the cluster's CIB may not: the resources that its local resource manager found
 * running, the attributes that its agents have set since, and its entry in the last CIB that listed it as a member.
 *
 * A node that the CIB does not list as a member sends all this once per view, in a `join`. Only then does the DC plan
 * for it.
 */
import type { Cib, ResourceHistory } from '@systole/cib';
import type { Join, Begun } from '../contract/messages.ts';
import { isJoined, nodeState, transientAttributes } from '../status/node-state.ts';
import { withFencedCopies } from '../status/outlived-fencing.ts';

export class LocalNodeState {
  readonly #self: string;
  readonly #incarnation: number;
  readonly #watchdogMs: number | undefined;
  #found: readonly ResourceHistory[] | undefined;
  #isPartial = false;
  /** This node's entry in the last CIB that listed it as a member. It is the authoritative record of what runs here. */
  #own:
    | { readonly history: readonly ResourceHistory[]; readonly attributes: Readonly<Record<string, string>> }
    | undefined;
  /** Attributes that agents set while this node was still probing the resources of its previous run. */
  readonly #early = new Map<string, string>();
  /** Operations started here while other nodes were lost, by resource. */
  readonly #begunAlone = new Map<string, Begun>();
  /** The view in which this node has sent its join. */
  #joiningIn: number | undefined;

  constructor(self: string, incarnation: number, watchdogMs?: number) {
    this.#self = self;
    this.#incarnation = incarnation;
    this.#watchdogMs = watchdogMs;
  }

  /** Records the resources that the local resource manager found. */
  found(history: readonly ResourceHistory[], isPartial = false): void {
    this.#isPartial = isPartial;
    this.#found = history;
  }

  get isKnown(): boolean {
    return this.#found !== undefined;
  }

  /** Whether it is certain that nothing runs here, from either this run of the daemon or an earlier one. */
  get isEmpty(): boolean {
    return !this.#isPartial && (this.#own?.history ?? this.#found)?.length === 0;
  }

  isMember(cib: Cib): boolean {
    return isJoined(cib, this.#self, this.#incarnation);
  }

  /** Saves this node's entry from a CIB that is about to be replaced, if that CIB lists it as a member. */
  remember(cib: Cib): void {
    const state = nodeState(cib, this.#self);
    if (state === undefined || !this.isMember(cib)) return;
    this.#own = { history: state.history, attributes: Object.fromEntries(transientAttributes(state)) };
  }

  /** Keeps attributes for the join. Without its promotion score, a promoted instance would be demoted. */
  keepAttributes(values: Readonly<Record<string, string | null>>): void {
    for (const [name, value] of Object.entries(values)) {
      if (value === null) this.#early.delete(name);
      else this.#early.set(name, value);
    }
  }

  /** Returns the join to send in an agreed view whose CIB is `cib`, if one is needed. At most one per view. */
  join(cib: Cib, viewNumber: number): Join | undefined {
    if (this.#found === undefined || this.#joiningIn === viewNumber || this.isMember(cib)) return undefined;
    this.#joiningIn = viewNumber;
    const early = { history: this.#found, attributes: Object.fromEntries(this.#early) };
    const { history, attributes } = this.#own ?? early;
    const begunAlone = [...this.#begunAlone.values()];
    return {
      type: 'join',
      incarnation: this.#incarnation,
      history: withFencedCopies(cib, this.#self, history),
      attributes,
      ...(begunAlone.length === 0 ? {} : { begunAlone }),
      ...(this.#watchdogMs === undefined ? {} : { watchdogMs: this.#watchdogMs }),
    };
  }

  beginsAlone(begun: Begun): void {
    this.#begunAlone.set(begun.resource, begun);
  }

  /** Called when the join has been delivered, so that the other members know what was started here. */
  joined(): void {
    this.#begunAlone.clear();
  }

  joinRejected(): void {
    this.#joiningIn = undefined;
  }
}
