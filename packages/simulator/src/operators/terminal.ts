/** An operator's terminal on one machine. It runs the shipped procedures against that machine's daemon, as the shell does. */
import type { Loss, NetworkChange, StatusReport } from '@systole/api';
import { type Cib, diff, mayStillRun, outcomeOfRun, procedureOfRun } from '@systole/cib';
import { strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { epoch, type Epoch, instant, type Instant, nodeIdOf, SystoleError } from '@systole/kernel';
import type { ClusterNode, NodeRequest } from '@systole/node';
import { controlled } from '@systole/procedures/driven/control';
import type { Calls, Observation, ProcedureHost, Steps } from '@systole/procedures/host';
import { isOnlyRetrying } from '@systole/procedures/retries';
import { Run } from '@systole/procedures/run';
import { beginProcedure } from '@systole/services/steps/turn';
import { quorumOn } from '@systole/status/disk-problems';
import { lockspaceRows } from '@systole/status/lockspace-rows';
import { quorumReport } from '@systole/status/messaging-facts';
import { networkReport } from '@systole/status/network-report';
import type { LossFacts } from '@systole/status/resilience/loss-facts';
import { missingSoftware } from '@systole/status/resilience/missing-software';
import { drainProblems, placementProblems } from '@systole/status/resilience/placement';
import { quorumProblems } from '@systole/status/resilience/quorum';
import { type CibReading, readCib } from '@systole/status/status-report';
import type { EventQueue } from '../determinism/event-queue.ts';
import { between } from '../determinism/random-choices.ts';
import type { FaultPlan } from '../plan/fault-plan.ts';
import type { WorldEvent } from '../reporting/world-event.ts';
import type { Daemons } from '../world/daemons/daemons.ts';
import { ask, type Procedure, sleep } from '../world/daemons/procedure.ts';
import { addressOn } from '../world/machines/configuration-file.ts';
import type { Machine } from '../world/machines/machine.ts';
import type { MachineControl } from '../world/machines/machine-control.ts';
import { withNodeAttribute } from './operator-commands.ts';

export interface TerminalParts {
  readonly plan: FaultPlan;
  readonly events: EventQueue;
  readonly daemons: Daemons;
  readonly machines: MachineControl;
  readonly see: (event: WorldEvent) => void;
}

export interface CommandOptions {
  readonly isForced?: boolean;
  /** The command is killed when it has sent this many requests. */
  readonly killedAfter?: number | undefined;
  /** Called at each step that the procedure reports. */
  readonly progress?: (step: string) => void;
  /** How the command takes its node down. */
  readonly act?: (runId: string) => Procedure;
  readonly isKilled?: () => boolean;
  /** Adds or replaces calls. */
  readonly host?: {
    readonly [Name in keyof Calls]?: (...args: Parameters<Calls[Name]>) => Procedure<ReturnType<Calls[Name]>>;
  };
}

/** The shell reads the status and the CIB between two requests, and the cluster may act meanwhile. */
const PAUSE_MAX_MS = 100;
const WAIT_MAX_MS = 30_000;

type Arguments<Name extends keyof ProcedureHost> = Parameters<ProcedureHost[Name]>;

const readings = new WeakMap<Cib, CibReading>();

export class Terminal {
  readonly #parts: TerminalParts;
  readonly #machine: Machine;
  #requests = 0;

  constructor(parts: TerminalParts, machine: number) {
    this.#parts = parts;
    this.#machine = parts.machines.get(machine);
  }

  get machine(): number {
    return this.#machine.id;
  }

  /** What the daemon reports; undefined while it is down. */
  get seen(): Observation | undefined {
    const node = this.#node;
    return node && this.#observe(node);
  }

  /** The parts of the status that the `service` commands read. @throws SystoleError while the daemon is down. */
  get report(): StatusReport {
    const node = this.#node ?? unavailable();
    const { cib: _cib, ...reading } = this.#reading(node);
    const { status, isIdle } = this.#observe(node);
    return { ...reading, ...status, transition: { state: isIdle ? 'idle' : 'busy' } } as StatusReport;
  }

  /** The votes by node name that this daemon counts against; undefined while it is down. */
  get voters(): ReadonlyMap<string, number> | undefined {
    const { daemons, machines } = this.#parts;
    const nameOf = (id: number): string => machines.all.find(({ name }) => nodeIdOf(name) === id)?.name ?? `#${id}`;
    const base = daemons.of(this.machine)?.daemon.quorumMemory?.base;
    return base && new Map(base.voters.map(({ node, votes }) => [nameOf(node), votes]));
  }

  /** Whether the status shows that the cluster needs to know that an offline node is down. */
  awaitsConfirmation(name: string): boolean {
    const node = this.#node;
    if (node === undefined) return false;
    const waits = node.lockspaces(instant(this.#machine.monotonic())).map(({ waitsFor }) => waitsFor);
    return (
      mayStillRun(node.cib, name) !== undefined ||
      waits.some((wait) => wait?.what === 'proof' && wait.nodes.includes(name))
    );
  }

  /** Runs a command to its end, unless it is killed or its machine goes down. Returns whether it succeeded. */
  *command(text: string, start: (run: Run) => Steps<unknown>, options: CommandOptions = {}): Procedure<boolean> {
    const { events, see } = this.#parts;
    const { isForced = false, killedAfter = Infinity } = options;
    const { id: machine, boots } = this.#machine;
    const runId = `${text} on ${machine} at ${events.now}`;
    const steps = start(new Run({ runId, user: 'root', timeoutMs: WAIT_MAX_MS, isForced }));
    let hasActed = false;
    const end = (problem?: string): boolean => {
      if (!hasActed) see({ type: 'withdrawn', runId });
      see({ type: 'answered', machine, text, ...(problem === undefined ? {} : { problem }) });
      return problem === undefined;
    };
    try {
      for (let next = steps.next(); next.done !== true;) {
        if (
          this.#requests >= killedAfter ||
          options.isKilled?.() === true ||
          this.#machine.boots !== boots ||
          this.#machine.power !== 'on'
        )
          return end('killed');
        if (next.value.name === 'progress') options.progress?.(String(next.value.args[0]));
        const { name, args } = next.value;
        const answer = yield* attempt(this.#call(name, args, runId, options));
        if (name === 'act') hasActed = !(answer instanceof SystoleError) || mayHaveActed(answer.code);
        next = answer instanceof SystoleError ? steps.throw(answer) : steps.next(answer);
      }
      return end();
    } catch (error) {
      if (!(error instanceof SystoleError)) throw error;
      return end(error.message);
    }
  }

  *request(text: string, request: NodeRequest): Procedure<boolean> {
    return !((yield* attempt(this.#send(text, request))) instanceof SystoleError);
  }

  changeSettings(change: NetworkChange): Procedure<boolean> {
    return this.request(describe(change), { type: 'changeNetwork', change });
  }

  /** The effect of a node's absence; undefined if the daemon cannot tell. */
  lossOf(name: string): Loss | undefined {
    const loss = this.#node && this.#assess(this.#node, name);
    return typeof loss === 'string' ? undefined : loss;
  }

  /** `node online`. */
  *online(name: string): Procedure<boolean> {
    const cib = this.#node?.cib;
    const wanted = cib && withNodeAttribute(cib, name, 'standby', undefined);
    if (cib === undefined || wanted === undefined) return false;
    const command = `node online ${name}`;
    return yield* this.request(command, { type: 'change', change: diff(cib, wanted), user: 'root', command });
  }

  get #node(): ClusterNode | undefined {
    return this.#parts.daemons.of(this.machine)?.daemon.node;
  }

  *#call(
    name: keyof Calls,
    args: readonly unknown[],
    runId: string,
    { act, host }: CommandOptions,
  ): Procedure<unknown> {
    const own = host?.[name] as ((...given: readonly unknown[]) => Procedure<unknown>) | undefined;
    if (own !== undefined) return yield* own(...args);
    switch (name as keyof ProcedureHost) {
      case 'observe':
        return this.#observe(this.#node ?? unavailable());
      case 'assess':
        return this.#assess(this.#node ?? unavailable(), ...(args as Arguments<'assess'>));
      case 'change': {
        const [change, command] = args as Arguments<'change'>;
        return yield* this.#send(command, { type: 'change', change, user: 'root', command });
      }
      case 'begin': {
        const [claim, author] = args as Arguments<'begin'>;
        const { cib, self } = this.#node ?? unavailable();
        if ((procedureOfRun(cib.status, runId) ?? outcomeOfRun(cib.status, runId)) !== undefined) return undefined;
        const now = this.#machine.wall();
        const after = beginProcedure(cib, claim, { ...author, holder: self }, { now });
        return yield* this.#commit(`${claim.command}: starting`, cib, after);
      }
      case 'control': {
        const [run, action] = args as Arguments<'control'>;
        const { cib } = this.#node ?? unavailable();
        const procedure = procedureOfRun(cib.status, run);
        if (procedure === undefined) return undefined;
        const after = controlled(cib, procedure, action, this.#machine.wall());
        return yield* this.#commit(`${procedure.command}: ${action}`, cib, after);
      }
      case 'changeSettings': {
        const [change, isDryRun] = args as Arguments<'changeSettings'>;
        const text = `${isDryRun ? 'check ' : ''}${describe(change)}`;
        return yield* this.#send(text, { type: 'changeNetwork', change, isDryRun });
      }
      case 'shutDown': {
        const [node] = args as Arguments<'shutDown'>;
        const values = { shutdown: String(Math.floor(this.#machine.wall() / 1000)) };
        return yield* this.#send(`shut down ${node}`, { type: 'setAttributes', node, values });
      }
      case 'act':
        return act && (yield* act(runId));
      case 'sleep':
        return yield* sleep(this.#parts.events, ...(args as Arguments<'sleep'>));
      case 'remark': {
        const [text, outageWithout] = args as Arguments<'remark'>;
        return this.#parts.see({ type: 'remarked', machine: this.machine, text, runId, outageWithout });
      }
      case 'progress':
        return undefined;
    }
  }

  #commit(command: string, before: Cib, after: Cib): Procedure {
    return this.#send(command, { type: 'change', change: diff(before, after), user: 'root', command });
  }

  *#send(text: string, request: NodeRequest): Procedure {
    const { events, daemons, plan, see } = this.#parts;
    this.#requests += 1;
    const answer = yield* ask(events, daemons, this.machine, request);
    see({ type: 'answered', machine: this.machine, text, ...(answer.ok ? {} : { problem: answer.message }) });
    yield* sleep(events, between(1, PAUSE_MAX_MS, plan.seed, 'shellPause', events.now));
    if (!answer.ok) throw new SystoleError(answer.code, answer.message, { details: answer.details ?? {} });
  }

  probe(node: string): Procedure {
    return this.#send(`probe ${node}`, { type: 'cleanUp', node, isWhole: true });
  }

  fence(target: string): Procedure {
    return this.#send(`fence ${target}`, { type: 'fence', target, action: 'reboot', user: 'root' });
  }

  *restartDaemon(): Procedure {
    const { daemons, events } = this.#parts;
    const before = daemons.of(this.machine)?.number;
    this.#requests += 1;
    daemons.leave(this.#machine, 0);
    while ((daemons.of(this.machine)?.number ?? before) === before && this.#machine.power === 'on')
      yield* sleep(events, 200);
  }

  #reading(node: ClusterNode): CibReading {
    const { quorum, dc } = node.controller.state;
    const isQuorate = quorum === 'held';
    const known = readings.get(node.cib);
    if (known?.cib.header.hasQuorum === isQuorate) return known;
    const reading = readCib(node.cib, { isQuorate, dc, at: this.#machine.wall(), timeZone: 'UTC' });
    readings.set(node.cib, reading);
    return reading;
  }

  #observe(node: ClusterNode): Observation {
    const machine = this.#machine;
    const { nodes, resources } = this.#reading(node);
    const { quorum } = node.controller.state;
    const now = instant(machine.monotonic());
    const settings = networkReport({ node, now: () => now, ownAddress: (link) => addressOn(machine, link).host });
    const lockspaces = lockspaceRows(node, now);
    const status = {
      node: node.self,
      quorate: quorum === 'held',
      quorum: { state: quorum },
      nodes,
      resources,
      lockspaces,
    };
    return {
      cib: node.cib,
      status,
      settings,
      isIdle: node.isClusterIdle || isOnlyRetrying(node.cib, node.remainingActions),
      remaining: node.isClusterIdle ? [] : node.remainingActions,
      now: this.#parts.events.now,
      wall: machine.wall(),
    };
  }

  /** The part of the resilience analysis that a drain reads. The daemon's own entry point is asynchronous. */
  #assess(node: ClusterNode, lost: string): Loss | string {
    const reading = this.#reading(node);
    if (!node.controller.state.isSettled && !node.isOnlyRecovering) return 'the cluster is busy';
    if (reading.nodes.some(({ unclean }) => unclean === true)) return 'a node is unclean';
    const [now, at] = [instant(this.#machine.monotonic()), epoch(this.#machine.wall())];
    const facts = lossFacts(node, reading, now, at);
    const others = facts.membersByAge.filter((name) => name !== lost);
    const stranded = strandedServices(reading.cib, lost, { now: at, timeZone: 'UTC' });
    const problems = [
      ...quorumProblems(facts, others),
      ...placementProblems(facts, lost, stranded, missingSoftware(facts)),
    ];
    return {
      kind: 'node',
      name: lost,
      isSurvived: problems.length === 0,
      problems: [...problems, ...drainProblems(stranded)],
    };
  }
}

/** The input of the resilience analysis on a node that has quorum, without the results of standby checks. */
export function lossFacts(node: ClusterNode, reading: CibReading, now: Instant, at: Epoch): LossFacts {
  const quorum = quorumReport({ state: 'held', reason: '' }, node.messagingStatus(now), node.quorumSettings, now);
  return {
    cib: reading.cib,
    report: { ...reading, quorum },
    links: node.network.links.map(({ id }) => id),
    readiness: new Map(),
    votes: node.quorumSettings.votes ?? {},
    membersByAge: node.controller.state.members.map(({ name }) => name),
    isQuorum: quorumOn(node, () => now),
    at,
    timeZone: 'UTC',
  };
}

/** Whether a request that failed with this code may take effect anyway. */
export const mayHaveActed = (code: SystoleError['code']): boolean => code === 'timedOut' || code === 'unavailable';

/** Returns the SystoleError that a step fails with. */
function* attempt<Result>(step: Procedure<Result>): Procedure<Result | SystoleError> {
  try {
    return yield* step;
  } catch (error) {
    if (error instanceof SystoleError) return error;
    throw error;
  }
}

export function unavailable(): never {
  throw new SystoleError('unavailable', 'the daemon is not running');
}

const describe = (change: NetworkChange): string => JSON.stringify({ ...change, addresses: undefined });
