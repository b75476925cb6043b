/** Runs the keepers of all services on one node: what the node publishes, and which actions it begins. */
import {
  type Cib,
  type Drift,
  type FactRequest,
  factUpdate,
  nodeFacts,
  statedFor,
  type VersionKind,
  versionKinds,
  type VersionReport,
  type VersionReports,
  versionsOf,
} from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { defined } from '@systole/kernel';
import type { ClusterState } from '@systole/pe';
import { stateOf } from '@systole/procedures/services';
import { rolloutsIn } from '../versions/rollouts.ts';
import { localInstance } from './local-instance.ts';
import {
  type ActionResult,
  changesMachine,
  type Demand,
  type Installed,
  type VersionAction,
  VersionKeeper,
} from './version-keeper.ts';

export interface View {
  /** It must say whether the cluster has quorum. */
  readonly cib: Cib;
  readonly present: Present;
  /** Monotonic, in milliseconds. */
  readonly now: number;
}

export interface Subject {
  readonly service: string;
  readonly kind: VersionKind;
}

export interface Work extends Subject {
  readonly action: VersionAction;
  /** The other services of the same release. Its command runs once for all of them. */
  readonly partners?: readonly Work[];
  /** Another service of the same release has installed it already. */
  readonly isRedundant?: true;
  /** For a test: the other services of the same release whose instances on this node have passed it. */
  readonly passed?: readonly string[];
}

const withPartners = (work: Work): readonly Work[] => [work, ...(work.partners ?? [])];

/** A command of a release begins when every service that needs it is ready for it. */
function joined(ready: readonly Work[], intents: ReadonlyMap<string, string | undefined>): readonly Work[] {
  const commands = ready.filter(({ kind, action }) => kind === 'release' && changesMachine(action));
  const groups = [...Map.groupBy(commands, ({ service }) => intents.get(service))].flatMap(
    ([intent, [first, ...partners]]) => {
      const isComplete =
        intents
          .values()
          .filter((one) => one === intent)
          .toArray().length ===
        1 + partners.length;
      return first !== undefined && isComplete ? { ...first, ...(partners.length > 0 && { partners }) } : [];
    },
  );
  return [...ready.filter((one) => !commands.includes(one)), ...groups];
}

/** A node that is a last resort would otherwise start the service with half of a version. */
function withInstallation(reports: VersionReports, work: Work | undefined): VersionReports {
  const isLastResort = Object.values(reports).some(({ state }) => state === 'overdue' || state === 'failed');
  if (work === undefined || !changesMachine(work.action) || !isLastResort) return reports;
  const report = reports[work.kind];
  return report === undefined ? reports : { ...reports, [work.kind]: { ...report, isInstalling: true } };
}

/** By `SERVICE KIND`. */
export type InstalledVersions = Readonly<Record<string, Installed>>;

export class NodeKeeper {
  readonly #self: string;
  readonly #keepers = new Map<string, VersionKeeper>();
  /** The action in progress, by service. */
  readonly #busy = new Map<string, Work>();
  readonly #drift = new Map<string, { readonly version: string; readonly drift: Drift }>();

  constructor(self: string, installed: InstalledVersions) {
    this.#self = self;
    for (const [key, one] of Object.entries(installed))
      this.#keepers.set(key, new VersionKeeper(key.endsWith(' files') ? 'files' : 'release', one));
  }

  get installed(): InstalledVersions {
    const all = [...this.#keepers].map(([key, { installed }]) => [key, installed] as const);
    return Object.fromEntries(all.filter(([, installed]) => Object.keys(installed).length > 0));
  }

  /** Whether this node has ever had to do with a version. */
  get isInUse(): boolean {
    return this.#keepers.size > 0;
  }

  /** The versions whose archives must be kept. Those of a removed service are not among them. */
  needed(cib: Cib): ReadonlySet<string> {
    const isNeeded = ([key, { installed }]: readonly [string, VersionKeeper]): boolean =>
      installed.trial !== undefined || versionsOf(cib.configuration).has(key.split(' ')[0] ?? '');
    return new Set([
      ...[...this.#keepers].filter(isNeeded).flatMap(([, { needed }]) => needed),
      ...[...versionsOf(cib.configuration).values()].flatMap((versions) => Object.values(versions)),
      ...rolloutsIn(cib).map(({ version }) => version),
    ]);
  }

  /** The actions in `work` have begun. Each waits until the CIB has the report that announces it. */
  decide(view: View): { update?: FactRequest; work: readonly Work[]; isSettled: boolean } {
    const { cib } = view;
    const services = new Set([
      ...versionsOf(cib.configuration).keys(),
      ...rolloutsIn(cib).map(({ service }) => service),
      ...this.#keepers.keys().map((key) => key.split(' ')[0] ?? ''),
    ]);
    const demandOf = this.#demands(view);
    const decisions = [...services].map((service) => ({
      service,
      kinds: versionKinds.map((kind) => ({
        kind,
        ...this.#keeper({ service, kind }).decide(demandOf({ service, kind })),
      })),
    }));
    // Until the node has joined, the CIB does not show what it is running.
    const hasJoined = cib.status.nodes.some(({ id, name = id, join }) => name === this.#self && join === 'member');
    const ready = decisions.flatMap(({ service, kinds }): Work | readonly Work[] => {
      const { kind, action } = kinds.find((one) => one.action !== undefined) ?? {};
      return kind && action && hasJoined && !this.#busy.has(service) ? { service, kind, action } : [];
    });
    const intents = new Map(
      decisions.map(({ service, kinds }) => [service, kinds.find(({ kind }) => kind === 'release')?.intent]),
    );
    const due = joined(ready, intents);
    const current = new Map([...this.#busy, ...due.flatMap(withPartners).map((one) => [one.service, one] as const)]);
    const reports = decisions.map(({ service, kinds }): readonly [string, VersionReports] => {
      const own = kinds.flatMap(({ kind, report }) =>
        report ? [[kind, this.#withDrift({ service, kind }, report, demandOf)] as const] : [],
      );
      return [service, withInstallation(Object.fromEntries(own), current.get(service))];
    });
    const update = factUpdate(cib, this.#self, statedFor(nodeFacts.versions, reports));
    const isAnnounced = ({ service }: Work): boolean => update?.values[nodeFacts.versions.name + service] === undefined;
    const passed = ({ version }: VersionAction): readonly string[] =>
      reports.flatMap(([service, { release }]) => {
        const hasPassed = release?.version === version && release.state === 'ready';
        return hasPassed && demandOf({ service, kind: 'release' }).instance.isServing() ? service : [];
      });
    const work = due
      .filter((one) => withPartners(one).every(isAnnounced))
      .map((one): Work => ({
        ...one,
        ...(this.#isRedundant(one) && { isRedundant: true }),
        ...(one.action.type === 'test' && { passed: passed(one.action) }),
      }));
    for (const one of work.flatMap(withPartners)) {
      this.#busy.set(one.service, one);
      this.#keeper(one).begin(one.action, demandOf(one));
    }
    const isSettled = update === undefined && decisions.every(({ kinds }) => kinds.every((one) => one.isSettled));
    return { ...defined({ update }), work, isSettled };
  }

  finish(work: Work, result: ActionResult, view: View): void {
    for (const one of withPartners(work)) {
      this.#busy.delete(one.service);
      this.#keeper(one).finish(one.action, result, this.#demands(view)(one));
    }
  }

  /** The files that no action is changing, with their version. `ending` is an action that has ended, but not finished. */
  filesAtRest(
    { configuration }: Cib,
    ending?: Work,
  ): readonly (Installed & { readonly service: string; readonly version: string })[] {
    const idle = ending === undefined ? [] : withPartners(ending).map(({ service }) => service);
    return [...versionsOf(configuration)].flatMap(([service, { files }]) => {
      const { installed } = this.#keeper({ service, kind: 'files' });
      const { version, pending } = installed;
      const isAtRest =
        files !== undefined && pending === undefined && (!this.#busy.has(service) || idle.includes(service));
      return isAtRest && version !== undefined ? { ...installed, service, version } : [];
    });
  }

  noteDrift(service: string, version: string, drift: Drift): void {
    this.#drift.set(service, { version, drift });
  }

  forgetSaved(service: string): void {
    this.#keeper({ service, kind: 'files' }).forgetSaved();
  }

  #isRedundant({ kind, action }: Work): boolean {
    if (kind !== 'release' || action.type !== 'install' || action.isTrial) return false;
    return this.#keepers
      .values()
      .some(({ installed: { version, pending } }) => version === action.version && pending === undefined);
  }

  /** A file may also be missing because it is being edited, so that alone takes no clients away. */
  #withDrift(subject: Subject, report: VersionReport, demandOf: (subject: Subject) => Demand): VersionReport {
    const { version, drift } = this.#drift.get(subject.service) ?? {};
    if (subject.kind !== 'files' || version === undefined || drift === undefined || version !== report.version)
      return report;
    const found = { ...report, ...drift };
    if (report.state !== 'ready' && report.state !== 'untested') return found;
    if (drift.loss !== undefined) return { ...found, state: 'failed', problem: { version, text: drift.loss } };
    const { rollout, instance } = demandOf(subject);
    return drift.isIncomplete && rollout === undefined && !instance.hasClients()
      ? { ...found, state: 'overdue' }
      : found;
  }

  #keeper({ service, kind }: Subject): VersionKeeper {
    return this.#keepers.getOrInsertComputed(`${service} ${kind}`, () => new VersionKeeper(kind));
  }

  #demands({ cib, present, now }: View): (subject: Subject) => Demand {
    let state: ClusterState | undefined;
    const [self, rollouts] = [this.#self, rolloutsIn(cib)];
    const instances = new Map<string, Demand['instance']>();
    return ({ service, kind }) => ({
      self,
      now,
      hasQuorum: cib.header.hasQuorum === true,
      current: versionsOf(cib.configuration).get(service)?.[kind],
      rollout: rollouts.find((one) => one.service === service && one.kind === kind),
      instance: instances.getOrInsertComputed(service, () =>
        localInstance(cib, () => (state ??= stateOf(cib, present)), self, service),
      ),
    });
  }
}
