/**
 * The real implementation of the takeover's `Port`. It acts through the daemons of all nodes, the Systole CIB and the
 * local Pacemaker tools.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { SavedCluster, TakeoverFacts } from '@systole/api';
import { type Cib, diff, emptyConfiguration } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { ignoreRequestError } from '../../shell/failure.ts';
import { onInterrupt } from '../../shell/interrupt.ts';
import { waitUntilIdle } from '../../shell/wait.ts';
import { type Adoption, adoptionOf, withMaintenance, withoutAttributes } from '@systole/takeover/adoption';
import type { Port } from '@systole/takeover/drive';
import type { Phase, Step, World } from '@systole/takeover/steps';
import { type AdoptionReport, adoptServices } from '../cib/adopt.ts';
import { configurationAfter, readXml } from '../cib/import.ts';
import { withCorosyncGrace } from './grace.ts';
import { freezeOld, hasController, inspectOldCluster, restoreOld } from './old-cluster.ts';

/** Timeout for the cluster to become idle while it releases the resources. */
const RELEASE_MS = 30_000;

/** File with the runtime state at the time of a rollback, stored next to the saved CIB. */
const givenBack = 'given-back.json';

interface GivenBack {
  readonly run: string;
  readonly attributes: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly tickets: Adoption['tickets'];
}

export class LivePort implements Port {
  readonly #context: Context;
  #isInterrupted = false;
  #hasAdopted = false;
  #isRestored = false;
  #hasChangedCorosync = false;
  /** The result of probing the resources after adoption. */
  report: AdoptionReport | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /** While `run` is in progress, Ctrl-C makes the next step fail, which rolls back the steps already taken. */
  async guard<Value>(run: () => Promise<Value>): Promise<Value> {
    const stop = onInterrupt(() => (this.#isInterrupted = true));
    try {
      return await run();
    } finally {
      stop();
    }
  }

  async poll(orders: Extract<Step, { type: 'orders' }>['orders']): Promise<World> {
    if (this.#isInterrupted) {
      this.#isInterrupted = false;
      throw new SystoleError('timedOut', 'interrupted');
    }
    const { client } = this.#context;
    const [gathered, status, cib] = [await client.takeOver({ orders }), await client.status(), await client.cib()];
    const machines = new Map<string, TakeoverFacts | undefined>(status.nodes.map(({ name }) => [name, undefined]));
    for (const { node, takeover } of gathered.parts) machines.set(node, takeover);
    const running = [...machines].filter(([, facts]) => facts?.units.pacemaker === 'running').map(([name]) => name);
    const old = running.includes(status.node) ? await inspectOldCluster(running).catch(ignoreRequestError) : undefined;
    // After a start or stop command, Corosync may be unresponsive even though its unit is active.
    this.#hasChangedCorosync ||= orders.some(({ act }) => act.type === 'unit' && act.unit === 'corosync');
    const isStopped = [...machines.values()].every((facts) => (facts?.units.pacemaker ?? 'stopped') === 'stopped');
    const mayAsk = isStopped && !this.#hasChangedCorosync && machines.get(status.node)?.units.corosync === 'running';
    return {
      machines,
      hasStrayController: mayAsk && (await hasController()),
      isAdopted: this.#hasAdopted || cib.configuration.resources.length > 0,
      ...(old === undefined ? {} : { old: { ...old, isRestored: this.#isRestored || !old.isInMaintenance } }),
    };
  }

  freeze(isOn: boolean): Promise<void> {
    return freezeOld(isOn);
  }

  async adopt(): Promise<void> {
    const saved = await this.#savedCib();
    const after = await configurationAfter(
      this.#context,
      {
        ...saved,
        configuration: withCorosyncGrace(saved.configuration),
      },
      { isAdopted: true, mayPrune: true },
    );
    if (after === undefined) throw new SystoleError('refused', 'resources on remote nodes have not been stopped');
    this.report = await adoptServices(this.#context, 'takeover switch', saved, after);
    this.#hasAdopted = true;
  }

  /**
   * Saves the current runtime state, which is newer than Pacemaker's, and then removes all resources from this cluster.
   */
  async release(): Promise<void> {
    const context = this.#context;
    const { run, file } = await this.saved();
    await this.#change('takeover back: maintenance', (live) => ({
      ...live,
      configuration: withMaintenance(live.configuration, true),
    }));
    await waitUntilIdle(context, RELEASE_MS);
    const { attributes, tickets } = adoptionOf(await liveCib(context));
    const given: GivenBack = { run, attributes: Object.fromEntries(attributes), tickets };
    writeFileSync(join(dirname(file), givenBack), JSON.stringify(given), { mode: 0o600 });
    await this.#change('takeover back', (live) => ({
      ...live,
      configuration: withMaintenance({ ...emptyConfiguration, nodes: live.configuration.nodes }, true),
      status: { ...live.status, tickets: [] },
    }));
    // Maintenance mode keeps the removed resources from being stopped as orphans. Clearing their history keeps it that
    // way afterwards.
    await context.client.cleanUp({ isWhole: true, isGivenAway: true });
    for (const [node, values] of attributes) {
      const nothing = Object.fromEntries(Object.keys(values).map((name) => [name, null]));
      await context.client.setAttributes({ node, values: nothing });
    }
    await waitUntilIdle(context, RELEASE_MS);
    this.#hasAdopted = false;
  }

  async restore(): Promise<void> {
    const { run, file, wasInMaintenance } = await this.saved();
    const path = join(dirname(file), givenBack);
    const given = existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as GivenBack) : undefined;
    // If the file is missing or from an earlier attempt, Systole never managed the services, so use Pacemaker's saved
    // state.
    await restoreOld(
      given?.run === run
        ? { attributes: new Map(Object.entries(given.attributes)), tickets: given.tickets }
        : adoptionOf(await this.#savedCib()),
    );
    if (!wasInMaintenance) await freezeOld(false);
    this.#isRestored = true;
  }

  /** Returns this node's saved copy of the Pacemaker cluster. @throws SystoleError `notFound` */
  async saved(): Promise<SavedCluster> {
    const { client } = this.#context;
    const [{ parts }, { node }] = [await client.takeOver({ orders: [] }), await client.status()];
    const saved = parts.find((part) => part.node === node)?.takeover?.saved;
    if (saved === undefined)
      throw new SystoleError('notFound', `${node} has no saved Pacemaker state; run this command on another node`);
    return saved;
  }

  /**
   * Returns the saved CIB without the attributes of nodes that have rebooted since. A stale promotion score could
   * promote a database that has lost its data.
   */
  async #savedCib(): Promise<Cib> {
    const [{ file }, { parts }] = [await this.saved(), await this.#context.client.takeOver({ orders: [] })];
    const rebooted = parts.filter(({ takeover }) => takeover?.hasRebooted === true).map(({ node }) => node);
    return withoutAttributes(readXml(this.#context, file, readFileSync(file, 'utf8')), rebooted);
  }

  async #change(command: string, edit: (live: Cib) => Cib): Promise<void> {
    const live = await this.#context.client.cib();
    const change = diff(live, edit(live));
    if (change.edits.length > 0) await this.#context.client.change(change, { command });
  }

  now(): number {
    return performance.now();
  }

  async sleep(ms: number): Promise<void> {
    await sleep(ms);
  }

  reportProgress(_phase: Phase, text: string): void {
    this.#context.remark(text);
  }
}
