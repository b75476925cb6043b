/** Distributes the instances of a clone, or the containers of a bundle, over the nodes. */
import { INFINITY } from '@systole/cib';
import type { Cause } from '../observe/cause.ts';
import {
  type BundleInstance,
  type CloneInstance,
  type Instance,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
} from '../observe/cluster-state.ts';
import type { Board } from './board.ts';
import type { Context } from './context.ts';
import { asRanking, considerDependents, likingAround } from './dependents.ts';
import { unitsIn } from './links.ts';
import { assess, chooseNode, placePrimitive } from './primitive.ts';
import { promotionPreference } from './promotion-score.ts';
import { descending } from './ranking.ts';
import type { ScoreSheet } from './score-sheet.ts';

type Collective = CloneInstance | BundleInstance;

/** An instance that needs a node. In a cloned group, the first member chooses and the others follow. */
interface Applicant {
  readonly instance: Instance;
  readonly lead: PrimitiveInstance;
  readonly followers: readonly PrimitiveInstance[];
  readonly home: Node | undefined;
}

/** Running instances are seated first, where they are if possible. The others share the seats that remain. */
export function placeInstances(context: Context, collective: Collective): void {
  const { board, links, ownScores } = context;
  const dependents = collective.kind === 'clone' ? links.fromDependents(collective) : [];
  const scores = considerDependents(context, collective, ownScores(collective), dependents, { grant: asRanking });
  const applicants = unitsIn(collective).flatMap((instance): readonly Applicant[] => {
    const [lead, ...followers] = primitivesOf(instance);
    return lead === undefined ? [] : [{ instance, lead, followers, home: instance.activeNodes[0] }];
  });
  const tenureOf = tenure(context, collective);
  const ranked = descending(applicants, (one) => tenureOf(one.instance));
  const seating = new Seating(context, collective, scores);
  const { moves = [], yields = [] } = Object.groupBy(ranked, (applicant) => seating.offerHome(applicant));
  const movers = [...moves, ...yields];
  for (const applicant of movers) seating.seatAnywhere(applicant);
  if (collective.kind === 'clone' && !collective.isUnique) undoSwaps(board, movers);
  board.collectives.set(collective, { scores, ranking: ranked.map(({ instance }) => instance) });
}

/** An instance that could be promoted matters more than the others, unless all have a higher priority anyway. */
function importanceOf(context: Context, instance: Instance): number {
  const nodes = instance.isPromotable ? context.board.candidates(context.ownScores(instance)) : [];
  return Math.max(0, instance.priority, ...nodes.map((node) => promotionPreference(context, instance, node)));
}

const isHealthy = (instance: Instance): boolean => !primitivesOf(instance).some(({ isFailed }) => isFailed);

/** Returns the criteria for how much would be lost if an instance had to give way to another. */
export function tenure(context: Context, collective: Collective): (instance: Instance) => readonly number[] {
  const liking = likingAround(context, collective);
  return (instance) => {
    const [home, ...duplicates] = instance.activeNodes;
    const importance = importanceOf(context, instance);
    if (home === undefined) return [1, importance, 0];
    // An instance that is banned from its node simply stops. A spare one can start elsewhere without waiting for that.
    const isWelcome = context.ownScores(instance).on(home) >= 0;
    const canStay = isWelcome && context.board.slot(home).isAvailable;
    const isUp = home.isOnline && !home.isUnclean && !home.isShutdown;
    return [
      Number(isWelcome),
      importance,
      1,
      -duplicates.length,
      Number(canStay),
      Number(isHealthy(instance)),
      Number(canStay || isUp),
      liking.on(home),
    ];
  };
}

/** Anonymous instances are interchangeable, so they never trade nodes, and a healthy one never stops for another. */
function undoSwaps(board: Board, movers: readonly Applicant[]): void {
  const targetOf = ({ lead }: Applicant): Node | undefined => board.placeOf(lead)?.node;
  const regular = movers.filter(({ home, instance }) => home !== undefined && !instance.isRemoved);
  const moves = new Map(regular.map((mover) => [mover.home, targetOf(mover)]));
  for (const mover of regular) {
    const { instance, home } = mover;
    const route = new Set([moves.get(home)]);
    for (const node of route) route.add(moves.get(node));
    const isPointless = targetOf(mover) === undefined ? isHealthy(instance) : route.has(home);
    const successor = movers.find((other) => other.home !== home && targetOf(other) === home);
    if (isPointless && successor !== undefined) board.exchange(instance, successor.instance);
  }
}

/** An instance that `yields` gets another node only if no spare instance takes it. */
type Reply = 'stays' | 'moves' | 'yields';

/** Each node has `nodeMax` seats, and `max` of all seats can be taken. */
class Seating {
  readonly #context: Context;
  readonly #collective: Collective;
  /** How many instances a node may keep before the others have had their turn. */
  readonly #evenShare: number;
  /** Where the score of the whole is negative. An instance's stickiness does not make up for that. */
  readonly #closed: readonly Node[];
  readonly #taken: number[];
  #left: number;

  constructor(context: Context, collective: Collective, scores: ScoreSheet) {
    const { state, board } = context;
    this.#context = context;
    this.#collective = collective;
    this.#closed = board.unbanned(scores).filter((node) => scores.on(node) < 0);
    this.#evenShare = Math.max(1, Math.floor(collective.max / Math.max(1, board.candidates(scores).length)));
    this.#taken = state.nodes.map(() => 0);
    this.#left = collective.max;
  }

  /** An instance leaves only if all remaining instances fit on better nodes. Otherwise another would take its seat. */
  offerHome(applicant: Applicant): Reply {
    const { board } = this.#context;
    const { instance, lead, home } = applicant;
    if (home === undefined || instance.isFailed || !board.slot(home).isAvailable) return 'moves';
    if (board.isPinned(lead) || lead.cannotStop) {
      this.seatAnywhere(applicant);
      return 'stays';
    }
    const isBanned = this.#context.ownScores(instance).on(home) <= -INFINITY;
    if (isBanned || instance.isRemoved || this.#takenOn(home) >= this.#evenShare) return 'moves';
    const scores = this.#ifHomeIsNeeded(applicant, home) ?? this.#ifHomeIsAmongBest(applicant, home);
    if (typeof scores === 'string') return scores;
    this.#seat(applicant, home, scores);
    return 'stays';
  }

  /** The usual case: the other nodes have too few seats, so the dependents' preferences need not be weighed. */
  #ifHomeIsNeeded({ lead }: Applicant, home: Node): ScoreSheet | undefined {
    const { state, board } = this.#context;
    // The complete scores of a promotable instance also guide the resources that are colocated with its role.
    if (lead.isPromotable || state.options.placementStrategy !== 'default') return undefined;
    const { scores } = assess(this.#context, lead, this.#withinLimits(lead), []);
    const others = board.unbanned(scores).filter((node) => node !== home);
    return scores.on(home) >= 0 && this.#freeSeats(others) < this.#left ? scores : undefined;
  }

  /** Dependents may object to a node only while better ones are free, so those are ceded to other instances in turn. */
  #ifHomeIsAmongBest({ instance, lead }: Applicant, home: Node): ScoreSheet | Reply {
    const ceded: Node[] = [];
    let acceptable: ScoreSheet | undefined;
    for (;;) {
      const { scores } = assess(this.#context, lead, this.#withinLimits(lead, ceded));
      const better = this.#context.board.candidates(scores).filter((node) => scores.on(node) > scores.on(home));
      ceded.push(...better);
      if (this.#freeSeats(ceded) >= this.#left) return 'moves';
      if (scores.on(home) >= 0) acceptable ??= scores;
      if (better.length === 0) return acceptable ?? (instance.kind === 'group' ? 'yields' : 'moves');
    }
  }

  seatAnywhere(applicant: Applicant): void {
    const { instance, lead } = applicant;
    if (this.#left <= 0) {
      for (const part of primitivesOf(instance)) this.#context.board.record(part, undefined, this.#withinLimits(part));
      return;
    }
    const fit = assess(this.#context, lead, this.#withinLimits(lead));
    this.#seat(applicant, chooseNode(this.#context, lead, fit), fit.scores);
  }

  #withinLimits(lead: PrimitiveInstance, ceded: readonly Node[] = []): ScoreSheet {
    const { state, ownScores } = this.#context;
    const isFull = state.nodes.map((node) => this.#left <= 0 || this.#takenOn(node) >= this.#collective.nodeMax);
    for (const { index } of ceded) isFull[index] = true;
    const scores = ownScores(lead).banning({ type: 'limit' }, (node) => isFull[node.index] === true);
    if (this.#closed.length === 0) return scores;
    const reason: Cause = { type: 'negativeScore', resource: this.#collective.id };
    return scores.banning({ type: 'status', reason }, (node) => this.#closed.includes(node));
  }

  #freeSeats(nodes: readonly Node[]): number {
    return nodes.reduce((sum, node) => sum + this.#collective.nodeMax - this.#takenOn(node), 0);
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
