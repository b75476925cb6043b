/** The part of L3 about grace periods: which actions a DC must not delay while it waits for lost nodes. */
import { type Cib, INFINITY, type NodeState, type ResourceHistory } from '@systole/cib';
import { asIfPresent, type CrmEffect, mayRun, withConstraints } from '@systole/crm';
import { instant } from '@systole/kernel';
import type { Transition, TransitionAction } from '@systole/pe';

const activating: ReadonlySet<string> = new Set(['start', 'promote', 'migrate_to', 'migrate_from']);

/** A stop that is still pending this long after the last view change cannot have ended before it. */
const RESEND_MS = 1500;

/** The uncloned resources that have been started on members. With `withStopping`, a pending stop does not exclude one. */
function startedIn({ status }: Cib, withStopping: boolean): readonly string[] {
  const isStarted = ({ id, agent, operations }: ResourceHistory): boolean => {
    const last = operations.find((record) => record.id === `${id}_last_0`);
    const pending = operations.find((record) => record.status === -1);
    if (agent.provider !== 'sim' || id.includes('-p') || last?.operation !== 'start' || last.exitCode !== 0)
      return false;
    return pending === undefined || (withStopping && pending.operation === 'stop');
  };
  return status.nodes.filter(isMember).flatMap(({ history }) => history.filter(isStarted).map(({ id }) => id));
}

const isMember = ({ inCluster, isRemote }: NodeState): boolean => inCluster === 'true' && isRemote !== true;

/** What one daemon has seen of the current grace periods. */
export class GracePeriods {
  /** For each awaited node, the uncloned resources that have run on a remaining member since its loss. */
  readonly #ranHere = new Map<string, Set<string>>();
  readonly #attributes = new Map<string, NodeState['transientAttributes']>();
  readonly #remotes = new Set<string>();
  #hasQuorum = false;
  /** An awaited node is in the view, but has not joined. */
  #isWithAwaited = false;
  #viewAt = 0;

  get isRunning(): boolean {
    return this.#ranHere.size > 0;
  }

  see(effect: CrmEffect, now: number, ignoresQuorum: boolean): void {
    if (effect.type === 'cibChanged') {
      this.#follow(effect.after);
      // The CIB before a loss belongs to the previous view.
      const isLoss =
        effect.before.status.nodes.filter(isMember).length > effect.after.status.nodes.filter(isMember).length;
      if (!effect.isWhole && !isLoss) this.#record(effect.before, now - this.#viewAt >= RESEND_MS);
    }
    if (effect.type !== 'report') return;
    const { event, fields } = effect;
    if (event === 'grace.started') this.#ranHere.set(String(fields['node']), new Set());
    if (event === 'grace.ended') this.#ranHere.delete(String(fields['node']));
    if (event === 'quorum.lost' || event === 'quorum.held') this.#hasQuorum = event === 'quorum.held';
    if (event === 'node.lost' || event === 'dc.elected') this.#viewAt = now;
    if (event === 'dc.elected')
      this.#isWithAwaited = (fields['members'] as readonly string[]).some((name) => this.#ranHere.has(name));
    // In these cases, another partition may have started the resources.
    if (!this.#hasQuorum || this.#isWithAwaited || event === 'cib.takenOver' || (ignoresQuorum && this.#viewAt === now))
      for (const resources of this.#ranHere.values()) resources.clear();
  }

  #record(cib: Cib, withStopping: boolean): void {
    if (!this.isRunning || !this.#hasQuorum || this.#isWithAwaited) return;
    const started = startedIn(cib, withStopping);
    for (const resources of this.#ranHere.values()) for (const id of started) resources.add(id);
  }

  #follow({ status }: Cib): void {
    for (const { id, name = id, inCluster, expected, isRemote, transientAttributes } of status.nodes) {
      if (isRemote === true) this.#remotes.add(name);
      if (inCluster === 'true') this.#attributes.set(name, transientAttributes);
      if (inCluster === 'true' || expected !== 'member') this.#ranHere.delete(name);
    }
  }

  /** Records what runs on the members, and returns the CIB as it would be without the losses. */
  withoutLosses(cib: Cib): Cib {
    this.#record(cib, false);
    const members = cib.status.nodes.filter(isMember);
    const periods = [...this.#ranHere.keys()].map((node) => ({
      node,
      since: instant(0),
      until: instant(0),
      isRemote: this.#remotes.has(node),
      attributes: this.#attributes.get(node) ?? [],
    }));
    // A resource that is down must not wait for a node that it would prefer.
    const bans = [...this.#ranHere].flatMap(([node, resources]) =>
      [...resources]
        .filter((resource) => !this.#remotes.has(node) && !members.some((one) => mayRunOn(one, resource)))
        .map((resource) => ({
          kind: 'location' as const,
          id: `l3-${resource}-${node}`,
          resource,
          node,
          score: -INFINITY,
          rules: [],
        })),
    );
    return withConstraints(asIfPresent(cib, periods), bans);
  }

  /** Whether an action may start now. A stop or notification may be the first half of something that has to wait. */
  isDue(action: TransitionAction, { actions }: Transition): boolean {
    const isPreparation =
      action.kind === 'rsc' && ['stop', 'demote', 'notify', 'migrate_to'].includes(action.operation);
    return !(isPreparation ? actions : [action]).some((one) => this.#mustWait(one));
  }

  #mustWait({ kind, operation, resource = '', node, via, source, target }: TransitionAction): boolean {
    if ([node, via, source, target].some((name) => name !== undefined && this.#ranHere.has(name))) return true;
    if (kind !== 'rsc' || !activating.has(operation)) return false;
    return [...this.#ranHere].some(([name, resources]) => !this.#remotes.has(name) && !resources.has(resource));
  }
}

const mayRunOn = ({ history }: NodeState, resource: string): boolean =>
  history.some((entry) => entry.id === resource && mayRun(entry));
