/** Runs faults one after another on one cluster, so that each also meets what the earlier ones have left behind. */
import type { StatusReport } from '@systole/api';
import { sleep, until } from '../lab/command.ts';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import type { Fault, Scene } from './faults.ts';
import { judge, type Verdict } from './judge.ts';
import { Observer } from './observer.ts';
import type { Setup } from './setup.ts';

/** After this long, a service counts as waiting for an operator. It exceeds a check's confirmation plus a stop timeout. */
const recoveryMs = 180_000;
/** A fault has taken effect, and the service is back, when the client has had no failure for this long. */
const stableMs = 4000;
/** An outage must be reported after one check interval and its confirmation. This allows for a busy host. */
const reportedAfterMs = 60_000;

export interface Cell extends Verdict {
  readonly setup: string;
  readonly fault: string;
}

/** Yields one cell for each fault that applies. */
export async function* runFaults(setup: Setup, faults: readonly Fault[], debianPackage: string): AsyncGenerator<Cell> {
  await using cleanUp = new AsyncDisposableStack();
  await using cluster = await SystemdCluster.open(debianPackage);
  await setup.install(cluster, cleanUp);
  await cluster.form();
  await cluster.enableFencing();
  await cluster.configure('rsc_defaults resource-stickiness=100');
  await cluster.sh('n1', setup.configure);
  using observer = new Observer(cluster.lab, setup);
  const trial = new Trial(cluster, setup, observer);
  for (const fault of faults.filter(({ appliesTo }) => appliesTo?.(setup) !== false)) {
    await trial.prepare();
    yield { setup: setup.name, fault: fault.name, ...(await trial.run(fault)) };
  }
}

class Trial {
  readonly #cluster: SystemdCluster;
  readonly #setup: Setup;
  readonly #observer: Observer;
  #needsOperator = false;

  constructor(cluster: SystemdCluster, setup: Setup, observer: Observer) {
    this.#cluster = cluster;
    this.#setup = setup;
    this.#observer = observer;
  }

  /** After a failed cell, repairs the service as an operator would, so that the next cell is judged on its own. */
  async prepare(): Promise<void> {
    const { resource } = this.#setup;
    if (this.#needsOperator) {
      for (const { node, pid } of this.#observer.copies())
        await this.#cluster.trySh(node, `kill -CONT ${pid}; pkill -CONT -P ${pid}`);
      const steps = [
        'resource refresh',
        `resource stop ${resource}`,
        `resource cleanup ${resource}`,
        `resource start ${resource}`,
      ];
      await this.#cluster.trySh('n1', steps.map((step) => `timeout 100 systole --wait ${step} || :`).join('\n'));
    }
    if (!(await this.#recovers())) throw new Error(`the service does not work:\n${await this.#ask('status')}`);
  }

  async run(fault: Fault): Promise<Verdict> {
    const cluster = this.#cluster;
    const observer = this.#observer;
    const active = observer.copies()[0]?.node ?? '';
    const falseClaims: string[] = [];
    const conditions = new Set<() => Promise<void>>();
    const scene: Scene = {
      cluster,
      setup: this.#setup,
      observer,
      active,
      standby: cluster.nodes.find((node) => node !== active) ?? '',
      impose: async (nodes, condition) => {
        const onEach = (script: string): Promise<unknown> => Promise.all(nodes.map((node) => cluster.sh(node, script)));
        const end = async (): Promise<void> => void (conditions.delete(end) && (await onEach(condition.end)));
        await onEach(condition.begin);
        conditions.add(end);
        return end;
      },
      falseClaim: (text) => falseClaims.push(text),
    };
    const since = performance.now();
    const [firstRequest, firstSample] = [observer.requests.length - 1, observer.samples.length - 1];
    const outcome = fault.inject(scene).then(() => this.#recovers());
    await this.#watchClaims(outcome, since, scene);
    const hasRecovered = await outcome;
    const verdict = judge(fault, {
      requests: observer.requests.slice(firstRequest),
      samples: observer.samples.slice(firstSample),
      hasRecovered,
      lostWrites: hasRecovered ? await this.#lostWrites() : [],
      falseClaims,
    });
    for (const end of conditions) await end();
    this.#needsOperator = !hasRecovered || observer.copies().length > 1;
    return verdict;
  }

  /** Until `done`, checks that the cluster reports a long outage as critical. */
  async #watchClaims(done: Promise<unknown>, since: number, { falseClaim }: Scene): Promise<void> {
    const isDown = (): boolean => this.#observer.streakMs(false, since) > reportedAfterMs;
    while (await Promise.race([done.then(() => false), sleep(10_000).then(() => true)])) {
      if (isDown() && /^(?:OK|WARNING)/u.test(await this.#ask('status simple')) && isDown())
        falseClaim('the status reported no outage while clients failed');
    }
  }

  /** Whether the service works again, and both nodes are members. A second copy is left to the judge. */
  async #recovers(): Promise<boolean> {
    const since = performance.now();
    const works = (): boolean => this.#observer.streakMs(true, since) > stableMs;
    for (; performance.now() - since < recoveryMs; await sleep(1000)) {
      if (!works()) continue;
      const status = await this.#ask('--json status');
      if (isSettled(status) && works()) return true;
      await sleep(2000);
    }
    return false;
  }

  async #lostWrites(): Promise<readonly number[]> {
    const { readBack } = this.#setup;
    if (readBack === undefined) return [];
    const acknowledged = this.#observer.requests.filter(({ isOk }) => isOk).map(({ number }) => number);
    const read = async (): Promise<string | undefined> => {
      const { code, stdout } = await this.#cluster.trySh('client', readBack);
      return code === 0 ? stdout : undefined;
    };
    const stored = new Set((await until('the writes are read', read, recoveryMs, 2000)).split(/\s+/u).map(Number));
    return acknowledged.filter((number) => !stored.has(number));
  }

  async #ask(command: string): Promise<string> {
    const node =
      this.#observer.copies()[0]?.node ?? this.#cluster.nodes.find((one) => this.#cluster.lab.machine(one).isOn);
    return (await this.#cluster.trySh(node ?? 'n1', `systole ${command}`)).stdout;
  }
}

/** Only the cluster knows whether a node has rejoined it. */
function isSettled(status: string): boolean {
  if (!status.startsWith('{')) return false;
  const { nodes = [], transition } = JSON.parse(status) as Partial<StatusReport>;
  return transition?.state === 'idle' && nodes.every(({ state }) => state === 'online');
}
