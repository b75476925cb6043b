/** The `Port` for `--dry-run`: simulates a switch or rollback and records the equivalent command for each action. */
import type { PacemakerAct, TakeoverFacts } from '@systole/api';
import type { Port } from './drive.ts';
import type { Attempt, Step, World } from './steps.ts';

export interface RehearsedAct {
  readonly node: string;
  readonly command: string;
}

const kept = '/var/lib/systole/takeover/cib.xml';

export class Rehearsal implements Port {
  readonly acts: RehearsedAct[] = [];
  readonly #self: string;
  #world: World;
  #time = 0;

  /**
   * @param world The current state.
   * @param self The node on which the command runs.
   */
  constructor(world: World, self: string) {
    this.#world = world;
    this.#self = self;
  }

  poll(orders: Extract<Step, { type: 'orders' }>['orders']): Promise<World> {
    const machines = new Map(this.#world.machines);
    for (const { node, act } of orders) {
      const facts = machines.get(node);
      if (facts === undefined) continue;
      this.acts.push({ node, command: commandOf(act) });
      machines.set(node, afterAct(facts, act));
    }
    const runs = machines.get(this.#self)?.units.pacemaker === 'running';
    const { old, ...others } = this.#world;
    const answers = old ?? { isInMaintenance: true };
    this.#world = { ...others, machines, ...(runs ? { old: answers } : {}) };
    return Promise.resolve(this.#world);
  }

  #record(command: string, edit: Partial<World>): Promise<void> {
    this.acts.push({ node: this.#self, command });
    this.#world = { ...this.#world, ...edit };
    return Promise.resolve();
  }

  freeze(isOn: boolean): Promise<void> {
    const command = `crm_attribute --type crm_config --name maintenance-mode --update ${isOn}`;
    return this.#record(command, { old: { isInMaintenance: isOn } });
  }

  adopt(): Promise<void> {
    return this.#record(`systole cib import --adopt ${kept}`, { isAdopted: true });
  }

  release(): Promise<void> {
    return this.#record('systole maintenance on; systole configure erase', { isAdopted: false });
  }

  restore(): Promise<void> {
    const command =
      'crm_attribute --node NODE --name NAME --update VALUE --lifetime reboot (for each saved attribute); crm_attribute --name maintenance-mode --update false';
    return this.#record(command, { old: { isInMaintenance: false, isRestored: true } });
  }

  now(): number {
    return this.#time;
  }

  sleep(ms: number): Promise<void> {
    this.#time += ms;
    // Assume that Pacemaker's pending operations have finished by now.
    const { old } = this.#world;
    if (old !== undefined) this.#world = { ...this.#world, old: { isInMaintenance: old.isInMaintenance } };
    return Promise.resolve();
  }

  reportProgress(): void {
    // A dry run prints only the recorded commands.
  }
}

/** Returns a node's state after an action has completed. */
function afterAct(facts: TakeoverFacts, act: PacemakerAct): TakeoverFacts {
  switch (act.type) {
    case 'save': {
      const { run, wasInMaintenance }: Attempt = act;
      return { ...facts, saved: { run, wasInMaintenance, at: 0, enabled: [], file: kept } };
    }
    case 'unit':
      return { ...facts, units: { ...facts.units, [act.unit]: act.to } };
    case 'boot':
      return { ...facts, boot: act.manager };
    case 'close': {
      const { saved: _saved, ...others } = facts;
      return others;
    }
    case 'forget':
      return { ...facts, isOpen: false };
  }
}

function commandOf(act: PacemakerAct): string {
  switch (act.type) {
    case 'save':
      return `cibadmin --query >${kept}; systemctl enable systoled; systemctl edit pacemaker (disable restarts, and stop sbd with it)`;
    case 'unit':
      return `systemctl ${act.to === 'running' ? 'start' : 'stop'} ${act.unit}`;
    case 'boot':
      return act.manager === 'systole'
        ? 'systemctl disable pacemaker corosync corosync-qdevice sbd dlm; systemctl enable systoled'
        : 'systemctl enable pacemaker corosync (if they were enabled before)';
    case 'close':
      return 'rm /var/lib/systole/takeover/saved.json';
    case 'forget':
      return 'rm -r /var/lib/systole/takeover';
  }
}
