/** Keeps the host's lease guards, and the leases that this node publishes, in line with the services that run here. */
import { factRequest, fastFailoversOf, nodeFacts } from '@systole/cib';
import { type Controller, nodeState, transientAttributes } from '@systole/crm';
import type { GuardLeases, LeasesGuarded } from '../leases/contract.ts';
import { type LeaseFacts, leaseSteps, mustKeep, wantedGuards } from '../leases/lease-rules.ts';
import type { NodeContext } from './node-context.ts';

/** The id of the timer and of the attribute updates. */
export const leaseRouterId = 'node/leases';
/** The delay before an update that has had no effect is repeated. */
const repeatMs = 200;

export class LeaseRouter {
  readonly #crm: Controller;
  readonly #facts: () => LeaseFacts;
  readonly #context: NodeContext;
  #requested: GuardLeases | undefined;
  #hasInherited = false;
  #guarded = '';
  /** The value of the last update, until it may be repeated. */
  #sent: string | undefined;
  #isPublishing = false;

  constructor(crm: Controller, facts: () => LeaseFacts, context: NodeContext) {
    this.#crm = crm;
    this.#facts = facts;
    this.#context = context;
  }

  /** Called after each step of the node. Until it has joined, the guards of the daemon's previous run stay in place. */
  check(): void {
    if (this.#requested?.leases === '' && fastFailoversOf(this.#crm.cib.configuration).length === 0) return;
    if (!this.#crm.hasJoined) return;
    const facts = this.#facts();
    // A new lease without quorum would only kill its service. Inherited guards are replaced, because nothing watches them.
    if (this.#requested === undefined && !this.#hasInherited && !facts.hasQuorum) return;
    const wanted = wantedGuards(facts);
    if (this.#requested && this.#requested.leases !== wanted.leases && mustKeep(this.#requested, facts)) return;
    const shared = transientAttributes(nodeState(facts.cib, facts.self)).get(nodeFacts.leases.name) ?? '';
    // An update that is on its way may reach the other nodes at any time.
    const published = (this.#isPublishing && this.#sent) || shared;
    const { mayReplace, publishes } = leaseSteps({ wanted: wanted.leases, guarded: this.#guarded, published });
    if (mayReplace && JSON.stringify(wanted) !== JSON.stringify(this.#requested)) {
      if (wanted.leases !== this.#guarded) this.#guarded = '';
      this.#requested = wanted;
      this.#context.emit(wanted);
    }
    if (publishes !== shared && publishes !== this.#sent && !this.#isPublishing) this.#publish(facts.self, publishes);
  }

  inherited(): void {
    this.#hasInherited = true;
  }

  take({ leases }: LeasesGuarded): void {
    this.#guarded = leases === this.#requested?.leases ? leases : '';
  }

  answered(): void {
    this.#isPublishing = false;
    this.#context.startTimer(leaseRouterId, repeatMs, () => (this.#sent = undefined));
  }

  #publish(node: string, leases: string): void {
    this.#context.stopTimer(leaseRouterId);
    this.#isPublishing = true;
    this.#sent = leases;
    const request = factRequest(node, { [nodeFacts.leases.name]: leases || null });
    this.#context.enqueue({ for: 'crm', input: { type: 'request', requestId: leaseRouterId, request } });
  }
}
