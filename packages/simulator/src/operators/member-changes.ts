/**
 * The operator who adds, removes and replaces nodes, following `docs/how-to/nodes.md`, and changes the timing and the
 * links of such a cluster. One procedure runs at a time, and each step is repeated until it succeeds.
 */
import { joiningNote, type SharedSettings } from '@systole/api';
import type { KeyRing } from '@systole/messaging';
import { between, share } from '../determinism/random-choices.ts';
import { membersMin } from '../plan/member-changes.ts';
import type { LinkCommand, MemberCommand, MemberExit } from '../plan/operator-command.ts';
import { foundersOf } from '../plan/settings.ts';
import { fileOf, joinedFile, sharedOf } from '../world/machines/configuration-file.ts';
import { machineName } from '../world/machines/machine-names.ts';
import { linkChangeOf } from './operator-commands.ts';
import { type Procedure, runProcedure, sleep } from './procedure.ts';
import { Shell, type ShellParts } from './shell.ts';

export interface MemberChangesParts extends ShellParts {
  /** A member's machine on which to run the next command, if any has a running daemon. */
  readonly someMachine: () => number | undefined;
  /** Whether any service runs on a machine. */
  readonly isBusy: (machine: number) => boolean;
}

const RETRY_MAX_MS = 600;
/** A node that has not stopped gracefully by then is powered off. */
const STOP_MAX_MS = 40_000;
/** How long the remaining nodes may lack quorum after the faults, before the operator tells them to proceed, and forces it. */
const PROCEED_AFTER_MS = 20_000;
const FORCE_AFTER_MS = 30_000;

export class MemberChanges {
  readonly #parts: MemberChangesParts;
  readonly #members: Set<number>;
  /** Machines that were removed, and still have their disks. */
  readonly #removed = new Set<number>();
  /** The first of these is running. */
  readonly #commands: (MemberCommand | LinkCommand)[] = [];
  #oldToken: SharedSettings | undefined;
  #quietAt = Infinity;
  /** The timing and the links after the last acknowledged change. */
  readonly acknowledged: { suspectMs?: number; readonly links: Set<number> };

  constructor(parts: MemberChangesParts) {
    this.#parts = parts;
    this.acknowledged = { links: new Set(Array.from({ length: parts.plan.settings.links }, (_, link) => link)) };
    this.#members = new Set(Array.from({ length: foundersOf(parts.plan.settings) }, (_, index) => index + 1));
  }

  /** Whether the machine belongs to the cluster. */
  has(machine: number): boolean {
    return this.#members.has(machine);
  }

  get unfinished(): MemberCommand | LinkCommand | undefined {
    return this.#commands[0];
  }

  votersOf(machine: number): ReadonlyMap<string, number> | undefined {
    return new Shell(this.#parts, machine).voters;
  }

  command(command: MemberCommand | LinkCommand): void {
    this.#oldToken ??= sharedOf(this.#parts.machines.get(1));
    if (this.#commands.push(command) === 1) runProcedure(this.#runAll());
  }

  /** The faults have ended. Only the command in progress is finished. */
  quiesce(): void {
    this.#quietAt = this.#parts.events.now;
    this.#commands.splice(1);
  }

  *#runAll(): Procedure {
    for (let command = this.unfinished; command !== undefined; command = this.unfinished) {
      yield* this.#run(command);
      this.#commands.shift();
    }
  }

  /** Skips a command that does not apply to the cluster as it is, which happens in shrunk plans. */
  *#run(command: MemberCommand | LinkCommand): Procedure {
    const { size } = this.#members;
    switch (command.type) {
      case 'addMember':
        if (!this.has(command.node)) yield* this.#add(command.node, command.isTokenOld === true);
        break;
      case 'removeMember':
        if (this.has(command.node) && size > membersMin(this.#parts.plan.settings))
          yield* this.#remove(command.node, command.exit);
        break;
      case 'replaceMember':
        if (this.has(command.node) && size > 1) {
          const votes = yield* this.#retire(command.node, command.exit);
          yield* this.#add(command.node, command.isTokenOld === true, votes);
        }
        break;
      case 'startRemoved':
        if (this.#removed.has(command.node)) this.#startRemoved(command.node, command.forMs);
        break;
      case 'timing': {
        const change = { type: 'setValue', name: 'timing.suspect', value: command.suspectMs } as const;
        yield* this.#repeat((shell) => shell.changeSettings(change));
        this.acknowledged.suspectMs = command.suspectMs;
        break;
      }
      case 'addLink':
      case 'removeLink':
        yield* this.#changeLink(command);
    }
  }

  *#changeLink(command: LinkCommand): Procedure {
    const { links } = this.acknowledged;
    const isAdded = command.type === 'addLink';
    if (isAdded === links.has(command.link) || (!isAdded && links.size === 1)) return;
    yield* this.#repeat((shell) => shell.changeSettings(linkChangeOf(command, [...this.#members])));
    if (isAdded) links.add(command.link);
    else links.delete(command.link);
  }

  /** `votes` are those that the node has in the settings until it has joined. */
  *#add(node: number, isTokenOld: boolean, votes = 1): Procedure {
    const { machines, daemons, see } = this.#parts;
    const machine = machines.get(node);
    const { name } = machine;
    machines.unplug(node);
    this.#removed.delete(node);
    see({ type: 'roster', machine: node, step: 'adding' });
    yield* this.#repeatWithout(node, (shell) => shell.add(name));
    const inviter = machines.get(yield* this.#repeat((shell) => this.#finishRotation(shell, name)));
    const current = sharedOf(inviter);
    const token =
      isTokenOld && this.#oldToken !== undefined && reaches(this.#oldToken, current) ? this.#oldToken : current;
    machine.disk.reinstall({
      settings: joinedFile(machine, token),
      keys: structuredClone(this.#keysOf(inviter.id)),
      memberNote: joiningNote,
    });
    daemons.setDowntime(node, 0);
    machines.switchOn(node);
    this.#members.add(node);
    yield* this.#until((shell) => shell.stateOf(name) === 'online' && shell.hasAgreedOn(name, votes));
    if (votes !== 1) yield* this.#setVotes(name, 1);
    see({ type: 'roster', machine: node, step: 'joined' });
    yield* this.#repeat((shell) => shell.online(name));
  }

  *#remove(node: number, exit: MemberExit): Procedure {
    const { see } = this.#parts;
    const name = machineName(node);
    yield* this.#retire(node, exit);
    yield* this.#repeatWithout(node, (shell) => shell.remove(name));
    see({ type: 'roster', machine: node, step: 'removed' });
    const last = yield* this.#repeatWithout(node, (shell) => holds(shell.hasAgreedOn(name)));
    see({ type: 'roster', machine: node, step: 'votesRemoved' });
    this.#removed.add(node);
    yield* new Shell(this.#parts, last).adjustQuorum();
  }

  /** Takes a node out of service, and returns its votes: none if the other node would have lost quorum without it. */
  *#retire(node: number, exit: MemberExit): Procedure<number> {
    const { events, daemons, machines, see } = this.#parts;
    const machine = machines.get(node);
    // A node that has missed an addition can return only through a member that it knows.
    const knowsAll = (id: number): boolean =>
      [...this.#members].every((other) => sharedOf(machines.get(id)).nodes.includes(machineName(other)));
    while (![...this.#members].every(knowsAll)) yield* sleep(events, RETRY_MAX_MS);
    see({ type: 'roster', machine: node, step: 'retiring' });
    const { quorum = {} } = fileOf(machine);
    const isNeeded = this.#members.size === 2 && quorum['two_node'] === undefined && quorum['device'] === undefined;
    const until = exit === 'dead' ? 0 : events.now + STOP_MAX_MS;
    const isWaiting = (): boolean => daemons.of(node) !== undefined && events.now < until;
    if (exit === 'drain') {
      yield* this.#repeat((shell) => shell.standby(machine.name));
      while (isWaiting() && this.#parts.isBusy(node)) yield* sleep(events, 200);
    }
    if (isNeeded) yield* this.#setVotes(machine.name, 0);
    this.#members.delete(node);
    daemons.setDowntime(node, Infinity);
    for (; isWaiting(); yield* sleep(events, 200)) {
      const other = this.#parts.someMachine();
      if (exit === 'stop') daemons.leave(machine, Infinity);
      else if (other !== undefined) yield* new Shell(this.#parts, other).shutDown(machine.name);
    }
    machines.unplug(node);
    return isNeeded ? 0 : 1;
  }

  #startRemoved(node: number, forMs: number): void {
    const { events, machines } = this.#parts;
    machines.switchOn(node);
    events.after(forMs, () => (this.#removed.has(node) ? machines.unplug(node) : undefined));
  }

  *#setVotes(name: string, votes: number): Procedure {
    yield* this.#repeat((shell) => shell.changeSettings({ type: 'setQuorum', settings: { votes: { [name]: votes } } }));
    yield* this.#until((shell) => shell.hasAgreedOn(name, votes));
  }

  /** No token is printed during a key rotation, which in turn waits for the new node unless it is excluded. */
  *#finishRotation(shell: Shell, name: string): Procedure<boolean> {
    const rotation = this.#keysOf(shell.machine)?.rotation;
    if (rotation?.without.includes(name) === false)
      yield* shell.request(`key rotate --without ${name}`, { type: 'rotateKey', without: [name] });
    return rotation === undefined;
  }

  #keysOf(machine: number): KeyRing | undefined {
    return this.#parts.machines.get(machine).disk.read('keys') as KeyRing | undefined;
  }

  #until(isDone: (shell: Shell) => boolean): Procedure<number> {
    return this.#repeat((shell) => holds(isDone(shell)));
  }

  /** Runs a command on one member after another until it succeeds, and returns that member's machine. */
  *#repeat(attempt: (shell: Shell) => Procedure<boolean>): Procedure<number> {
    const { events, plan, someMachine } = this.#parts;
    for (;;) {
      const machine = someMachine();
      if (machine !== undefined && (yield* attempt(new Shell(this.#parts, machine)))) return machine;
      yield* sleep(events, between(1, RETRY_MAX_MS, plan.seed, 'memberRetry', events.now));
    }
  }

  /** Repeats a command while the machine `absent` is powered off, and resolves what its absence blocks. */
  #repeatWithout(absent: number, attempt: (shell: Shell) => Procedure<boolean>): Procedure<number> {
    const help = (shell: Shell): Procedure => this.#continueWithout(absent, shell);
    return this.#repeat(function* (shell) {
      if (yield* attempt(shell)) return true;
      yield* help(shell);
      return false;
    });
  }

  *#continueWithout(absent: number, shell: Shell): Procedure {
    const { events, daemons, plan, see } = this.#parts;
    const target = machineName(absent);
    // Usually the operator waits for fencing.
    if (shell.stateOf(target) === 'unclean' && share(plan.seed, 'memberConfirm', events.now) < 0.2)
      yield* shell.request(`node clearstate ${target}`, { type: 'confirmDown', target, user: 'root' });
    const stuckMs = events.now - this.#quietAt;
    const members = [...this.#members].map((id) => daemons.of(id));
    if (stuckMs < PROCEED_AFTER_MS || !members.every((running) => running?.quorum === 'lost')) return;
    see({ type: 'roster', machine: absent, step: 'abandoned' });
    if (stuckMs < FORCE_AFTER_MS) yield* shell.request('quorum proceed', { type: 'quorumProceed' });
    else yield* shell.request('quorum force', { type: 'quorumForce' });
    yield* sleep(events, 3000);
  }
}

/** A step that needs no request. */
// oxlint-disable-next-line require-yield
function* holds(isTrue: boolean): Procedure<boolean> {
  return isTrue;
}

/** Whether a node that joins with an old token still has a link to one of the current members. */
const reaches = (old: SharedSettings, current: SharedSettings): boolean =>
  old.nodes.includes(current.source) && old.links.some(({ id }) => current.links.some((link) => link.id === id));
