/**
 * This node's current view: its members, its message order, whether it is active, and what the application has seen of
 * it.
 *
 * Invariant: a view becomes active only after all its members have installed it. Until then nothing is ordered in it
 * and no member is quorate.
 */
import type { NodeId, QuorumMemory, QuorumReport } from '@systole/kernel';
import type { EngineContext } from '../context/engine-context.ts';
import type { FlapDamping } from './flap-damping.ts';
import type { Departures } from './departures.ts';
import type { InstallationFrame } from '../wire/frames.ts';
import { ViewOrder } from '../order/order.ts';
import { SubmissionQueue } from '../order/submission-queue.ts';
import type { Outbox } from '../transport/outbox.ts';
import { Sequencer } from '../order/sequencer.ts';
import type { QuorumTracker } from '../quorum/quorum-tracker.ts';
import type { Departure } from '../context/contract.ts';
import type { Member, View } from '../view/view.ts';
import { noView, tagOf } from '../view/view-tag.ts';

/** Callbacks through which the rest of the membership code observes view changes. */
export interface ViewHooks {
  /** A member's departure was delivered in the view's order. */
  readonly departed: (node: NodeId, incarnation: number) => void;
  /** A view has been installed. Called before the application is notified. */
  readonly installed: (view: View) => void;
}

export class CurrentView {
  readonly #context: EngineContext;
  readonly #outbox: Outbox;
  readonly #quorum: QuorumTracker;
  readonly #damping: FlapDamping;
  readonly #departures: Departures;
  readonly #hooks: ViewHooks;
  view: View;
  active = false;
  /** The last view reported to the application. */
  #shown: View | undefined;
  order: ViewOrder;
  sequencer: Sequencer | undefined;
  #reports: readonly QuorumReport[] = [];

  /** Starts in a singleton view with the given number. */
  constructor(
    context: EngineContext,
    outbox: Outbox,
    quorum: QuorumTracker,
    damping: FlapDamping,
    departures: Departures,
    number: number,
    hooks: ViewHooks,
  ) {
    this.#context = context;
    this.#outbox = outbox;
    this.#quorum = quorum;
    this.#damping = damping;
    this.#departures = departures;
    this.#hooks = hooks;
    const me = { node: context.self, incarnation: context.incarnation };
    this.view = {
      tag: tagOf(number, context.self, context.incarnation, [me]),
      members: [{ ...me, previous: noView, lineage: quorum.memory.lineage }],
      protocol: context.configuration.protocol.max,
    };
    this.order = this.#newOrder();
  }

  get isVisible(): boolean {
    return this.#shown !== undefined;
  }

  get frozen(): boolean {
    return this.order.frozen;
  }

  rankOf(node: NodeId): number {
    return this.view.members.findIndex((member) => member.node === node);
  }

  isMember(node: NodeId): boolean {
    return this.rankOf(node) >= 0;
  }

  #newOrder(): ViewOrder {
    const sequencer = (this.view.members[0] as Member).node;
    const submissions = new SubmissionQueue(this.#context, this.#outbox, this.view.tag, sequencer);
    return new ViewOrder(this.#context, this.#outbox, this.view, submissions, {
      departed: (rank) => {
        const { node, incarnation } = this.view.members[rank] as Member;
        this.#departures.ordered.set(node, incarnation);
        this.#hooks.departed(node, incarnation);
      },
      baseChangeReceived: (body, sequence) => {
        const { order } = this;
        const memory = this.#context.policy.changeReceived(body, this.#quorum.memory, this.view);
        this.#quorum.change(memory, () => order.persisted(sequence, true));
      },
      baseChangeChosen: (body) => {
        this.#quorum.rebase(this.#context.policy.changeDelivered(body, this.#quorum.memory, this.view));
      },
    });
  }

  /**
   * Ends the old view at `cut` together with `survivors`, then installs and reports the new view, which starts
   * inactive.
   */
  install(frame: InstallationFrame, cut: number, survivors: readonly NodeId[]): void {
    const { order: oldOrder, view: old } = this;
    if (!this.active && cut > 0) this.#activateLate(); // the activation was lost, but ordered entries imply that it happened
    if (this.isVisible)
      oldOrder.end(
        cut,
        survivors.toSorted((a, b) => a - b),
      );

    const members = frame.members.map((identity, index): Member => ({
      ...identity,
      previous: frame.groups.find((group) => group.members.includes(identity.node))?.view ?? noView,
      lineage: frame.memories[index]?.lineage ?? 0,
    }));
    const departed = this.#departures.between(old, members, frame.left);
    this.view = { tag: frame.attempt, members, protocol: frame.protocol };
    this.#reports = frame.members.map(({ node }, index) => ({ node, memory: frame.memories[index] as QuorumMemory }));
    this.active = false;
    this.sequencer = undefined;
    this.order = this.#newOrder();
    this.#hooks.installed(this.view);
    this.#quorum.installed();
    this.#outbox.setMembers(members.map(({ node }) => node));
    this.#context.counters.viewsInstalled += 1;
    this.show(departed);
  }

  /** Reports the view to the application. */
  show(departed: readonly Departure[]): void {
    const before = this.#shown;
    const isKnown = ({ node, incarnation }: Member): boolean =>
      before?.members.some((member) => member.node === node && member.incarnation === incarnation) === true;
    const joined = this.view.members.filter((member) => !isKnown(member)).map(({ node }) => node);
    this.#shown = this.view;
    this.#context.emit({ type: 'view', view: this.view, previous: before?.tag ?? noView, joined, departed });
  }

  /** Activates the view, once all members have installed it. */
  activate(): void {
    this.#begin();
    const reports =
      this.#reports.length > 0 ? this.#reports : [{ node: this.#context.self, memory: this.#quorum.memory }];
    this.#quorum.activated(this.view, reports);
  }

  #activateLate(): void {
    this.#begin();
    this.order.frozen = true;
  }

  #begin(): void {
    this.active = true;
    this.order.active = true;
    this.#damping.evictionsDone();
    if (this.order.isSequencer) {
      this.sequencer = new Sequencer(this.#context, this.#outbox, this.order, (nodes) =>
        this.#quorum.isDurableOn(nodes),
      );
    }
    this.#context.counters.viewsActivated += 1;
    this.#context.emit({ type: 'viewActive', view: this.view.tag });
  }
}
