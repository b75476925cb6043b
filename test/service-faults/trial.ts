/** Runs faults one after another on one cluster, so that each also meets what the earlier ones have left behind. */
import type { NodeStatus } from '../lab/cluster.ts';
import { sleep, until } from '../lab/command.ts';
import type { SystemdCluster } from '../lab/systemd-cluster.ts';
import type { Fault, Scene } from './faults.ts';
import { judge, type Verdict } from './judge.ts';
import { Observer } from './observer.ts';
import { openSetup } from './open-setup.ts';
import { serviceAddress, type Setup } from './setup.ts';
import { claimsRedundancy, deadlinesOf, falseRedundancy, type StatusAnswer } from './truth.ts';
import { holdsWithin } from './wait.ts';

/** After this long, a service counts as waiting for an operator. It exceeds a check's confirmation plus a stop timeout. */
const recoveryMs = 180_000;
/** On a busy host, a machine with its own kernel takes this much longer to boot and start its services. */
const slowBootMs = 120_000;
/** A fault has taken effect, and the service is back, when the client has had no failure for this long. */
const stableMs = 4000;
/** How long a standby's retries are watched. It is long enough to judge what the status claims meanwhile. */
const retriesMs = 80_000;
/** The pause between two status requests during a failure that must have been reported. */
const statusEveryMs = 5000;

export interface Cell extends Verdict {
  readonly setup: string;
  readonly fault: string;
  /** From the beginning of the fault until the standbys were last seen unready. */
  readonly degradedMs: number | undefined;
  readonly notes: readonly string[];
}

/** Yields one cell for each fault that applies. */
export async function* runFaults(setup: Setup, faults: readonly Fault[], debianPackage: string): AsyncGenerator<Cell> {
  await using stack = new AsyncDisposableStack();
  const cluster = await openSetup(setup, debianPackage, stack);
  using observer = new Observer(cluster.lab, setup);
  const trial = new Trial(cluster, setup, observer);
  await trial.awaitStart();
  for (const fault of faults.filter(({ appliesTo }) => appliesTo?.(setup) !== false)) {
    await trial.repair();
    yield { setup: setup.name, fault: fault.name, ...(await trial.run(fault)) };
  }
}

class Trial {
  readonly #cluster: SystemdCluster;
  readonly #setup: Setup;
  readonly #observer: Observer;
  readonly #lostEarlier = new Set<number>();
  #needsOperator = false;

  constructor(cluster: SystemdCluster, setup: Setup, observer: Observer) {
    this.#cluster = cluster;
    this.#setup = setup;
    this.#observer = observer;
  }

  /** After a failed cell, repairs the service as an operator would, so that the next cell is judged on its own. */
  async repair(): Promise<void> {
    if (!this.#needsOperator) return;
    const { resource, mainProcess } = this.#setup;
    for (const node of this.#cluster.nodes)
      for (const pid of this.#observer.processes(node, mainProcess))
        await this.#cluster.trySh(node, `kill -CONT ${pid}; pkill -CONT -P ${pid}`);
    const steps = [
      'resource refresh',
      `--force resource stop ${resource}`,
      `resource cleanup ${resource}`,
      `resource start ${resource}`,
    ];
    await this.#cluster.trySh(
      this.#cluster.memberFor(undefined),
      steps.map((step) => `timeout 100 systole --wait ${step} || :`).join('\n'),
    );
    await this.awaitStart();
  }

  async awaitStart(): Promise<void> {
    if (!(await this.#recovers()) || !(await this.#regainsRedundancy()))
      throw new Error(`the service does not work:\n${await this.#ask('status')}`);
    if (this.#setup.clients !== undefined)
      await until('the concurrent clients write', () => this.#observer.concurrentWrites.size > 0, this.#recoveryMs);
  }

  async run(fault: Fault): Promise<Omit<Cell, 'setup' | 'fault'>> {
    const cluster = this.#cluster;
    const observer = this.#observer;
    const active = observer.copies()[0]?.node ?? '';
    const standbys = cluster.members.filter((node) => node !== active);
    const falseClaims: string[] = [];
    const notes: string[] = [];
    const conditions = new Set<() => Promise<void>>();
    let isLossAccepted = false;
    const scene: Scene = {
      cluster,
      setup: this.#setup,
      observer,
      active,
      standby:
        standbys.find((node) => observer.processes(node, this.#setup.mainProcess).length === 0) ?? standbys[0] ?? '',
      impose: async (nodes, condition) => {
        const onEach = (script: string): Promise<unknown> => Promise.all(nodes.map((node) => cluster.sh(node, script)));
        const end = async (): Promise<void> => void (conditions.delete(end) && (await onEach(condition.end)));
        await onEach(condition.begin);
        conditions.add(end);
        return end;
      },
      falseClaim: (text) => falseClaims.push(text),
      acceptLoss: () => void (isLossAccepted = true),
      note: (text) => void notes.push(text),
      serviceWorks: () => this.#serviceWorks(),
      reportsLostRedundancy: async () => {
        if (!(await this.#reportsLostRedundancy())) falseClaims.push(falseRedundancy);
      },
    };
    const since = performance.now();
    const [firstRequest, firstSample] = [observer.requests.length - 1, observer.samples.length - 1];
    const firstProbe = observer.probes.length;
    const play = async (): Promise<boolean> => {
      await fault.inject(scene);
      const { nextFaultAfterMs } = fault;
      const isBack = await (nextFaultAfterMs === undefined
        ? this.#recovers(conditions.size > 0)
        : this.#serviceWorks());
      const hasCondition = conditions.size > 0;
      // A standby cannot be ready while a condition lasts on it.
      for (const end of conditions) await end();
      // The end of a condition may cause a failback, which belongs to this cell.
      if (nextFaultAfterMs === undefined)
        return isBack && (!hasCondition || (await this.#recovers())) && this.#regainsRedundancy();
      await sleep(nextFaultAfterMs);
      return isBack && holdsWithin(this.#recoveryMs, () => observer.streakMs(true, since) > 0);
    };
    const outcome = play();
    const answers = await this.#watchStatus(outcome, since);
    const hasRecovered = await outcome;
    const { lossMsMax, lostWritesMax = lossMsMax === undefined ? 0 : Infinity } =
      this.#setup.standby?.replication ?? {};
    const missing = observer.requests.at(-1)?.isOk === true ? await this.#lostWrites() : [];
    if (missing.length > 0) notes.push(`${missing.length} acknowledged writes are missing, from number ${missing[0]}`);
    const lostWrites = isLossAccepted ? [] : missing;
    const verdict = judge(
      { lostWritesMax, lossMsMax, overlapMsMax: this.#setup.standby?.overlapMsMax, ...fault },
      {
        probes: observer.probes.slice(firstProbe),
        requests: observer.requests.slice(firstRequest),
        samples: observer.samples.slice(firstSample),
        hasRecovered,
        lostWrites,
        lostAt: lostWrites.flatMap((number) => observer.concurrentWrites.get(number) ?? []),
        status: { answers, deadlines: deadlinesOf(this.#setup) },
        falseClaims,
      },
    );
    this.#needsOperator = !hasRecovered || observer.copies().length > 1;
    if (!hasRecovered) notes.push(`the status is:\n${await this.#ask('status')}`);
    if (Object.keys(verdict.violations).length > 0) await this.#logEvidence(since);
    const degradedUntil = observer.probes.slice(firstProbe).findLast(({ state }) => state === 'unready')?.at ?? since;
    const isMeasured = this.#setup.standby !== undefined && fault.nextFaultAfterMs === undefined && hasRecovered;
    return { ...verdict, degradedMs: isMeasured ? degradedUntil - since : undefined, notes };
  }

  /** Every script's output is appended to the file in `LAB_LOG`. */
  async #logEvidence(since: number): Promise<void> {
    const seconds = Math.ceil((performance.now() - since) / 1000) + 30;
    const script = `set +e; systole status full; journalctl -q --merge -o short-precise --since -${seconds}s
tail -n 100 ${this.#setup.logFiles ?? '/dev/null'}; ps -ef --forest`;
    for (const node of this.#cluster.nodes) await this.#cluster.trySh(node, script);
  }

  /** Until `done`, requests the status whenever a failure has outlasted its deadline. The judge checks the answers. */
  async #watchStatus(done: Promise<unknown>, since: number): Promise<readonly StatusAnswer[]> {
    const observer = this.#observer;
    const { outageMs, redundancyMs } = deadlinesOf(this.#setup);
    const isOverdue = (): boolean =>
      observer.streakMs(false, since) > outageMs ||
      performance.now() - Math.max(since, observer.redundantAt()) > redundancyMs;
    const answers: StatusAnswer[] = [];
    while (await Promise.race([done.then(() => false), sleep(1000).then(() => true)])) {
      const askedAt = performance.now();
      if (askedAt < (answers.at(-1)?.answeredAt ?? 0) + statusEveryMs || !isOverdue()) continue;
      const standbys = observer.standbys();
      const text = (await this.#ask('status simple')) + (await this.#ask('status'));
      answers.push({ askedAt, answeredAt: performance.now(), standbys, text });
    }
    return answers;
  }

  /** Whether the status stops claiming redundancy in time. */
  async #reportsLostRedundancy(): Promise<boolean> {
    const deadline = performance.now() + deadlinesOf(this.#setup).redundancyMs;
    // Only an answer that was requested after the deadline can be late.
    for (let isLate = false; claimsRedundancy(await this.#ask('status')); isLate = performance.now() > deadline) {
      if (isLate) return false;
      await sleep(2000);
    }
    return true;
  }

  #serviceWorks(): Promise<boolean> {
    const since = performance.now();
    return holdsWithin(this.#recoveryMs, () => this.#observer.streakMs(true, since) > stableMs);
  }

  /**
   * Whether the service works again, and all nodes are members. A second copy is left to the judge. While a condition
   * lasts, the cluster may keep retrying a standby, and then never becomes idle.
   */
  #recovers(hasCondition = false): Promise<boolean> {
    const since = performance.now();
    // Workers may keep serving after their main process has died, until a monitor notices it.
    const works = (): boolean =>
      this.#observer.streakMs(true, since) > stableMs && this.#observer.copies().some(({ pid }) => pid !== undefined);
    const mayBeBusy = (): boolean =>
      hasCondition && this.#setup.standby !== undefined && this.#observer.streakMs(true, since) > retriesMs;
    return holdsWithin(
      this.#recoveryMs,
      async () => works() && isSettled(await this.#cluster.lab.status(this.#queriedNode), mayBeBusy()) && works(),
    );
  }

  /** Whether the standbys are ready again, and the cluster knows it, because otherwise it would not use them. */
  async #regainsRedundancy(): Promise<boolean> {
    if (this.#setup.standby === undefined) return true;
    const since = performance.now();
    const isReady = (): boolean => this.#observer.redundantAt() > Math.max(since, performance.now() - stableMs);
    const isKnown = async (): Promise<boolean> => /^Survives/mu.test(await this.#ask('resilience'));
    return holdsWithin(this.#recoveryMs, async () => isReady() && (await isKnown()), 1000);
  }

  async #lostWrites(): Promise<readonly number[]> {
    const { readBack } = this.#setup;
    if (readBack === undefined) return [];
    const acknowledged = this.#observer.acknowledged();
    const read = async (): Promise<string | undefined> => {
      const { code, stdout } = await this.#cluster.trySh(
        'client',
        `host=${this.#setup.address ?? serviceAddress}\n${readBack}`,
      );
      return code === 0 ? stdout : undefined;
    };
    const stored = new Set(
      (await until('the writes are read', read, this.#recoveryMs, 2000)).split(/\s+/u).map(Number),
    );
    const lost = acknowledged.filter((number) => !stored.has(number) && !this.#lostEarlier.has(number));
    for (const number of lost) this.#lostEarlier.add(number);
    return lost;
  }

  get #recoveryMs(): number {
    return recoveryMs + (this.#cluster.hasOwnKernels ? slowBootMs : 0) + (this.#setup.startMs ?? 0);
  }

  get #queriedNode(): string {
    return this.#cluster.memberFor(this.#observer.copies()[0]?.node);
  }

  async #ask(command: string): Promise<string> {
    return (await this.#cluster.trySh(this.#queriedNode, `systole ${command}`)).stdout;
  }
}

/** Only the cluster knows whether a node has rejoined it. */
const isSettled = (status: NodeStatus | undefined, mayBeBusy: boolean): boolean =>
  status !== undefined &&
  (mayBeBusy || status.transition.state === 'idle') &&
  status.nodes.every(({ state }) => state === 'online');
