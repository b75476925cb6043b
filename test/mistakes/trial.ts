/** Applies mistakes to three real daemons, one at a time, and checks what each of them did to the cluster. */
import type { Cib, Configuration } from '@systole/cib';
import { type Mistake, mistakeIn } from '../../packages/simulator/src/plan/mistakes.ts';
import { withStatement } from '../../packages/simulator/src/plan/statement.ts';
import { Lab, type LogLine } from '../lab/cluster.ts';
import { type Outcome, type Route, routes } from './routes.ts';
import { bystanders, configuration, directory, running, statements } from './workload.ts';

export const harms = [
  'node fenced',
  'unrelated service stopped',
  'value silently ignored',
  'refused but changed',
] as const;

export interface Result extends Outcome {
  readonly index: number;
  readonly route: string;
  readonly mistake: Mistake;
  readonly harms: readonly (typeof harms)[number][];
}

export interface TrialOptions {
  readonly profile: 'lan' | 'wan';
  /** The directory of the programs under test. */
  readonly programs?: string;
  readonly onLog?: (line: LogLine) => void;
}

const nodes = ['n1', 'n2', 'n3'];
const SETTLE_TIMEOUT_MS = 180_000;

export class Trial implements AsyncDisposable {
  readonly #lab: Lab;
  #correct: Configuration | undefined;
  /** Mistakes by route, to use all routes evenly. */
  readonly #uses = new Map<Route, number>();

  private constructor(lab: Lab) {
    this.#lab = lab;
  }

  static async open({ profile, ...options }: TrialOptions): Promise<Trial> {
    const prepare = `mkdir -p ${directory}/target ${directory}/mount && `;
    const trial = new Trial(
      await Lab.open({ nodes, prepare, timing: { profile }, agents: ['/usr/lib/ocf'], ...options }),
    );
    try {
      await trial.#setUp();
    } catch (error) {
      await trial[Symbol.asyncDispose]();
      throw error;
    }
    return trial;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#lab.close();
  }

  async #setUp(): Promise<void> {
    const lab = this.#lab;
    await Promise.all(nodes.map((node) => lab.startDaemon(node)));
    await lab.settled(nodes, SETTLE_TIMEOUT_MS);
    await lab.systole(
      'n1',
      'configure',
      'load',
      'update',
      await lab.file('base.crm', configuration(lab.power.socketPath)),
    );
    this.#correct = running.reduce(withStatement, (await this.#cib('n1')).configuration);
    await this.#restore();
    // The check for stops reads the same fields.
    if (!lab.log.some(({ operation, resource }) => operation === 'start' && resource === bystanders[0]))
      throw new Error('the log does not show the operations of the bystanders');
  }

  async #cib(node: string): Promise<Cib> {
    return (await this.#lab.ask<{ readonly cib: Cib }>(node, 'GET', '/v1/cib')).cib;
  }

  /** Puts the correct configuration back, as the operator would, and waits until everything runs. */
  async #restore(): Promise<void> {
    const lab = this.#lab;
    await lab.ask('n1', 'POST', '/v1/cib/replace?prune=true', { configuration: this.#correct });
    await lab.settled(nodes, SETTLE_TIMEOUT_MS);
    await lab.ask('n1', 'POST', '/v1/clean-up', {});
    const { resources } = await lab.settled(nodes, SETTLE_TIMEOUT_MS);
    const stopped = resources.filter(({ role }) => role !== 'Started').map(({ id }) => id);
    if (stopped.length > 0) throw new Error(`not running with the correct configuration: ${stopped.join(', ')}`);
  }

  async apply(seed: number, index: number): Promise<Result> {
    const lab = this.#lab;
    const mistake = mistakeIn(statements, seed, index);
    const node = nodes[index % nodes.length] ?? '';
    const cib = await this.#cib(node);
    const usable = routes.filter(({ canSubmit }) => canSubmit?.(mistake, cib) ?? true);
    const route = usable.reduce((least, one) =>
      (this.#uses.get(one) ?? 0) < (this.#uses.get(least) ?? 0) ? one : least,
    );
    this.#uses.set(route, (this.#uses.get(route) ?? 0) + 1);
    lab.log.length = 0;

    const outcome = await route.submit({ lab, node, cib, mistake });
    const after = await this.#cib(node);
    const hasChanged = after.version.epoch !== cib.version.epoch;
    if (hasChanged) {
      await lab.settled([node, ...nodes], SETTLE_TIMEOUT_MS);
      await this.#restore();
    }

    const stored = JSON.stringify(after.configuration);
    const isStored = mistake.at === undefined || stored.includes(JSON.stringify(mistake.at.setting.value));
    const found = {
      'node fenced': lab.log.some(({ event }) => event === 'fencing.requested'),
      'unrelated service stopped': lab.log.some(isStopOfBystander),
      'value silently ignored': outcome.isAccepted && outcome.message === '' && (mistake.mustBeReported || !isStored),
      'refused but changed': !outcome.isAccepted && hasChanged,
    };
    return { ...outcome, index, route: route.name, mistake, harms: harms.filter((harm) => found[harm]) };
  }
}

const isStopOfBystander = ({ operation, resource }: LogLine): boolean =>
  operation === 'stop' && bystanders.includes(String(resource).replace(/:\d+$/, ''));

export const describeResult = ({ index, route, mistake, isAccepted, harms: found }: Result): string =>
  [
    `mistake ${index} by ${route} (${mistake.kind}) ${mistake.text}: ${isAccepted ? 'accepted' : 'refused'}`,
    ...found,
  ].join('; ');
