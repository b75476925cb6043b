/**
 * The shell's commands that change the nodes and settings of a cluster, as the requests that they send to one daemon. They
 * follow `cli/src/commands/cluster/members.ts`. Each returns whether it succeeded, and can be repeated if not.
 */
import type { NetworkChange } from '@systole/api';
import { type Cib, clusterOption, diff } from '@systole/cib';
import { nodeState } from '@systole/crm';
import { nodeIdOf } from '@systole/kernel';
import type { NodeRequest } from '@systole/node';
import type { EventQueue } from '../determinism/event-queue.ts';
import { between } from '../determinism/random-choices.ts';
import type { FaultPlan } from '../plan/fault-plan.ts';
import type { WorldEvent } from '../reporting/world-event.ts';
import type { Daemons } from '../world/daemons/daemons.ts';
import { fileOf, sharedOf } from '../world/machines/configuration-file.ts';
import type { MachineControl } from '../world/machines/machine-control.ts';
import { hostOf } from '../world/network/network.ts';
import { withNodeAttribute } from './operator-commands.ts';
import { ask, type Procedure, sleep } from './procedure.ts';

export interface ShellParts {
  readonly plan: FaultPlan;
  readonly events: EventQueue;
  readonly daemons: Daemons;
  readonly machines: MachineControl;
  readonly see: (event: WorldEvent) => void;
}

/** The shell reads the status and the CIB between two changes, and the cluster may act meanwhile. */
const PAUSE_MAX_MS = 300;

const twoNodeMode = { type: 'setQuorum', settings: { two_node: 'auto' } } as const;

export class Shell {
  readonly #parts: ShellParts;
  readonly machine: number;

  constructor(parts: ShellParts, machine: number) {
    this.#parts = parts;
    this.machine = machine;
  }

  /** `unclean` includes a node that has not been seen since the cluster started. */
  stateOf(name: string): 'unknown' | 'online' | 'offline' | 'unclean' {
    const cib = this.#cib;
    const state = cib && nodeState(cib, name);
    if (state?.inCluster === 'true') return 'online';
    if (cib === undefined || state?.expected === 'member') return 'unclean';
    if (!cib.configuration.nodes.some((node) => node.name === name)) return 'unknown';
    return state?.expected === 'down' ? 'offline' : 'unclean';
  }

  /** The votes by node name that this daemon counts against; undefined while it is down. */
  get voters(): ReadonlyMap<string, number> | undefined {
    const { daemons, machines } = this.#parts;
    const nameOf = (id: number): string => machines.all.find(({ name }) => nodeIdOf(name) === id)?.name ?? `#${id}`;
    const base = daemons.of(this.machine)?.daemon.quorumMemory?.base;
    return base && new Map(base.voters.map(({ node, votes }) => [nameOf(node), votes]));
  }

  /** Whether the members have agreed that the node has these votes or, without `votes`, that it is not a voter. */
  hasAgreedOn(name: string, votes?: number): boolean {
    const running = this.#parts.daemons.of(this.machine);
    const isSettled = running?.quorum === 'held' && running.daemon.quorumMemory?.pending === undefined;
    return isSettled && this.voters?.get(name) === votes;
  }

  /** Whether two nodes would have neither a tie-breaking rule nor a quorum device. */
  get lacksTieRule(): boolean {
    const { quorum = {} } = fileOf(this.#parts.machines.get(this.machine));
    return ['two_node', 'auto_tie_breaker', 'device'].every((name) => quorum[name] === undefined);
  }

  /** `cluster add` and `cluster replace`. */
  *add(name: string): Procedure<boolean> {
    const state = this.stateOf(name);
    if (state === 'online' || state === 'unclean') return false;
    const { machines } = this.#parts;
    const names = new Set([...this.#members, name]);
    const links = sharedOf(machines.get(this.machine)).links.map(({ id }) => id);
    const addresses = machines.all
      .filter((machine) => names.has(machine.name))
      .map(
        ({ id, name: node }) => [node, Object.fromEntries(links.map((link) => [link, hostOf(id, link).host]))] as const,
      );
    const change = { type: 'addNode', name, addresses: Object.fromEntries(addresses) } as const;
    const enablesTwoNode = state === 'unknown' && this.#mayEnableTwoNodeMode(names.size);
    if (!(yield* this.request(`check adding ${name}`, { type: 'changeNetwork', change, isDryRun: true }))) return false;
    if (enablesTwoNode && !(yield* this.changeSettings(twoNodeMode))) return false;
    const isListed = yield* this.#configure(`cluster add ${name}`, (cib) => {
      const { nodes } = cib.configuration;
      const added = nodes.some((node) => node.name === name)
        ? []
        : [{ id: name, name, attributes: [], utilization: [] }];
      const listed = { ...cib, configuration: { ...cib.configuration, nodes: [...nodes, ...added] } };
      return withNodeAttribute(listed, name, 'standby', 'on');
    });
    return isListed && (yield* this.changeSettings(change));
  }

  /** `node online`. */
  online(name: string): Procedure<boolean> {
    return this.#configure(`node online ${name}`, (cib) => withNodeAttribute(cib, name, 'standby', undefined));
  }

  /** `cluster remove`, up to the wait for the votes. */
  *remove(name: string): Procedure<boolean> {
    const state = this.stateOf(name);
    if (state === 'online' || state === 'unclean') return false;
    if (!(yield* this.changeSettings({ type: 'removeNode', name }))) return false;
    return yield* this.#configure(`node delete ${name}`, (cib) => {
      const nodes = cib.configuration.nodes.filter((node) => node.name !== name);
      return { ...cib, configuration: { ...cib.configuration, nodes } };
    });
  }

  /** The end of `cluster remove`. A failure is only a warning. */
  *adjustQuorum(): Procedure {
    const members = this.#members;
    if (this.#mayEnableTwoNodeMode(members.length) && members.every((name) => this.stateOf(name) === 'online'))
      yield* this.changeSettings(twoNodeMode);
  }

  /** The first step of `--drain`. */
  standby(name: string): Procedure<boolean> {
    return this.#configure(`node standby ${name}`, (cib) => withNodeAttribute(cib, name, 'standby', 'on'));
  }

  /** The last step of `--drain`. */
  shutDown(node: string): Procedure<boolean> {
    const shutdown = String(Math.floor(this.#parts.machines.get(this.machine).wall() / 1000));
    return this.request(`shut down ${node}`, { type: 'setAttributes', node, values: { shutdown } });
  }

  changeSettings(change: NetworkChange): Procedure<boolean> {
    const { addresses: _addresses, ...brief } = { addresses: {}, ...change };
    return this.request(JSON.stringify(brief), { type: 'changeNetwork', change });
  }

  *request(text: string, request: NodeRequest): Procedure<boolean> {
    const { events, daemons, plan, see } = this.#parts;
    const answer = yield* ask(events, daemons, this.machine, request);
    see({ type: 'answered', machine: this.machine, text, ...(answer.ok ? {} : { problem: answer.message }) });
    yield* sleep(events, between(1, PAUSE_MAX_MS, plan.seed, 'shellPause', events.now));
    return answer.ok;
  }

  get #cib(): Cib | undefined {
    return this.#parts.daemons.of(this.machine)?.cib;
  }

  /** The nodes in the configuration file or in the CIB. */
  get #members(): readonly string[] {
    const { nodes = [] } = fileOf(this.#parts.machines.get(this.machine));
    const configured = this.#cib?.configuration.nodes.filter(({ type = 'member' }) => type === 'member') ?? [];
    return [...new Set([...nodes, ...configured.map(({ name }) => name)])];
  }

  #mayEnableTwoNodeMode(members: number): boolean {
    const cib = this.#cib;
    return (
      members === 2 && this.lacksTieRule && cib !== undefined && clusterOption(cib.configuration, 'fencing-enabled')
    );
  }

  *#configure(command: string, edit: (cib: Cib) => Cib | undefined): Procedure<boolean> {
    const cib = this.#cib;
    const wanted = cib && edit(cib);
    if (cib === undefined || wanted === undefined) return false;
    return yield* this.request(command, { type: 'change', change: diff(cib, wanted), user: 'root', command });
  }
}
