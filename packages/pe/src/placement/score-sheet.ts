/**
 * A resource's scores on all nodes, together with the contributions that they are the sum of. Sheets are immutable, so
 * resources can share one, and a contribution can be tried and then discarded.
 */
import { addScores, INFINITY, type Score } from '@systole/cib';
import type { Cause } from '../observe/cause.ts';
import type { Instance, Node } from '../observe/cluster-state.ts';

/** A utilization attribute of which a node has too little. */
export interface Shortage {
  readonly name: string;
  readonly needed: number;
  readonly free: number;
}

/** Why a score was added. */
export type Source =
  | { readonly type: 'status'; readonly reason: Cause }
  | { readonly type: 'location'; readonly constraint: string; readonly rule: string | undefined }
  | { readonly type: 'failures'; readonly count: number; readonly threshold: number }
  | { readonly type: 'ticket'; readonly ticket: string; readonly constraint: string }
  | { readonly type: 'utilization'; readonly lacking: readonly Shortage[] }
  /** `direction` is the side of the resource that receives the score. */
  | {
      readonly type: 'colocation';
      readonly constraint: string;
      readonly other: Instance;
      readonly direction: 'dependent' | 'primary';
    }
  | { readonly type: 'node' | 'stickiness' | 'health' | 'promotion' }
  | { readonly type: 'notAllowed' | 'exclusiveDiscovery' | 'remote' | 'lock' | 'targetRole' | 'limit' | 'selfHealing' };

export interface Contribution {
  readonly score: Score;
  readonly source: Source;
}

/** One source's scores. The functions must be pure, because they are called again for an explanation. */
interface Term {
  readonly source: Source | ((node: Node) => Source);
  readonly scoreOn: (node: Node) => Score;
  readonly previous: Term | undefined;
}

export class ScoreSheet {
  readonly #nodes: readonly Node[];
  readonly #totals: readonly Score[];
  readonly #latest: Term | undefined;

  private constructor(nodes: readonly Node[], totals: readonly Score[], latest: Term | undefined) {
    this.#nodes = nodes;
    this.#totals = totals;
    this.#latest = latest;
  }

  static blank(nodes: readonly Node[]): ScoreSheet {
    return new ScoreSheet(
      nodes,
      nodes.map(() => 0),
      undefined,
    );
  }

  /** Nothing has been added, so every score is 0. */
  get isBlank(): boolean {
    return this.#latest === undefined;
  }

  on(node: Node): Score {
    return this.#totals[node.index] ?? -INFINITY;
  }

  plus(source: Term['source'], scoreOn: Term['scoreOn'], combine = addScores): ScoreSheet {
    let totals: Score[] | undefined;
    // This is the innermost loop of placement. Until it is optimized, an iterator would allocate for each node.
    for (let index = 0; index < this.#nodes.length; index++) {
      const score = scoreOn(this.#nodes[index] as Node);
      if (score === 0) continue;
      totals ??= this.#totals.slice();
      totals[index] = combine(totals[index] as Score, score);
    }
    return totals === undefined
      ? this
      : new ScoreSheet(this.#nodes, totals, { source, scoreOn, previous: this.#latest });
  }

  plusOn(only: Node, source: Source, score: Score): ScoreSheet {
    return this.plus(source, (node) => (node === only ? score : 0));
  }

  /** Without a predicate, bans all nodes. */
  banning(source: Term['source'], isBanned?: (node: Node) => boolean): ScoreSheet {
    return this.plus(source, (node) => (isBanned === undefined || isBanned(node) ? -INFINITY : 0));
  }

  /** In the order in which they were added. */
  contributionsOn(node: Node): readonly Contribution[] {
    const found: Contribution[] = [];
    for (let term = this.#latest; term !== undefined; term = term.previous) {
      const score = term.scoreOn(node);
      if (score !== 0)
        found.push({ score, source: typeof term.source === 'function' ? term.source(node) : term.source });
    }
    return found.toReversed();
  }
}
