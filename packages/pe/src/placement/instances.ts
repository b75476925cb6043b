/** Distributes the instances of a clone, or the containers of a bundle, over the nodes. */
import {
  type BundleInstance,
  type CloneInstance,
  type Instance,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
} from '../observe/cluster-state.ts';

import type { Context } from './context.ts';
import { considerDependents, likingOfPrimaries } from './dependents.ts';
import { affectsNodes, pairsInstances } from './links.ts';
import { followPrimaries } from './primaries.ts';
import { assess, chooseNode, type Membership, placePrimitive } from './primitive.ts';
import { promotionPreference } from './promotion-score.ts';
import { descending } from './ranking.ts';
import type { ScoreSheet } from './score-sheet.ts';

/** An instance that needs a node. In a cloned group, the first member chooses and the others follow. */
interface Applicant {
  readonly instance: Instance;
  readonly lead: PrimitiveInstance;
  readonly followers: readonly PrimitiveInstance[];
  readonly home: Node | undefined;
}

/** Running instances are seated first, where they are if possible. The others share the seats that remain. */
export function placeInstances(
  context: Context,
  collective: CloneInstance | BundleInstance,
  instances: readonly Instance[],
): void {
  const seating = new Seating(context, collective);
  const applicants = instances.flatMap((instance): readonly Applicant[] => {
    const [lead, ...followers] = primitivesOf(instance);
    return lead === undefined ? [] : [{ instance, lead, followers, home: instance.activeNodes[0] }];
  });
  const unseated: Applicant[] = [];
  for (const applicant of descending(applicants, (one) => seating.claimOf(one))) {
    if (!seating.keepAtHome(applicant)) unseated.push(applicant);
  }
  for (const applicant of unseated) seating.seatAnywhere(applicant);
}

/** Each node has `nodeMax` seats, and `max` of all seats can be taken. */
class Seating {
  readonly #context: Context;
  readonly #membership: Membership;
  readonly #nodeMax: number;
  /** How many instances a node may keep before the others have had their turn. */
  readonly #evenShare: number;
  /** Where the score of the whole is negative. An instance's stickiness does not make up for that. */
  readonly #closed: readonly Node[];
  /** The scores of the clone or bundle as a whole. */
  readonly #shared: ScoreSheet;
  readonly #taken: number[];
  #left: number;

  constructor(context: Context, collective: CloneInstance | BundleInstance) {
    const { state, board, links, ownScores } = context;
    const own = ownScores(collective);
    const usable = board.candidates(own).length;
    const disliked = board.unbanned(own).filter((node) => own.on(node) < 0);
    this.#context = context;
    // An interleaved clone mirrors the clone that it must run with, whose choice has already considered the dependents.
    const isMirror = links.toPrimaries(collective).some(pairsInstances);
    const fromDependents = isMirror ? [] : links.fromDependents(collective);
    const shared = considerDependents(context, collective, own, fromDependents);
    this.#shared = followPrimaries(board, shared, links.toPrimaries(collective).filter(affectsNodes));
    this.#closed = disliked.filter((node) => collective.kind === 'bundle' || shared.on(node) < 0);
    this.#membership = {
      collective,
      toPrimaries: links.toPrimaries(collective),
      fromDependents: shared === own ? [] : fromDependents,
    };
    this.#nodeMax = collective.nodeMax;
    this.#evenShare = Math.max(1, Math.floor(collective.max / Math.max(1, usable)));
    this.#taken = state.nodes.map(() => 0);
    this.#left = collective.max;
  }

  /** How much would be lost if the instance had to give way to another. */
  claimOf(applicant: Applicant): readonly number[] {
    const { board, ownScores } = this.#context;
    const { instance, lead, home } = applicant;
    if (home === undefined) return [0];
    // Where the whole clone is banned, the instance simply stops. A spare one can start elsewhere without waiting for that.
    if (ownScores(this.#membership.collective).on(home) < 0 && ownScores(lead).on(home) < 0) return [-1];
    const canStay = board.slot(home).isAvailable && ownScores(lead).on(home) >= 0;
    const promotion = instance.isPromotable
      ? Math.max(0, ...board.available.map((node) => promotionPreference(board, instance, node)))
      : 0;
    return [
      1,
      -instance.activeNodes.length,
      Number(canStay),
      promotion,
      Number(!instance.isFailed),
      this.#shared.on(home),
      likingOfPrimaries(this.#context, this.#membership.collective, home),
    ];
  }

  /** An instance leaves only if all remaining instances fit on better nodes. Otherwise another would take its seat. */
  keepAtHome(applicant: Applicant): boolean {
    const { board } = this.#context;
    const { instance, lead, home } = applicant;
    if (home === undefined || instance.isFailed || instance.isRemoved) return false;
    if (board.isPinned(lead)) {
      this.seatAnywhere(applicant);
      return true;
    }
    if (!board.slot(home).isAvailable || this.#takenOn(home) >= this.#evenShare) return false;
    // The complete scores of a promotable instance also guide the resources that are colocated with its role.
    const needed = instance.isPromotable ? undefined : this.#ifHomeIsNeeded(applicant, home);
    const scores = needed ?? this.#ifHomeIsAmongBest(applicant, home);
    if (scores !== undefined) this.#seat(applicant, home, scores);
    return scores !== undefined;
  }

  /** The usual case: the other nodes have too few seats, so preferences need not be weighed. */
  #ifHomeIsNeeded({ lead }: Applicant, home: Node): ScoreSheet | undefined {
    const { scores } = assess(this.#context, lead, this.#withinLimits(lead), {
      ...this.#membership,
      fromDependents: [],
    });
    const others = this.#context.board.unbanned(scores).filter((node) => node !== home);
    return scores.on(home) >= 0 && this.#freeSeats(others) < this.#left ? scores : undefined;
  }

  /** Dependents may object to a node only while better ones are free, so those are ceded to other instances in turn. */
  #ifHomeIsAmongBest({ lead }: Applicant, home: Node): ScoreSheet | undefined {
    const ceded: Node[] = [];
    for (;;) {
      const { scores } = assess(this.#context, lead, this.#withinLimits(lead, ceded), this.#membership);
      const better = this.#context.board.candidates(scores).filter((node) => scores.on(node) > scores.on(home));
      ceded.push(...better);
      if (this.#freeSeats(ceded) >= this.#left) return undefined;
      if (scores.on(home) >= 0) return scores;
      if (better.length === 0) return undefined;
    }
  }

  seatAnywhere(applicant: Applicant): void {
    const fit = assess(this.#context, applicant.lead, this.#withinLimits(applicant.lead), this.#membership);
    this.#seat(applicant, chooseNode(this.#context, applicant.lead, fit), fit.scores);
  }

  #withinLimits(lead: PrimitiveInstance, ceded: readonly Node[] = []): ScoreSheet {
    const { state, ownScores } = this.#context;
    const isFull = state.nodes.map((node) => this.#left <= 0 || this.#takenOn(node) >= this.#nodeMax);
    for (const { index } of ceded) isFull[index] = true;
    const scores = ownScores(lead).banning({ type: 'limit' }, (node) => isFull[node.index] === true);
    if (this.#closed.length === 0) return scores;
    const reason = `${this.#membership.collective.id} has a negative score there`;
    return scores.banning({ type: 'status', reason }, (node) => this.#closed.includes(node));
  }

  #freeSeats(nodes: readonly Node[]): number {
    return nodes.reduce((sum, node) => sum + this.#nodeMax - this.#takenOn(node), 0);
  }

  #seat({ lead, followers }: Applicant, node: Node | undefined, scores: ScoreSheet): void {
    this.#context.board.record(lead, node, scores);
    for (const follower of followers) placePrimitive(this.#context, follower);
    if (node === undefined) return;
    this.#taken[node.index] = this.#takenOn(node) + 1;
    this.#left -= 1;
  }

  #takenOn(node: Node): number {
    return this.#taken[node.index] ?? 0;
  }
}
