/**
 * The operator who adds, removes and replaces nodes, following `docs/how-to/nodes.md`, and changes the timing and the
 * links of such a cluster. One procedure runs at a time, and each step is repeated until it succeeds.
 */
import type { NetworkChange, SharedSettings } from '@systole/api';
import { lockspacesOf } from '@systole/procedures/members';
import { isOnline } from '@systole/procedures/run';
import type { KeyRing } from '@systole/messaging';
import { between, share } from '../determinism/random-choices.ts';
import { membersMin } from '../plan/member-changes.ts';
import type { LinkCommand, MemberCommand, MemberExit } from '../plan/operator-command.ts';
import { fileOf, sharedOf } from '../world/machines/configuration-file.ts';
import { machineName } from '../world/machines/machine-names.ts';
import { linkChangeOf } from './operator-commands.ts';
import { type Procedure, runProcedure, sleep } from '../world/daemons/procedure.ts';
import type { Roster, RosterParts } from './roster.ts';
import type { Terminal } from './terminal.ts';

const RETRY_MAX_MS = 600;
/** A node that has not stopped gracefully by then is powered off. */
const STOP_MAX_MS = 40_000;
/** A removed node stays in `corosync.conf` for up to this long. */
const UNLIST_MAX_MS = 20_000;

export class MemberChanges {
  readonly #parts: RosterParts;
  readonly #roster: Roster;
  readonly #members: Set<number>;
  /** Machines that were removed, and still have their disks. */
  readonly #removed = new Set<number>();
  /** The first of these is running. */
  readonly #commands: (MemberCommand | LinkCommand)[] = [];
  #oldToken: SharedSettings | undefined;
  /** The timing and the links after the last acknowledged change. */
  readonly acknowledged: { suspectMs?: number; readonly links: Set<number> };

  constructor(parts: RosterParts, roster: Roster) {
    this.#parts = parts;
    this.#roster = roster;
    this.#members = roster.members;
    this.acknowledged = { links: new Set(Array.from({ length: parts.plan.settings.links }, (_, link) => link)) };
  }

  get unfinished(): MemberCommand | LinkCommand | undefined {
    return this.#commands[0];
  }

  command(command: MemberCommand | LinkCommand): void {
    this.#oldToken ??= sharedOf(this.#parts.machines.get(1));
    if (this.#commands.push(command) === 1) runProcedure(this.#runAll());
  }

  /** The faults have ended. Only the command in progress is finished. */
  quiesce(): void {
    this.#commands.splice(1);
  }

  *#runAll(): Procedure {
    for (let command = this.unfinished; command !== undefined; command = this.unfinished) {
      yield* this.#run(command);
      if (this.#roster.overriddenOn.size > 0) yield* this.#repeatLostRemovals();
      this.#commands.shift();
    }
  }

  /** After quorum was overridden, the status may list a removed node again. */
  *#repeatLostRemovals(): Procedure {
    const { machines, see } = this.#parts;
    const listed = [...this.#members].flatMap((id) => sharedOf(machines.get(id)).nodes);
    for (const node of this.#removed) {
      if (!listed.includes(machineName(node))) continue;
      yield* this.#repeatWithout('remove', node);
      see({ type: 'roster', machine: node, step: 'removed' });
    }
  }

  /** Skips a command that does not apply to the cluster as it is, which happens in shrunk plans. */
  *#run(command: MemberCommand | LinkCommand): Procedure {
    const { size } = this.#members;
    switch (command.type) {
      case 'addMember':
        if (!this.#members.has(command.node)) yield* this.#add(command.node, command.isTokenOld === true);
        break;
      case 'removeMember':
        if (this.#members.has(command.node) && size > membersMin(this.#parts.plan.settings))
          yield* this.#remove(command.node, command.exit);
        break;
      case 'replaceMember':
        if (this.#members.has(command.node) && size > 1) {
          yield* this.#takeOut('replace', command.node, command.exit);
          yield* this.#join(command.node, command.isTokenOld === true);
        }
        break;
      case 'startRemoved':
        if (this.#removed.has(command.node)) this.#startRemoved(command.node, command.forMs);
        break;
      case 'timing': {
        const change = { type: 'setValue', name: 'timing.suspect', value: command.suspectMs } as const;
        if (yield* this.#changeNetwork(() => change)) this.acknowledged.suspectMs = command.suspectMs;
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
    if (!(yield* this.#changeNetwork(() => linkChangeOf(command, [...this.#members])))) return;
    if (isAdded) links.add(command.link);
    else links.delete(command.link);
  }

  /** Returns whether the change was accepted. Over Corosync it must be refused, so it is tried only once. */
  *#changeNetwork(changeNow: () => NetworkChange): Procedure<boolean> {
    if (this.#parts.plan.settings.corosync === true) {
      const terminal = this.#roster.terminal();
      return terminal !== undefined && (yield* terminal.changeSettings(changeNow()));
    }
    yield* this.#repeat((terminal) => terminal.changeSettings(changeNow()));
    return true;
  }

  *#add(node: number, isTokenOld: boolean): Procedure {
    this.#parts.machines.unplug(node);
    this.#removed.delete(node);
    this.#parts.see({ type: 'roster', machine: node, step: 'adding' });
    yield* this.#repeatWithout('add', node);
    yield* this.#join(node, isTokenOld);
  }

  *#join(node: number, isTokenOld: boolean): Procedure {
    const { machines, see } = this.#parts;
    const name = machineName(node);
    see({ type: 'roster', machine: node, step: 'adding' });
    const inviter = yield* this.#repeat((terminal) => this.#finishRotation(terminal, name));
    const old = isTokenOld ? this.#oldToken : undefined;
    this.#roster.join(node, inviter, old && reaches(old, sharedOf(machines.get(inviter))) ? old : undefined);
    const member = yield* this.#untilVotesSettle(name);
    if (this.#roster.terminal(member)?.voters?.get(name) !== 1) yield* this.#setVotes(name, 1);
    see({ type: 'roster', machine: node, step: 'joined' });
    yield* this.#repeat((terminal) => terminal.online(name));
  }

  *#remove(node: number, exit: MemberExit): Procedure {
    yield* this.#takeOut('remove', node, exit);
    this.#parts.see({ type: 'roster', machine: node, step: 'removed' });
    this.#removed.add(node);
    const { events, plan } = this.#parts;
    events.after(between(0, UNLIST_MAX_MS, plan.seed, 'unlist', events.now), () => {
      if (this.#removed.has(node)) this.#roster.corosyncNodes.delete(node);
    });
  }

  /** Takes a node out of service, and runs the command. A drain that does not succeed in time ends with a power cut. */
  *#takeOut(kind: 'remove' | 'replace', node: number, exit: MemberExit): Procedure {
    const { events, daemons, machines, see } = this.#parts;
    // A node that has missed an addition can return only through a member that it knows.
    const staying = [...this.#members].filter((id) => id !== node);
    const knowsPeer = (id: number): boolean =>
      staying.some((other) => other !== id && sharedOf(machines.get(id)).nodes.includes(machineName(other)));
    while (staying.length > 1 && !staying.every(knowsPeer)) yield* sleep(events, RETRY_MAX_MS);
    see({ type: 'roster', machine: node, step: 'retiring' });
    const until = exit === 'dead' ? 0 : events.now + STOP_MAX_MS;
    const isWaiting = (): boolean => daemons.of(node) !== undefined && events.now < until;
    let [isDone, hasLeft] = [false, false];
    while (exit === 'drain' && !isDone && isWaiting()) {
      const terminal = this.#roster.terminal();
      daemons.setDowntime(node, Infinity);
      const request = { kind, node, mayDrain: true };
      isDone = terminal !== undefined && (yield* this.#roster.changeMember(terminal, request, { isForced: true }));
      hasLeft = isDone || daemons.of(node) === undefined;
      yield* sleep(events, isDone ? 0 : RETRY_MAX_MS);
    }
    const { quorum = {} } = fileOf(machines.get(node));
    const isNeeded = this.#members.size === 2 && quorum['two_node'] === undefined && quorum['device'] === undefined;
    if (isNeeded && !hasLeft) yield* this.#setVotes(machineName(node), 0);
    this.#members.delete(node);
    for (; exit === 'stop' && isWaiting(); yield* sleep(events, 200)) daemons.leave(machines.get(node), Infinity);
    machines.unplug(node);
    if (!isDone) yield* this.#repeatWithout(kind, node);
    if (kind === 'remove' && this.#parts.plan.settings.locks === true) yield* this.#releaseLocks(machineName(node));
  }

  /** Follows the advice of `cluster remove` and of the status, for a removed node that still holds DLM locks. */
  *#releaseLocks(target: string): Procedure {
    yield* this.#repeat(function* (terminal) {
      const { seen } = terminal;
      if (seen?.status.quorate !== true) return false;
      if (terminal.awaitsConfirmation(target))
        yield* terminal.request(`node clearstate ${target}`, { type: 'confirmDown', target, user: 'root' });
      return lockspacesOf(seen, target).length === 0;
    });
  }

  #startRemoved(node: number, forMs: number): void {
    const { events, machines } = this.#parts;
    machines.switchOn(node);
    events.after(forMs, () => (this.#removed.has(node) ? machines.unplug(node) : undefined));
  }

  *#setVotes(name: string, votes: number): Procedure {
    yield* this.#repeat((terminal) =>
      terminal.command(`quorum votes ${name}=${votes}`, (run) => run.setVotes(name, votes)),
    );
  }

  /** Waits until the node is online and has its configured votes, and returns a member's machine that knows it. */
  #untilVotesSettle(name: string): Procedure<number> {
    // oxlint-disable-next-line require-yield
    return this.#repeat(function* ({ seen }) {
      if (seen?.status.quorate !== true || !seen.settings.quorum.isSettled) return false;
      return isOnline(seen, name);
    });
  }

  /** No token is printed during a key rotation, which in turn waits for the new node unless it is excluded. */
  *#finishRotation(terminal: Terminal, name: string): Procedure<boolean> {
    const rotation = (this.#parts.machines.get(terminal.machine).disk.read('keys') as KeyRing | undefined)?.rotation;
    if (rotation?.without.includes(name) === false)
      yield* terminal.request(`key rotate --without ${name}`, { type: 'rotateKey', without: [name] });
    return rotation === undefined;
  }

  /** Runs a command on one member after another until it succeeds, and returns that member's machine. */
  *#repeat(attempt: (terminal: Terminal) => Procedure<boolean>): Procedure<number> {
    const { events, plan } = this.#parts;
    for (;;) {
      const terminal = this.#roster.terminal();
      if (terminal !== undefined && (yield* attempt(terminal))) return terminal.machine;
      yield* sleep(events, between(1, RETRY_MAX_MS, plan.seed, 'memberRetry', events.now));
    }
  }

  #repeatWithout(kind: 'add' | 'replace' | 'remove', node: number): Procedure<number> {
    return this.#repeat((terminal) => this.#attemptWithout(terminal, kind, node));
  }

  /** Runs a command while the machine is powered off and, if that fails, resolves what its absence blocks. */
  *#attemptWithout(terminal: Terminal, kind: 'add' | 'replace' | 'remove', node: number): Procedure<boolean> {
    const { events, plan } = this.#parts;
    const target = machineName(node);
    const { seen } = terminal;
    // An earlier attempt has finished, although its answer was lost.
    const isGone =
      seen?.status.quorate === true && seen.isIdle && !seen.status.nodes.some(({ name }) => name === target);
    if (kind === 'remove' && isGone && seen.cib.status.procedure === undefined) return true;
    if (yield* this.#roster.changeMember(terminal, { kind, node, mayDrain: false })) return true;
    // A split brain may have superseded the end of an earlier removal. The status then says to resume it.
    const left = seen?.cib.status.procedure;
    const gone = this.#parts.machines.all.find(({ name }) => name === left?.node)?.id;
    if (left?.kind === 'remove' && gone !== undefined && (kind !== 'remove' || gone !== node))
      yield* this.#roster.changeMember(terminal, { kind: 'remove', node: gone, mayDrain: false });
    // Usually the operator waits for fencing.
    if (terminal.awaitsConfirmation(target) && share(plan.seed, 'memberConfirm', events.now) < 0.2)
      yield* terminal.request(`node clearstate ${target}`, { type: 'confirmDown', target, user: 'root' });
    yield* this.#roster.continueWithout(node, terminal);
    return false;
  }
}

/** Whether a node that joins with an old token still has a link to one of the current members. Corosync needs none. */
const reaches = (old: SharedSettings, current: SharedSettings): boolean =>
  old.nodes.includes(current.source) &&
  (old.links.length === 0 || old.links.some(({ id }) => current.links.some((link) => link.id === id)));
