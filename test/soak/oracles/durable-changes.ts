/** Clients change the configuration during the faults. An acknowledged change is never lost, and a refused one never applied. */
import { routes } from '@systole/api';
import type { Choices } from '../random.ts';
import type { Soak } from '../soak.ts';
import { within } from '../timeout.ts';
import { application } from '../workload.ts';

type Outcome = 'acknowledged' | 'refused' | 'unknown' | 'not sent';

interface Tag {
  readonly id: string;
  readonly members: readonly string[];
}

const PREFIX = 'change-';

/** Errors that promise that nothing was changed. */
const refusal = /"(?:noQuorum|unavailable|refused|conflict)"/u;
const unreachable = /^connect E| is off$/u;

/** Each change adds a tag with a unique id. */
export class ChangeWriters {
  readonly #soak: Soak;
  readonly #outcomes = new Map<string, Outcome>();

  constructor(soak: Soak) {
    this.#soak = soak;
  }

  /** Sends changes to one node until `end` is fulfilled. */
  async write(node: string, random: Choices, end: Promise<unknown>): Promise<void> {
    const { report } = this.#soak;
    for (let number = 0; !(await within(random.between(100, 2000), end)); number += 1) {
      const id = `${PREFIX}${report.round}-${node}-${number}`;
      const outcome = await this.#edit(node, 'insert', [{ id, members: application.slice(0, 1) }]).then(
        (): Outcome => 'acknowledged',
        ({ message }: Error): Outcome => {
          if (unreachable.test(message)) return 'not sent';
          report.log(`${node} CHANGE ${id}: ${message.trim()}`);
          return refusal.test(message) ? 'refused' : 'unknown';
        },
      );
      this.#outcomes.set(id, outcome);
      if (outcome !== 'not sent') report.count(outcome);
    }
  }

  /** Call when the cluster has converged. Removes the tags afterwards. */
  async check(): Promise<void> {
    const { cluster, report } = this.#soak;
    const { nodes } = cluster.topology;
    const configurations = await Promise.all(
      nodes.map(async (node) => {
        const reply = await cluster.lab.ask<{ cib: { configuration: { tags: Tag[] } } }>(
          node,
          'GET',
          routes.getCib.path,
        );
        return reply.cib.configuration;
      }),
    );
    if (new Set(configurations.map((each) => JSON.stringify(each))).size > 1)
      report.violation('durable-changes', 'the nodes have different configurations');
    const tags = configurations[0]?.tags.filter(({ id }) => id.startsWith(PREFIX)) ?? [];
    for (const [id, outcome] of this.#outcomes)
      if (outcome === 'acknowledged' && !tags.some((tag) => tag.id === id))
        report.violation('durable-changes', `${id} was acknowledged, but is lost`);
    for (const { id } of tags) {
      const outcome = this.#outcomes.get(id) ?? 'removed in an earlier round';
      if (outcome !== 'acknowledged' && outcome !== 'unknown')
        report.violation('durable-changes', `${id} is applied, but was ${outcome}`);
    }
    if (tags.length > 0) await this.#edit(nodes[0] ?? '', 'remove', tags);
    this.#outcomes.clear();
  }

  async #edit(node: string, type: 'insert' | 'remove', tags: readonly Tag[]): Promise<void> {
    const edits = tags.map((value) => ({ type, path: ['configuration', 'tags'], value }));
    const change = { base: { adminEpoch: 0, epoch: 0, updates: 0 }, edits };
    await this.#soak.cluster.lab.ask(node, 'POST', routes.changeConfiguration.path, { change });
  }
}
