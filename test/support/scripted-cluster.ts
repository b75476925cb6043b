/**
 * A cluster of whole nodes in virtual time, configured in the shell's language and driven step by step by a test. Agents and
 * fence agents are functions, and every call of one is recorded.
 */
import { answersOn, type Cib, diff, servicesOfConfiguration, type ServiceSocket } from '@systole/cib';
import type { Answer } from '@systole/crm';
import { predict } from '@systole/diagnostics/decision/stranded-services';
import { epoch, instant, seededRandom, type StartProcess } from '@systole/kernel';
import { Session } from '@systole/language/session';
import { cryptoSeal, protocolRange, type StateRecord } from '@systole/messaging';
import { standardPlaces } from '@systole/ra';
import {
  type CibRecord,
  type ClusterNode,
  createNode,
  type NodeEffect,
  type NodeInput,
  type NodeRequest,
  type ProbeEffect,
} from '../../packages/node/src/index.ts';
import { schedule } from './engine.ts';

export interface Call {
  readonly kind: 'agent' | 'fence' | 'alert';
  /** Virtual milliseconds since the cluster was created. */
  readonly at: number;
  readonly node: string;
  /** The resource; for a fence agent the target, if there is one. */
  readonly subject: string;
  /** A monitor without an interval is called `probe`, and the run of a health check `health-check`. */
  readonly action: string;
  readonly timeoutMs: number;
  /** The environment of an agent, the parameters of a fence agent, or the target and timeout of a health check. */
  readonly values: Readonly<Record<string, string>>;
}

/** How a call deviates from immediate success. */
export interface Conduct {
  readonly code?: number;
  readonly durationMs?: number;
  /** The node never learns how it ended, not even at its timeout. */
  readonly isLost?: boolean;
}

interface Machine {
  readonly name: string;
  node: ClusterNode | undefined;
  boots: number;
  isIsolated: boolean;
  readonly disk: { membership?: StateRecord; cib?: CibRecord };
  /** By resource, whether it is promoted. */
  readonly services: Map<string, boolean>;
}

const actions = (names: string): string =>
  `<actions>${names.replaceAll(/\S+/g, '<action name="$&" timeout="1s"/>')}</actions>`;
const agentMetadata = `<resource-agent name="Service"><version>1.1</version><parameters/>
${actions('start stop monitor promote demote notify migrate_to migrate_from')}</resource-agent>`;
/** The agent reboots in one step, unless it is configured with `method=onoff`. */
const fenceMetadata = `<resource-agent name="fence_test"><parameters><parameter name="plug"/>
<parameter name="method"><content type="string" default="cycle"/></parameter></parameters>
${actions('on off reboot status monitor list')}</resource-agent>`;

/** 2027-01-15T08:00:00Z */
const startEpochMs = 1_800_000_000_000;
const callMs = 10;

export class ScriptedCluster {
  readonly calls: Call[] = [];
  /** Effects that the cluster does not carry out, such as `dialRemote`, and those that a test may want to count. */
  readonly effects: { readonly at: number; readonly node: string; readonly effect: NodeEffect }[] = [];
  conduct: (call: Call) => Conduct | undefined = () => undefined;
  /** The sockets of any service on a node. Without this, the client probes get no results, and publish no verdict. */
  sockets: ((node: string) => readonly ServiceSocket[]) | undefined;
  /** Whether a fence agent that succeeds really powers its target off. */
  fencesForReal = true;
  /** Further `action` elements for the metadata of resource agents. */
  moreActions = '';
  readonly #machines: readonly Machine[];
  readonly #watchdogMs: number;
  readonly #answers = new Map<string, Answer>();
  readonly #poweredOff = new Set<string>();
  /** In order of time. */
  readonly #agenda: { readonly at: number; readonly act: () => void }[] = [];
  #now = 0;
  #requests = 0;

  /** The nodes are n1, n2, and so on. Those in `absent` are expected but not started. */
  constructor({ size = 3, absent = [] as readonly string[], watchdogMs = 0 } = {}) {
    this.#watchdogMs = watchdogMs;
    this.#machines = Array.from({ length: size }, (_, index) => ({
      name: `n${index + 1}`,
      node: undefined,
      boots: 0,
      isIsolated: false,
      disk: {},
      services: new Map(),
    }));
    for (const { name } of this.#machines) if (!absent.includes(name)) this.boot(name);
    this.run(3000);
  }

  get now(): number {
    return this.#now;
  }

  /** The nodes' Unix time in milliseconds. */
  get wall(): number {
    return startEpochMs + this.#now;
  }

  get cib(): Cib {
    return this.node(this.#reachable()).cib;
  }

  node(name: string): ClusterNode {
    const { node } = this.#machine(name);
    if (node === undefined) throw new Error(`${name} is down`);
    return node;
  }

  isUp = (name: string): boolean => this.#machine(name).node !== undefined;

  /** The nodes on which instances of a resource really run; a promoted one has a `*`. */
  where(resource: string): readonly string[] {
    return this.#machines.flatMap(({ name, services }) =>
      [...services]
        .filter(([id]) => id.split(':')[0] === resource)
        .map(([, isPromoted]) => name + (isPromoted ? '*' : '')),
    );
  }

  /** The calls of an action, optionally only those for one subject. */
  callsOf(action: string, subject?: string): readonly Call[] {
    return this.calls.filter((call) => call.action === action && (subject ?? call.subject) === call.subject);
  }

  /** Commits statements of the configuration language, and lets the cluster act on them. */
  configure(script: string, runMs = 1000): this {
    const { cib } = this;
    const session = new Session(cib.configuration, { readFile: () => '' });
    session.run(script, 'test');
    const change = diff(cib, { ...cib, configuration: session.draft.finish() });
    const answer = this.ask({ type: 'change', change, user: 'test', isUnchecked: true });
    if (!answer.ok) throw new Error(answer.message);
    return this.run(runMs);
  }

  ask(request: NodeRequest): Answer {
    const requestId = `r${(this.#requests += 1)}`;
    this.#give(this.#machine(this.#reachable()), { type: 'request', requestId, request });
    for (let waited = 0; !this.#answers.has(requestId) && waited < 120_000; waited += 50) this.run(50);
    const answer = this.#answers.get(requestId);
    if (answer === undefined) throw new Error(`no answer to ${request.type}`);
    return answer;
  }

  setAttribute(node: string, name: string, value: string): this {
    this.ask({ type: 'setAttributes', node, values: { [name]: value } });
    return this;
  }

  /** Starts or kills a service behind the cluster's back. */
  setRunning(resource: string, node: string, isRunning: boolean): this {
    const { services } = this.#machine(node);
    if (isRunning) services.set(resource, false);
    else services.delete(resource);
    return this;
  }

  powerOff(name: string): this {
    const machine = this.#machine(name);
    this.#poweredOff.add(name);
    machine.node = undefined;
    machine.services.clear();
    return this;
  }

  shutDown(name: string): this {
    this.#give(this.#machine(name), { type: 'shutDown', reason: 'the test asks for it' });
    return this;
  }

  /** Cuts the node off from all others, or reconnects it. */
  isolate(name: string, isIsolated = true): this {
    this.#machine(name).isIsolated = isIsolated;
    return this;
  }

  boot(name: string, { isWatchdogMissing = false } = {}): this {
    const machine = this.#machine(name);
    machine.boots += 1;
    this.#poweredOff.delete(name);
    machine.node = createNode({
      configuration: {
        self: name,
        nodes: this.#machines.map((one) => one.name),
        messaging: {
          clusterName: 'test',
          keys: [{ id: 0, key: new Uint8Array(32).fill(9), primary: true }],
          links: [{ id: 0, mode: 'multicast', priority: 0, mtu: 1500, family: 4 }],
          linkMode: 'passive',
          // Few heartbeats, because they are most of what a run costs.
          timing: { heartbeatMs: 250, suspectMs: 1000, suspectMaxMs: 2000 },
          messageBytesMax: 1_048_576,
          protocol: protocolRange,
        },
        quorum: {},
        places: standardPlaces({ ra: '/ra', stonith: '/stonith' }),
        probesAtOnce: 8,
        watchdogMs: isWatchdogMissing ? 0 : this.#watchdogMs,
        isWatchdogMissing,
      },
      ports: {
        random: seededRandom(100 * machine.boots + this.#machines.indexOf(machine)),
        seal: cryptoSeal,
        wallClock: () => epoch(startEpochMs + this.#now),
        firstExisting: ([first]) => (first === '/run/systemd/system' ? undefined : first),
      },
      saved: { ...machine.disk, resources: [], survivors: [], hasRebooted: true },
      now: instant(this.#now),
    });
    return this;
  }

  run(ms: number): this {
    const end = this.#now + ms;
    while (this.#now < end) {
      while ((this.#agenda[0]?.at ?? Infinity) <= this.#now) this.#agenda.shift()?.act();
      for (const machine of this.#machines)
        if ((machine.node?.wakeAt() ?? Infinity) <= this.#now) this.#give(machine, { type: 'tick' });
      const wakes = this.#machines.map(({ node }) => node?.wakeAt() ?? end);
      this.#now = Math.max(this.#now + 1, Math.min(end, this.#agenda[0]?.at ?? end, ...wakes));
    }
    return this;
  }

  #machine(name: string): Machine {
    const machine = this.#machines.find((one) => one.name === name);
    if (machine === undefined) throw new Error(`no machine ${name}`);
    return machine;
  }

  #reachable = (): string =>
    this.#machines.find(({ node, isIsolated }) => node !== undefined && !isIsolated)?.name ?? 'n1';

  #give(machine: Machine, input: NodeInput): void {
    const { node } = machine;
    for (const effect of node?.step(input, instant(this.#now)) ?? [])
      if (machine.node === node) this.#carryOut(machine, effect);
  }

  /** Nothing happens if the machine's daemon has ended by then. */
  #later(machine: Machine, delayMs: number, input: () => NodeInput): void {
    const { node } = machine;
    const at = this.#now + delayMs;
    const act = (): void => {
      if (machine.node === node) this.#give(machine, input());
    };
    this.#agenda.splice(this.#agenda.findLastIndex((entry) => entry.at <= at) + 1, 0, { at, act });
  }

  #carryOut(machine: Machine, effect: NodeEffect): void {
    if (effect.type === 'transmit') {
      const datagram = {
        type: 'datagram',
        link: 0,
        via: 'multicast',
        from: { host: machine.name, port: 5405 },
      } as const;
      const bytes = Uint8Array.from(effect.bytes);
      for (const to of this.#machines)
        if (to !== machine && !to.isIsolated && !machine.isIsolated) this.#later(to, 1, () => ({ ...datagram, bytes }));
      return;
    }
    this.effects.push({ at: this.#now, node: machine.name, effect });
    if (effect.type === 'saveMembership') machine.disk.membership = effect.record;
    if (effect.type === 'saveCib') machine.disk.cib = effect.record;
    if ('token' in effect) this.#later(machine, 1, () => ({ type: 'saved', token: effect.token, isOk: true }));
    if (effect.type === 'answer') this.#answers.set(effect.requestId, effect.answer);
    if (effect.type === 'stop') machine.node = undefined;
    if (effect.type === 'resetSelf') this.powerOff(machine.name);
    if (effect.type === 'startProcess') this.#startProcess(machine, effect, effect.owner === 'alerts');
    if (effect.type === 'readSockets' || effect.type === 'probeService') this.#probe(machine, effect);
    if (effect.type === 'predict')
      this.#later(machine, 1, () => ({ type: 'predicted', cib: predict(effect.query, effect.cib, effect.present) }));
    if (effect.type === 'schedule') {
      const outcome = { type: 'transition', transition: schedule(effect.cib, { now: effect.at }).transition } as const;
      this.#later(machine, 1, () => ({ type: 'scheduled', scheduleId: effect.scheduleId, outcome }));
    }
  }

  #probe(machine: Machine, effect: ProbeEffect): void {
    const { sockets } = this;
    if (sockets === undefined) return;
    const { service, id } = effect;
    this.#later(machine, 1, () => {
      const addresses = servicesOfConfiguration(this.cib.configuration).flatMap((one) =>
        one.addresses.map(({ ip }) => ip),
      );
      if (effect.type === 'readSockets')
        return { type: 'socketsRead', service, id, addresses, sockets: sockets(machine.name) };
      const outcomes = effect.targets.map(({ node, address = '10.0.0.1' }) =>
        answersOn(sockets(node), address) ? 'open' : 'refused',
      );
      return { type: 'serviceProbed', service, id, outcomes };
    });
  }

  #startProcess(machine: Machine, process: StartProcess, isAlert: boolean): void {
    const call = { ...readCall(process, isAlert), at: this.#now, node: machine.name, timeoutMs: process.timeoutMs };
    const metadata = {
      'meta-data': agentMetadata.replace('<actions>', `<actions>${this.moreActions}`),
      metadata: fenceMetadata,
    }[call.action];
    if (metadata === undefined) this.calls.push(call);
    const { code, durationMs = callMs, isLost = false } = (metadata === undefined && this.conduct(call)) || {};
    if (isLost) return;
    const startedAt = epoch(startEpochMs + this.#now);
    this.#later(machine, Math.min(durationMs, process.timeoutMs), () => ({
      type: 'processEnded',
      id: process.id,
      outcome:
        durationMs > process.timeoutMs
          ? { type: 'timedOut' }
          : { type: 'exited', code: code ?? this.#perform(machine, call) },
      stdout: metadata ?? (call.kind === 'fence' ? this.#machines.map(({ name }) => name).join('\n') : ''),
      stderr: '',
      startedAt,
      durationMs,
    }));
  }

  /** Returns the exit code. */
  #perform({ services }: Machine, { kind, action, subject }: Call): number {
    if (kind === 'fence' && ['off', 'reboot'].includes(action) && this.fencesForReal) this.powerOff(subject);
    if (kind === 'fence' && action === 'status' && this.#poweredOff.has(subject)) return 2;
    if (kind !== 'agent') return 0;
    if (['start', 'migrate_from', 'demote', 'promote'].includes(action)) services.set(subject, action === 'promote');
    if (action === 'stop' || action === 'migrate_to') services.delete(subject);
    if (action !== 'probe' && action !== 'monitor') return 0;
    return services.has(subject) ? (services.get(subject) === true ? 8 : 0) : 7;
  }
}

function readCall(started: StartProcess, isAlert: boolean): Pick<Call, 'kind' | 'subject' | 'action' | 'values'> {
  const { argv, environment, stdin } = started;
  const [program = '', argument = ''] = argv;
  if (program.endsWith('/require-mounts')) {
    const end = argv.indexOf('--');
    const mounts = argv.slice(4, end).join(':');
    return readCall({ ...started, argv: argv.slice(end + 1), environment: { ...environment, mounts } }, isAlert);
  }
  if (isAlert) return { kind: 'alert', subject: program, action: 'alert', values: environment };
  if (program.includes('/fence_')) {
    const values = Object.fromEntries(stdin.split('\n').map((line) => line.split('=') as [string, string]));
    return {
      kind: 'fence',
      subject: values['nodename'] ?? values['plug'] ?? '',
      action: values['action'] ?? '',
      values,
    };
  }
  const subject = environment['OCF_RESOURCE_INSTANCE'] ?? '';
  if (program.endsWith('/health-check')) {
    const { target, timeoutMs } = JSON.parse(stdin) as { target: string; timeoutMs: number };
    return { kind: 'agent', subject, action: 'health-check', values: { target, timeoutMs: String(timeoutMs) } };
  }
  const isProbe = argument === 'monitor' && Number(environment['OCF_RESKEY_CRM_meta_interval'] ?? 0) === 0;
  return { kind: 'agent', subject, action: isProbe ? 'probe' : argument, values: environment };
}
